/**
 * Delays metadata responses about leaders to which this broker has just lost the connection.
 *
 * A client whose connection broke asks for the leader at once, before the controller can elect a new one. With the old
 * leader it would retry until its metadata expires. The delay is limited, because the leader may only be unreachable
 * for this broker.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import type { TopicImage } from "../metadata/image.js"
import type { PublishedMetadata } from "./published-metadata.js"

/** Longer than the usual time until a dead broker is fenced, and short compared with the time limits of clients. */
export const doubtMs = 250
/** Time between checks whether the connection is restored. */
const lookAgainMs = 20

export interface DoubtfulLeadersOptions {
  readonly env: Env
  readonly metadata: PublishedMetadata
  /** The unreachable leaders that this broker follows, with the monotonic time at which the connection broke. */
  readonly unreachable: () => ReadonlyMap<BrokerId, number>
}

export class DoubtfulLeaders {
  constructor(private readonly options: DoubtfulLeadersOptions) {}

  /** Resolves when the leaders of these topics are known or the delay is over. Undefined: no delay is needed. */
  settled(topics: () => Iterable<TopicImage>): Promise<void> | undefined {
    const doubtful = this.#doubtful()
    if (doubtful.size === 0) return undefined
    for (const { partitions } of topics())
      for (const { leader } of partitions) if (doubtful.has(leader)) return this.#wait(leader)
    return undefined
  }

  async #wait(leader: BrokerId): Promise<void> {
    const { metadata } = this.options
    while (this.#doubtful().has(leader))
      await metadata.until(({ brokers }) => brokers.get(leader)?.fenced !== false, lookAgainMs)
  }

  #doubtful(): Set<BrokerId> {
    const { env, metadata, unreachable } = this.options
    const found = new Set<BrokerId>()
    for (const [brokerId, sinceMs] of unreachable())
      if (env.clock.monotonicMs() < sinceMs + doubtMs && metadata.image.brokers.get(brokerId)?.fenced === false)
        found.add(brokerId)
    return found
  }
}
