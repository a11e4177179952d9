/**
 * The fetch session with one leader: the followed partitions, and what the next request reports about them.
 *
 * A request names only partitions whose state has changed since the last one, so a thousand idle partitions cost
 * nothing. Source: KIP-227.
 */
import type { LeaderEpoch, Uuid } from "../../core/base/ids.js"
import type { RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import type { fetch } from "../../core/protocol/messages/fetch.js"
import { initialSessionEpoch, nextSessionEpoch } from "../../core/protocol/session-epochs.js"
import type { FetcherOptions } from "./fetcher-options.js"
import type { FollowerState } from "./follower-state.js"

type FetchInput = RequestInputOf<typeof fetch>
type FetchTopic = FetchInput["topics"][number]

export interface SessionRequest
  extends Pick<FetchInput, "sessionId" | "sessionEpoch" | "topics" | "forgottenTopicsData"> {
  /** It names all partitions and starts a new session. */
  readonly isFull: boolean
}

const noSession = 0
const none: readonly never[] = []

interface FollowedTopic {
  /** By partition. */
  readonly states: (FollowerState | undefined)[]
  /** Its part of the request that is being built. */
  reported: FetchTopic["partitions"][number][] | undefined
}

export class FetchSession {
  readonly states = new Set<FollowerState>()
  readonly #byTopic = new Map<Uuid, FollowedTopic>()
  #toReport: FollowerState[] = []
  #toForget: FollowerState[] = []
  #id = noSession
  #epoch = initialSessionEpoch
  #abandonedId = noSession
  #readsAhead = false

  constructor(
    private readonly options: FetcherOptions,
    /** Called if the replication quota forbids to fetch the partition now. */
    private readonly onThrottled: (state: FollowerState) => void,
  ) {}

  /**
   * Whether the leader accepts `flushedOffset`. Then this follower may fetch records before its disk has the earlier
   * ones.
   */
  get readsAhead(): boolean {
    return this.#readsAhead
  }

  get hasChanges(): boolean {
    return this.#toReport.length > 0
  }

  ofTopic(topicId: Uuid): readonly (FollowerState | undefined)[] | undefined {
    return this.#byTopic.get(topicId)?.states
  }

  add(state: FollowerState): void {
    const { topicId, partition } = state.partition
    let topic = this.#byTopic.get(topicId)
    if (topic === undefined) this.#byTopic.set(topicId, (topic = { states: [], reported: undefined }))
    topic.states[partition] = state
    this.states.add(state)
    state.isQueued = false
    state.isInSession = false
    state.lastReportedIn = 0
    state.forgetReports()
  }

  remove(state: FollowerState): void {
    const { topicId, partition } = state.partition
    const states = this.#byTopic.get(topicId)?.states
    if (states?.[partition] === state) delete states[partition]
    if (states !== undefined && !states.some((each) => each !== undefined)) this.#byTopic.delete(topicId)
    this.states.delete(state)
    this.takeOut(state)
  }

  /** Removes the partition from the session until it is reported again. */
  takeOut(state: FollowerState): void {
    state.forgetReports()
    if (!state.isInSession) return
    state.isInSession = false
    this.#toForget.push(state)
  }

  /** The next request may report the partition. */
  queue(state: FollowerState): void {
    if (state.isQueued) return
    state.isQueued = true
    this.#toReport.push(state)
  }

  /**
   * The session's part of the next request. Undefined: a new session would have no partitions, so no request is needed.
   */
  next(number: number, nowMs: number): SessionRequest | undefined {
    const isFull = this.#id === noSession
    if (isFull) {
      this.#toForget = []
      this.#toReport = [...this.states]
      for (const state of this.states) state.isInSession = false
    }
    const topics = this.#report(number, nowMs)
    const forgottenTopicsData = this.#toForget.length === 0 ? none : this.#forget()
    if (isFull) {
      // A full fetch ends the session that it names.
      const session = { sessionId: this.#abandonedId, sessionEpoch: initialSessionEpoch }
      return topics.length === 0 ? undefined : { isFull, ...session, topics, forgottenTopicsData }
    }
    const sessionEpoch = this.#epoch
    this.#epoch = nextSessionEpoch(sessionEpoch)
    return { isFull, sessionId: this.#id, sessionEpoch, topics, forgottenTopicsData }
  }

  /** Returns false if the response belongs to another session, so that a new one must be started. */
  onResponse(isFull: boolean, { sessionId, readsAhead }: ResponseOf<typeof fetch>): boolean {
    this.#readsAhead = readsAhead
    if (isFull) {
      this.#id = sessionId
      this.#epoch = nextSessionEpoch(initialSessionEpoch)
    } else if (sessionId !== this.#id) return false
    // A leader without room for this session gets all partitions in each request.
    if (this.#id === noSession) for (const state of this.states) state.isInSession = false
    return true
  }

  /** The next request starts a new session. */
  reset(): void {
    if (this.#id !== noSession) this.#abandonedId = this.#id
    this.#id = noSession
    this.#readsAhead = false
    this.#epoch = initialSessionEpoch
    for (const state of this.states) {
      state.isInSession = false
      state.forgetReports()
    }
  }

  #report(number: number, nowMs: number): FetchInput["topics"] {
    const topics: FetchTopic[] = []
    const queued = this.#toReport
    this.#toReport = []
    const forgotten = this.#toForget.length === 0 ? undefined : this.#forgottenEpochs()
    for (const state of queued) {
      if (forgotten?.get(state.partition.topicId)?.get(state.partition.partition) === state.leaderEpoch) {
        this.#toReport.push(state)
        continue
      }
      state.isQueued = false
      if (!this.states.has(state) || !state.isReady(nowMs) || (state.isInSession && !state.hasChanges)) continue
      if (!state.isAwaited && this.options.isThrottled(state.partition)) {
        this.takeOut(state)
        this.onThrottled(state)
        continue
      }
      // A leader that does not know `flushedOffset` takes the fetch offset for acknowledged. So the partition is
      // reported only when its whole log is safe here.
      if (!this.#readsAhead && state.partition.locallySafeOffset < state.log.logEndOffset) continue
      state.reported(number)
      state.isInSession = true
      const { partition, log } = state
      const { topicId } = partition
      const topic = this.#byTopic.get(topicId)!
      if (topic.reported === undefined) topics.push({ topic: "", topicId, partitions: (topic.reported = []) })
      topic.reported.push({
        partition: partition.partition,
        currentLeaderEpoch: state.leaderEpoch,
        fetchOffset: log.logEndOffset,
        lastFetchedEpoch: state.lastFetchedEpoch,
        // DeleteRecords is acknowledged when no replica can restore the records: so this offset must be on the disk.
        logStartOffset: log.durableStartOffset,
        partitionMaxBytes: this.options.settings.fetchMaxBytes,
        flushedOffset: state.reportedSafeOffset,
        replicaDirectoryId: this.options.directoryIdOf(log),
      })
    }
    for (const { topicId } of topics) this.#byTopic.get(topicId)!.reported = undefined
    return topics
  }

  /**
   * The partitions that the next request removes from the session, with the leader epochs that the session has. A
   * partition that is back in the same epoch is reported one request later. In the same request it would look like a
   * mere change of position, and responses that were ignored here would count as received.
   */
  #forgottenEpochs(): Map<Uuid, Map<number, LeaderEpoch>> {
    const found = new Map<Uuid, Map<number, LeaderEpoch>>()
    for (const { partition, reportedLeaderEpoch } of this.#toForget) {
      const epochs = found.get(partition.topicId) ?? new Map<number, LeaderEpoch>()
      found.set(partition.topicId, epochs.set(partition.partition, reportedLeaderEpoch))
    }
    return found
  }

  #forget(): FetchInput["forgottenTopicsData"] {
    const topics = new Map<Uuid, number[]>()
    for (const { partition } of this.#toForget) {
      // The same request reports this partition with a new epoch or a new replica, which replaces the old entry.
      if (this.ofTopic(partition.topicId)?.[partition.partition]?.isInSession) continue
      const partitions = topics.get(partition.topicId)
      if (partitions === undefined) topics.set(partition.topicId, [partition.partition])
      else partitions.push(partition.partition)
    }
    this.#toForget = []
    return [...topics].map(([topicId, partitions]) => ({ topic: "", topicId, partitions }))
  }
}
