/** Gives each assigned partition of a member to the session with its leader, and reports missing topics. */
import { type Uuid, zeroUuid } from "../../core/base/ids.js"
import { inBackground } from "../background.js"
import { MissingTopics } from "../consumer/missing-topics.js"
import type { TopicPartition } from "../consumer/record-reader.js"
import type { SharePartition } from "./share-partition.js"
import { type SessionHost, ShareSession } from "./share-session.js"

export class Routes {
  readonly all: ShareSession[] = []
  /** The sessions that have partitions. */
  fetching: readonly ShareSession[] = []
  isOutdated = true
  /** Each partition has a session. */
  isComplete = false
  readonly #missing: MissingTopics
  /** By name: the last id of each routed topic, and whether it may be read. */
  readonly #topics = new Map<string, { readonly topicId: Uuid; isReady: boolean }>()
  #views = -1
  #awaitsMetadata = false
  #isClosed = false

  constructor(
    private readonly host: SessionHost,
    private readonly options: { readonly topics: readonly string[]; readonly maxBlockMs: number },
    private readonly assigned: ReadonlyMap<string, TopicPartition>,
    /** A topic that was created again is read only when this has resolved. */
    private readonly beforeNewTopic: () => Promise<void>,
  ) {
    this.#missing = new MissingTopics(host.env, host.cluster, options)
  }

  update(): void {
    const { cluster } = this.host
    if (!this.isOutdated && this.#views === cluster.views) return
    this.isOutdated = false
    this.#views = cluster.views
    const routed = new Set<SharePartition>()
    const wanted = this.#wanted()
    for (const { topic, partition } of wanted) {
      const view = cluster.topic(topic)
      const leaderId = view?.partitions[partition]?.leaderId ?? -1
      if (view === undefined || cluster.addressOf(leaderId) === undefined) continue
      if (!this.#isReady(topic, view.topicId)) continue
      routed.add(this.#sessionWith(leaderId).partitionOf(topic, view.topicId, partition))
    }
    for (const session of this.all) session.assign(routed)
    this.fetching = this.all.filter(({ assignedCount }) => assignedCount > 0)
    this.isComplete = routed.size === wanted.length && this.#missingTopics().length === 0
    if (this.isComplete) {
      this.#missing.verdict([])
      return
    }
    if (this.#awaitsMetadata) return
    this.#awaitsMetadata = true
    cluster.onRefreshed(() => this.#refreshed())
    cluster.refresh()
  }

  /** The group is prepared for the topic with this id. Another one is a new topic, even before the first fetch. */
  preparedFor(topic: string, topicId: Uuid): void {
    this.#topics.set(topic, { topicId, isReady: true })
  }

  #isReady(topic: string, topicId: Uuid): boolean {
    const known = this.#topics.get(topic)
    if (known?.topicId === topicId) return known.isReady
    const entry = { topicId, isReady: known === undefined }
    this.#topics.set(topic, entry)
    if (entry.isReady) return true
    const prepared = (): void => {
      entry.isReady = true
      this.host.moved()
    }
    // The next update tries again.
    const failed = (error: unknown): void => {
      this.#topics.set(topic, { topicId: zeroUuid, isReady: false })
      this.host.failed(error)
    }
    inBackground(this.host.env, "preparing a queue for a new topic", this.beforeNewTopic().then(prepared, failed))
    return false
  }

  /**
   * Apache Kafka spreads the members over all partitions, so some get only a retry topic, which is mostly empty. They
   * read the other topics too. Brokers do not check the assignment of a fetch.
   */
  #wanted(): TopicPartition[] {
    const { topics } = this.options
    const assigned = [...this.assigned.values()]
    if (assigned.length === 0 || assigned.some(({ topic }) => topics.includes(topic))) return assigned
    const partitionsOf = (topic: string): TopicPartition[] =>
      this.host.cluster.topic(topic)?.partitions.map((_, partition) => ({ topic, partition })) ?? []
    return [...assigned, ...topics.flatMap(partitionsOf)]
  }

  #missingTopics(): string[] {
    return this.options.topics.filter((topic) => (this.host.cluster.topic(topic)?.partitions.length ?? 0) === 0)
  }

  #refreshed(): void {
    this.#awaitsMetadata = false
    if (this.#isClosed) return
    const failure = this.#missing.verdict(this.#missingTopics())
    if (failure !== undefined) this.host.failed(failure)
    this.host.moved()
  }

  #sessionWith(nodeId: number): ShareSession {
    let session = this.all.find((each) => each.nodeId === nodeId)
    if (session === undefined) {
      session = new ShareSession(this.host, nodeId)
      this.all.push(session)
    }
    return session
  }

  close(): void {
    this.#isClosed = true
  }
}
