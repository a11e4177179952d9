/**
 * Calls the listeners for changes of the assignment and waits for them, for a limited time. Errors of listeners are
 * logged.
 */
import type { Env } from "../../../core/env/env.js"
import { within } from "../../../core/env/waiting.js"
import { Handlers } from "../../handlers/handlers.js"
import { thrownText } from "../../thrown-text.js"
import type { Joined } from "./membership.js"
import type { TopicPartition } from "../record-reader.js"

export interface RebalanceEvent {
  /**
   * "assigned": the partitions are being read. "revoked": the partitions will be given up when the listeners have
   * finished. "lost": the group has taken the partitions away, and other members may have them already.
   */
  readonly type: "assigned" | "revoked" | "lost"
  readonly partitions: readonly TopicPartition[]
}

/** The consumer waits for the returned promise, so a listener can still commit offsets of revoked partitions. */
export type RebalanceListener = (event: RebalanceEvent) => unknown

export class RebalanceListeners {
  readonly handlers: Handlers
  readonly #listeners = new Set<RebalanceListener>()
  readonly #joinListeners = new Set<(joined: Joined) => void>()

  constructor(
    private readonly env: Env,
    private readonly groupId: string,
    private readonly waitMs: number,
  ) {
    this.handlers = new Handlers(env, { group: groupId, areListeners: true })
  }

  /** Returns a function that removes the listener. */
  add(listener: RebalanceListener): () => void {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }

  addForJoins(listener: (joined: Joined) => void): () => void {
    this.#joinListeners.add(listener)
    return () => void this.#joinListeners.delete(listener)
  }

  joined(joined: Joined): void {
    const { env, groupId } = this
    for (const listener of this.#joinListeners)
      try {
        listener(joined)
      } catch (error) {
        env.log.log("error", "a listener of onJoin has failed", { groupId, error: thrownText(error) })
      }
  }

  async notify(type: RebalanceEvent["type"], partitions: readonly TopicPartition[]): Promise<void> {
    const { env, groupId } = this
    const event: RebalanceEvent = { type, partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) }
    env.log.log("debug", `partitions ${type}`, { groupId, partitions: event.partitions })
    const listening = [...this.#listeners].map(async (listener) => {
      try {
        await this.handlers.call(listener, event)
      } catch (error) {
        env.log.log("error", "a listener of onRebalance has failed", { groupId, error: thrownText(error) })
      }
    })
    await within(env.timers, this.waitMs, Promise.all(listening))
  }
}
