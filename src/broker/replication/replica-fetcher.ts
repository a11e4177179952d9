/**
 * Fetches the in-sync or the other replicas from one leader, over one connection.
 *
 * At most two requests are in flight: one that may wait at the leader for records, and one that ends this wait because
 * the follower has something to report. With the flush policy `flush`, a follower reports two positions: the end of its
 * log, and the offset up to which its disk has it (`flushedOffset`, Ottla's own field).
 */
import { type Deferred, defer } from "../../core/base/deferred.js"
import type { BrokerId } from "../../core/base/ids.js"
import type { Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import type { Peer, PeerAddress, PeerAnswer } from "../../core/net/peer.js"
import { Errors, errorName } from "../../core/protocol/errors.js"
import type { RequestInputOf } from "../../core/protocol/message.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { type AnsweredFetcher, FetchAnswers, SharedRelease } from "./fetch-answers.js"
import { FetchSession, type SessionRequest } from "./fetch-session.js"
import type { FetcherOptions } from "./fetcher-options.js"
import { type FollowerState, neverReported } from "./follower-state.js"
import { PartitionPauses } from "./partition-pauses.js"
import { type FetchPace, ReadAhead, readAheadBytesMin } from "./read-ahead.js"

/** Moves partitions between the fetchers of one leader. */
export interface FetcherOwner {
  /** The partition has all records that the leader has committed, and has not reported this yet. */
  caughtUp(state: FollowerState): void
}

/**
 * Pause after the second failure in a row to reach the leader. It doubles with each further one; after the first
 * failure there is none.
 */
export const reconnectMs = 20
/** Pause before the replication quota of a throttled partition is checked again. */
export const throttleCheckMs = 100

interface InFlight {
  readonly number: number
  /** The leader may wait for records before it responds. */
  readonly mayWait: boolean
  readonly isFull: boolean
  /** Monotonic time. */
  readonly sentMs: number
  readonly generation: number
}

type Answer = PeerAnswer<typeof fetch>

export class ReplicaFetcher implements AnsweredFetcher, Deferred {
  readonly #answers: FetchAnswers
  readonly #session: FetchSession
  readonly #readAhead: ReadAhead
  readonly #pauses: PartitionPauses
  #peer: Peer | undefined
  /** Increases when the connection breaks. Responses of earlier generations are ignored. */
  #generation = 0
  #requests = 0
  #inFlight: InFlight[] = []
  /** Partitions that move to another connection, each with the last request that reported them here. */
  #handOvers: { readonly after: number; readonly then: () => void }[] = []
  #isUrgent = false
  #isScheduled = false
  #failures = 0
  #unreachableSinceMs: number | undefined
  #retry: Timer | undefined
  #stopped = false

  constructor(
    readonly leaderId: BrokerId,
    pace: FetchPace,
    private readonly options: FetcherOptions,
    private readonly owner: FetcherOwner,
  ) {
    this.#answers = new FetchAnswers(this, options)
    this.#session = new FetchSession(options, (state) => this.block(state, throttleCheckMs))
    this.#readAhead = new ReadAhead(
      pace,
      options.settings.readAheadBytesMin ?? readAheadBytesMin,
      () => this.#session.readsAhead,
    )
    this.#pauses = new PartitionPauses(options.env, this.#session.states, (state) => this.ready(state, true))
  }

  /** Whether it has no partitions, and none that is being handed over. */
  get isIdle(): boolean {
    return this.#session.states.size === 0 && this.#handOvers.length === 0
  }

  /** Monotonic time since when the leader cannot be reached. Undefined: it can, as far as is known. */
  get unreachableSinceMs(): number | undefined {
    return this.#unreachableSinceMs
  }

  /** Monotonic time at which the leader should have answered. */
  get answerDueMs(): number {
    const sentMs = this.#inFlight[0]?.sentMs ?? Number.POSITIVE_INFINITY
    return this.#unreachableSinceMs ?? sentMs + this.options.settings.waitMaxMs
  }

  add(state: FollowerState): void {
    this.#session.add(state)
    state.fetcher = this
    state.isUnsafe = false
    this.ready(state, true)
  }

  remove(state: FollowerState): void {
    this.#session.remove(state)
    state.fetcher = undefined
    this.#markSafe(state)
  }

  /**
   * Like `remove`, for a partition that moves to another connection to the same leader. Calls `then` when the leader
   * has processed all reports that were sent here. Otherwise an old report could arrive after a newer one and look like
   * a step back.
   */
  handOver(state: FollowerState, then: () => void): void {
    const after = state.lastReportedIn
    this.remove(state)
    if (!this.#inFlight.some(({ number }) => number <= after)) {
      then()
      return
    }
    this.#handOvers.push({ after, then })
    // Ends the wait at the leader.
    this.#isUrgent = true
    this.#schedule()
  }

  #settleHandOvers(): void {
    const oldest = this.#inFlight[0]?.number ?? Number.POSITIVE_INFINITY
    const due = this.#handOvers.filter(({ after }) => after < oldest)
    if (due.length === 0) return
    this.#handOvers = this.#handOvers.filter(({ after }) => after >= oldest)
    for (const { then } of due) then()
  }

  takeOut(state: FollowerState): void {
    this.#session.takeOut(state)
  }

  ready(state: FollowerState, isUrgent: boolean): void {
    if (this.#stopped || state.fetcher !== this) return
    if (isUrgent) this.#isUrgent = true
    this.#session.queue(state)
    this.#schedule()
  }

  /**
   * To be called when the end, the safe offset or the start of the replica's log has changed, or the log is offline.
   */
  advanced(state: FollowerState): void {
    if (state.fetcher !== this) return
    const { log, partition } = state
    if (log.offlineReason !== undefined) {
      this.takeOut(state)
      this.#markSafe(state)
      this.#schedule()
      return
    }
    this.#maybeCaughtUp(state)
    if (state.fetcher !== this) return
    const safeOffset = partition.locallySafeOffset
    if (state.isUnsafe && safeOffset >= log.logEndOffset) this.#markSafe(state)
    // The log has become shorter than reported: responses to earlier requests must not be used.
    if (state.reportedIn !== neverReported && log.logEndOffset < state.reportedOffset) this.takeOut(state)
    // Even without changes to report, the next fetch may have waited for this.
    this.#schedule()
    if (!state.hasChanges || state.isTruncating) return
    if (safeOffset > state.reportedSafeOffset) this.#readAhead.progressed()
    this.ready(state, false)
  }

  /** To be called before the position is reported to the leader. */
  #maybeCaughtUp(state: FollowerState): void {
    if (!state.hasCaughtUp && state.isAtEnd) this.owner.caughtUp(state)
  }

  appended(state: FollowerState, bytes: number): void {
    this.#readAhead.appended(state, bytes)
  }

  #markSafe(state: FollowerState): void {
    // The next fetch may have waited for this, even if the partition has moved to another leader.
    if (this.#readAhead.markSafe(state)) this.#schedule()
  }

  /** The leader has restarted or has another address: tries again at once. */
  leaderChanged(): void {
    if (this.#retry === undefined) return
    this.#retry.cancel()
    this.#retry = undefined
    this.#failures = 0
    this.#schedule()
  }

  stop(): void {
    this.#stopped = true
    this.#generation++
    this.#retry?.cancel()
    this.#pauses.stop()
    this.#peer?.close()
    for (const state of this.#session.states) state.fetcher = undefined
  }

  /** Combines all changes of one event in one request. */
  #schedule(): void {
    if (this.#isScheduled || !this.#isDue) return
    this.#isScheduled = true
    defer(this)
  }

  runDeferred(): void {
    this.#isScheduled = false
    this.#sendIfDue()
  }

  #sendIfDue(): void {
    if (this.#isDue) this.#send()
  }

  get #isDue(): boolean {
    if (this.#stopped || this.#retry !== undefined) return false
    const inFlight = this.#inFlight
    if (inFlight.length === 0) return this.#session.states.size > 0 && (this.#isUrgent || this.#readAhead.mayFetch)
    return inFlight.length === 1 && inFlight[0]!.mayWait && (this.#isUrgent || this.#readAhead.hasProgress)
  }

  #send(): void {
    const peer = this.peer()
    if (peer === undefined) {
      this.#failed("its address is unknown")
      return
    }
    const number = ++this.#requests
    const sentMs = this.options.env.clock.monotonicMs()
    const next = this.#session.next(number, sentMs)
    this.#isUrgent = this.#session.hasChanges
    this.#readAhead.onSent()
    if (next !== undefined) this.#request(peer, next, number, sentMs)
    if (this.#isUrgent) this.#schedule()
  }

  #request(peer: Peer, next: SessionRequest, number: number, sentMs: number): void {
    const { settings, nodeId } = this.options
    const { isFull } = next
    // While records are being synced, the leader may wait only if the end of the sync can interrupt this wait.
    const mayWait = !isFull && (!this.#readAhead.hasUnsafe || this.#readAhead.isBehind)
    const request: RequestInputOf<typeof fetch> = {
      replicaState: { replicaId: nodeId, replicaEpoch: this.options.brokerEpoch() },
      maxWaitMs: mayWait ? settings.waitMaxMs : 0,
      minBytes: settings.minBytes,
      maxBytes: Math.min(settings.responseMaxBytes, this.#readAhead.responseBytesMax),
      sessionId: next.sessionId,
      sessionEpoch: next.sessionEpoch,
      topics: next.topics,
      forgottenTopicsData: next.forgottenTopicsData,
    }
    const sent: InFlight = { number, mayWait, isFull, sentMs, generation: this.#generation }
    this.#inFlight.push(sent)
    const ended = (outcome: Answer | Error): void => this.#ended(sent, outcome)
    peer.request(fetch, request, { timeoutMs: settings.socketTimeoutMs }).then(ended, ended)
  }

  #ended(sent: InFlight, outcome: Answer | Error): void {
    try {
      const isCurrent = sent.generation === this.#generation
      if (outcome instanceof Error) {
        if (isCurrent) this.#failed(outcome)
      } else if (isCurrent) this.#answered(sent, outcome)
      else outcome.release()
    } catch (error) {
      this.options.onBroken(error)
    }
  }

  peer(): Peer | undefined {
    const { connect, endpointOf } = this.options
    const address = endpointOf(this.leaderId)
    if (address === undefined) return this.#peer
    if (this.#peer !== undefined && isSame(address, this.#peer.address)) return this.#peer
    this.#peer?.close()
    return (this.#peer = connect(address))
  }

  #failed(error: unknown): void {
    this.options.env.log.log(this.#failures === 0 ? "info" : "debug", "a leader cannot be fetched from", {
      leaderId: this.leaderId,
      error: String(error),
    })
    this.#startOver()
    this.#unreachableSinceMs ??= this.options.env.clock.monotonicMs()
    const pauseMs = this.#failures === 0 ? 0 : backoffMs(this.#failures, reconnectMs, this.options.settings.backoffMs)
    this.#failures++
    this.#retry = this.options.env.timers.after(pauseMs, () => {
      this.#retry = undefined
      this.#sendIfDue()
    })
  }

  /** Starts a new session, and ignores responses to all requests in flight. */
  #startOver(): void {
    this.#generation++
    this.#inFlight = []
    this.#session.reset()
    this.#readAhead.reset()
    this.#settleHandOvers()
  }

  #answered(sent: InFlight, answer: Answer): void {
    const { response } = answer
    const tookMs = this.options.env.clock.monotonicMs() - sent.sentMs
    this.#failures = 0
    this.#unreachableSinceMs = undefined
    this.#inFlight.shift()
    if (response.errorCode !== Errors.NONE) {
      answer.release()
      this.options.env.log.log("debug", "a fetch session starts again", {
        leaderId: this.leaderId,
        error: errorName(response.errorCode),
      })
      this.#startOver()
      this.#schedule()
      return
    }
    if (!this.#session.onResponse(sent.isFull, response)) this.#startOver()
    const frame = new SharedRelease(answer.release)
    const bytesBefore = this.#readAhead.bytes
    for (const { topicId, partitions } of response.responses) {
      const states = this.#session.ofTopic(topicId)
      if (states === undefined) continue
      for (const data of partitions) {
        const state = states[data.partitionIndex]
        if (!state?.isValidIn(sent.number)) continue
        this.#answers.take(state, sent.number, data, frame)
        if (data.errorCode === Errors.NONE) this.#maybeCaughtUp(state)
      }
    }
    frame.release()
    this.#readAhead.onResponse(this.#readAhead.bytes - bytesBefore, tookMs)
    if (this.#handOvers.length > 0) this.#settleHandOvers()
    this.#sendIfDue()
  }

  setAside(state: FollowerState, delayMs: number): void {
    this.takeOut(state)
    this.block(state, delayMs)
    this.#schedule()
  }

  block(state: FollowerState, delayMs: number): void {
    this.#pauses.begin(state, delayMs)
  }
}

const isSame = (a: PeerAddress, b: PeerAddress): boolean => a.host === b.host && a.port === b.port
