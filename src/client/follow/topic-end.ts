/** Finds the id of a topic and the end of its committed records. Callers that arrive together share the requests. */
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import type { TopicView } from "../cluster/cluster.js"
import { MissingTopics } from "../consumer/missing-topics.js"
import type { ClientCore } from "../core.js"
import { BrokerError, type ClientError, ClosedError } from "../errors.js"
import type { Offsets } from "./offsets.js"

/** How long a follower waits at its start for the brokers, and for its topic. */
const startMsMax = 60_000
/** How long a leader that has been replaced may still respond as the leader. */
const formerLeaderMsMax = 10_000
const searchPauseMs = 500

export interface TopicEnd {
  readonly topicId: string
  readonly clusterId: TopicView["clusterId"]
  readonly offsets: Offsets
  /** Of the leaders that have reported them. */
  readonly leaderEpochs: readonly number[]
}

interface Search {
  readonly result: Promise<TopicEnd>
  hasBegun: boolean
}

/** The partitions that end before the position. */
const shortOf = ({ offsets }: TopicEnd, position: Offsets): number[] =>
  [...offsets.keys()].filter((partition) => offsets[partition]! < (position[partition] ?? 0))

export class TopicEnds {
  /** The last search for each topic, until it is over. */
  readonly #searches = new Map<string, Search>()

  constructor(
    private readonly env: Env,
    private readonly client: Pick<ClientCore, "cluster" | "admin">,
  ) {}

  /** The result is from requests that were sent after this call. Errors: those of a consumer. */
  of(topic: string): Promise<TopicEnd> {
    const last = this.#searches.get(topic)
    if (last?.hasBegun === false) return last.result
    const find = async (): Promise<TopicEnd> => {
      search.hasBegun = true
      try {
        return await this.#find(topic)
      } finally {
        if (this.#searches.get(topic) === search) this.#searches.delete(topic)
      }
    }
    const search: Search = { result: Promise.allSettled([last?.result]).then(find), hasBegun: false }
    this.#searches.set(topic, search)
    return search.result
  }

  async #find(topic: string): Promise<TopicEnd> {
    const deadlineMs = this.env.clock.monotonicMs() + startMsMax
    for (;;) {
      try {
        return await this.#endOf(topic, await this.#describe(topic))
      } catch (error) {
        // The topic was deleted between the two requests. It may be created again.
        const isGone = error instanceof BrokerError && error.code === "UNKNOWN_TOPIC_OR_PARTITION"
        if (!isGone || this.env.clock.monotonicMs() >= deadlineMs) throw error
      }
      await pause(this.env.timers, searchPauseMs)
    }
  }

  async #endOf(topic: string, { topicId, clusterId, partitions }: TopicView): Promise<TopicEnd> {
    const queries = Array.from(partitions, (_, partition) => ({ topic, partition }))
    const admin = this.client.admin({ timeout: startMsMax })
    const ends = (await admin.listOffsets(queries, { readCommitted: true })).map((end) => {
      if (end.error !== undefined) throw end.error
      return end
    })
    const offsets = ends.map(({ offset }) => Number(offset))
    return { topicId, clusterId, offsets, leaderEpochs: ends.map(({ leaderEpoch }) => leaderEpoch) }
  }

  /**
   * Returns an end that is not before the position. Undefined: the log has lost records.
   *
   * A leader that is cut off reports an old end until it notices that, so the search is repeated for a while. Only a
   * later leader can prove the position right. If the same one reaches it, other records have replaced the lost ones.
   */
  async notBefore(topic: string, first: TopicEnd, position: Offsets): Promise<TopicEnd | undefined> {
    const { clock, timers } = this.env
    const deadlineMs = clock.monotonicMs() + formerLeaderMsMax
    let end = first
    // A broker that does not know a new partition yet cannot tell its end.
    for (let short = shortOf(end, position); short.length > 0; short = shortOf(end, position)) {
      if (clock.monotonicMs() >= deadlineMs) return undefined
      await pause(timers, searchPauseMs)
      const later = await this.of(topic)
      const hasGrown = (partition: number): boolean =>
        later.leaderEpochs[partition]! <= end.leaderEpochs[partition]! &&
        later.offsets[partition]! >= position[partition]!
      if (later.topicId !== first.topicId || short.some(hasGrown)) return undefined
      end = later
    }
    return end
  }

  /** Waits for a missing topic, and has it created, as a consumer does. */
  async #describe(topic: string): Promise<TopicView> {
    const { cluster } = this.client
    const topics = [topic]
    const needed = (): string[] => topics
    const missing = new MissingTopics(this.env, cluster, { topics, maxBlockMs: startMsMax })
    cluster.interest.add(needed)
    try {
      cluster.topic(topic)
      cluster.refreshAtOnce()
      for (;;) {
        if (cluster.isClosed) throw new ClosedError("the client")
        const found = await new Promise<TopicView | ClientError | undefined>((resolve) =>
          cluster.onRefreshed(() => {
            const view = cluster.topic(topic)
            const isFound = cluster.failure === undefined && (view?.partitions.length ?? 0) > 0
            resolve(missing.verdict(isFound ? [] : topics) ?? (isFound ? view : undefined))
          }),
        )
        if (found instanceof Error) throw found
        if (found !== undefined) return found
        cluster.refresh()
      }
    } finally {
      cluster.interest.remove(needed)
    }
  }
}
