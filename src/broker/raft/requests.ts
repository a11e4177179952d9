/**
 * Defines the requests and responses between nodes as the quorum's rules use them, and decides when a voter gets the
 * next request.
 *
 * Each voter gets one request at a time, and failed ones are repeated after a growing pause. When the state of this
 * node changes, responses to earlier requests do not count any more. `wire.ts` converts the messages.
 */
import type { BrokerId, Offset } from "../../core/base/ids.js"
import type { PeerErrorCode } from "../../core/net/peer.js"
import type { PositionComparison } from "./log-view.js"
import type { ReplicaKey } from "./voter-set.js"

export interface VoteRequest {
  readonly candidate: ReplicaKey
  /** The current epoch of the sender in a pre-vote, else the epoch that it wants to lead. */
  readonly epoch: number
  readonly preVote: boolean
  readonly lastEpoch: number
  readonly lastOffset: Offset
}

/** The part that all responses share. `leaderId` -1: unknown. */
export interface QuorumAnswer {
  readonly errorCode: number
  readonly leaderId: BrokerId
  readonly epoch: number
}

export interface VoteAnswer extends QuorumAnswer {
  readonly granted: boolean
}

export interface FetchAnswer extends QuorumAnswer {
  /** How the leader compares the requested position with its log. */
  readonly comparison: PositionComparison
  /** -1: unknown. */
  readonly highWatermark: Offset
}

interface ToVoter {
  readonly to: BrokerId
  readonly epoch: number
  /** Increases with each change of the sender's state. */
  readonly round: number
}

export interface OutgoingVote extends ToVoter, VoteRequest {
  readonly kind: "vote"
}
export interface OutgoingBegin extends ToVoter {
  readonly kind: "beginQuorumEpoch"
}
export interface OutgoingEnd extends ToVoter {
  readonly kind: "endQuorumEpoch"
  /** The best candidate first. */
  readonly preferredCandidates: readonly ReplicaKey[]
}
export interface OutgoingFetch extends ToVoter {
  /** `to` -1: any node that may know the leader. */
  readonly kind: "fetch"
  readonly fetchOffset: Offset
  readonly lastFetchedEpoch: number
  readonly highWatermark: Offset
  /**
   * The leader may wait for new records before it responds. It responds at once to the first request, and to the first
   * after a failure, because the follower must know soon whether the leader is alive.
   */
  readonly mayWait: boolean
}
export type Outgoing = OutgoingVote | OutgoingBegin | OutgoingEnd | OutgoingFetch

/** Why a request failed, as the connection or the other node reported it. */
export type RequestFailure = PeerErrorCode | "refused by the node"

const failuresMax = 5

/**
 * The pause after `failures` failures in a row. There is none after the first broken connection. Then it grows up to 32
 * times the base.
 */
export function retryDelayMs(reason: RequestFailure, failures: number, retryBackoffMs: number): number {
  // A broken connection may mean that the process is gone. A new attempt shows this at once.
  if (reason === "closed" && failures <= 1) return 0
  return retryBackoffMs * 2 ** Math.min(failures - 1, failuresMax)
}

/** Limits requests to one at a time per voter. Starts again when this node's state changes. */
export class VoterRequests {
  readonly #voters = new Map<BrokerId, { inFlight: boolean; nextMs: number; failures: number; isGone?: boolean }>()
  #round = 0

  constructor(private readonly retryBackoffMs: number) {}

  get round(): number {
    return this.#round
  }

  /** This node's state changes: responses to requests in flight do not count. */
  restart(): void {
    this.#voters.clear()
    this.#round++
  }

  mayAsk(id: BrokerId, nowMs: number): boolean {
    const voter = this.#voters.get(id)
    return voter === undefined || (!voter.inFlight && nowMs >= voter.nextMs)
  }

  asked(id: BrokerId): void {
    const { failures = 0, isGone = false } = this.#voters.get(id) ?? {}
    this.#voters.set(id, { inFlight: true, nextMs: Number.POSITIVE_INFINITY, failures, isGone })
  }

  /** The voter's last response is outdated. */
  askAgain(id: BrokerId): void {
    this.#voters.delete(id)
  }

  /** Whether the last connection to the voter was refused. */
  isGone(id: BrokerId): boolean {
    return this.#voters.get(id)?.isGone === true
  }

  /** The voter has responded. It gets no further request before `nextMs`. */
  answered({ to, round }: Outgoing, nextMs = Number.POSITIVE_INFINITY): void {
    if (round === this.#round) this.#voters.set(to, { inFlight: false, nextMs, failures: 0 })
  }

  failed({ to, round }: Outgoing, reason: RequestFailure, nowMs: number): void {
    if (round !== this.#round) return
    const failures = (this.#voters.get(to)?.failures ?? 0) + 1
    this.#voters.set(to, {
      inFlight: false,
      nextMs: nowMs + retryDelayMs(reason, failures, this.retryBackoffMs),
      failures,
      isGone: reason === "refused",
    })
  }

  /** When a voter among `ids` may get its next request. */
  nextMs(ids: readonly BrokerId[]): number {
    return ids.reduce((least, id) => Math.min(least, this.#voters.get(id)?.nextMs ?? 0), Number.POSITIVE_INFINITY)
  }
}
