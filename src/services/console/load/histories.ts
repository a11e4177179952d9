/**
 * Starts and stops the histories of a console: one with its own login, or else one for each user.
 *
 * It is the only part of the console that runs before the first request, so it imports no handler.
 */
import { Lookup } from "../../../client/cluster/lookup.js"
import { parseBootstrap } from "../../../client/options/options.js"
import type { Env } from "../../../core/env/env.js"
import { stopping } from "../../../core/http/problem.js"
import type { UserClients } from "../handler.js"
import type { ConsoleOptions } from "../options.js"
import { sampleTimeoutMs } from "./ask.js"
import { History, type HistoryState } from "./history.js"

/** Each broker has a console that asks all brokers, so larger clusters are sampled only after a call. */
export const unattendedBrokersMax = 5
/** For a console without its own login. The history that was not used for the longest time ends first. */
const userHistoriesMax = 10

export type HistoriesOptions = Pick<ConsoleOptions, "own" | "recordsFromStart" | "isAlone" | "history">

export class Histories {
  readonly #running = new Map<UserClients | "own", History>()
  #earlier: HistoryState | undefined
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly options: HistoriesOptions,
  ) {
    this.#earlier = options.history
  }

  ownState(): HistoryState | undefined {
    return this.#running.get("own")?.state()
  }

  /** Starts the history with the console's own login, if it has one. */
  startOwn(): History | undefined {
    const { own, recordsFromStart, isAlone } = this.options
    if (own === undefined || this.#isClosed) return undefined
    if (!this.#running.has("own")) {
      const lookup = new Lookup(this.env, parseBootstrap(own.bootstrap), sampleTimeoutMs, own.security, "ottla-console")
      const brokersMax = !recordsFromStart ? 0 : isAlone ? Number.POSITIVE_INFINITY : unattendedBrokersMax
      this.#start("own", lookup, brokersMax, this.#earlier)
      this.#earlier = undefined
    }
    return this.#running.get("own")
  }

  /** The history can have more than this user may see. Errors: Problem after `close`. */
  of(user: UserClients): History {
    if (this.#isClosed) throw stopping()
    const own = this.startOwn()
    if (own !== undefined) return own
    const history = this.#running.get(user) ?? this.#start(user, user.lookup, 0)
    this.#running.delete(user)
    this.#running.set(user, history)
    if (this.#running.size > userHistoriesMax) this.#running.values().next().value!.stop()
    return history
  }

  #start(key: UserClients | "own", lookup: Lookup, brokersMax: number, earlier?: HistoryState): History {
    const onStopped = () => {
      this.#running.delete(key)
      if (key === "own") lookup.close()
    }
    const history = new History(this.env, {
      cluster: lookup.cluster,
      unattendedBrokersMax: brokersMax,
      onStopped,
      earlier,
    })
    this.#running.set(key, history)
    return history
  }

  close(): void {
    this.#isClosed = true
    for (const history of [...this.#running.values()]) history.stop()
  }
}
