/**
 * Separates the partitions that the fetcher must look at from those that rest, so that a fetch costs what has changed.
 *
 * A partition rests while it has no records in memory, and waits for new ones in the session of a broker. It is then
 * part of each request to that broker. Every change that concerns it must wake it.
 */
import type { FetchSession } from "./fetch-session.js"
import type { Position } from "../positions/position.js"

/** The partitions that one broker is asked for, each with its generation at the time when its terms were sent. */
export interface AskedBroker {
  readonly session: FetchSession
  readonly isAsked: boolean
  readonly resting: Map<Position, number>
  /** The other partitions of the request in flight. */
  readonly asked: Map<Position, number>
}

export class RestingPartitions {
  readonly awake = new Set<Position>()
  /** When the first resting partition stops reading from its follower. */
  untilMs: number = Number.POSITIVE_INFINITY
  readonly #brokers = new Map<Position, AskedBroker>()

  get isEmpty(): boolean {
    return this.#brokers.size === 0
  }

  /** The partition is in the request that is being sent. */
  ask(position: Position, broker: AskedBroker, nowMs: number): void {
    if (position.hasBuffered) {
      position.isAsked = true
      broker.asked.set(position, position.generation)
      return
    }
    this.awake.delete(position)
    this.#brokers.set(position, broker)
    broker.resting.set(position, position.generation)
    broker.session.keep(position)
    const preferredUntilMs = position.preferredReplica?.untilMs ?? nowMs
    if (preferredUntilMs > nowMs) this.untilMs = Math.min(this.untilMs, preferredUntilMs)
  }

  wake(position: Position): void {
    const broker = this.#brokers.get(position)
    if (broker === undefined) return
    position.isAsked = broker.isAsked
    if (broker.isAsked) broker.asked.set(position, broker.resting.get(position)!)
    this.awake.add(position)
    this.#brokers.delete(position)
    broker.resting.delete(position)
    broker.session.release(position)
  }

  wakeAll(): void {
    for (const position of this.#brokers.keys()) this.wake(position)
    this.untilMs = Number.POSITIVE_INFINITY
  }
}
