/**
 * The rules for a leader of the quorum: when it announces its leadership, how it responds to a fetch, and when it
 * resigns.
 *
 * A leader resigns if it does not hear from a majority, or if its disk delays all commits. `leader-state.ts` has what
 * it knows about the others. Source: KIP-595.
 */
import { invariant } from "../../core/base/assert.js"
import { type BrokerId, type Offset, type Uuid, zeroUuid } from "../../core/base/ids.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import type { LeaderState } from "./leader-state.js"
import { comparePosition } from "./log-view.js"
import type { NodeState } from "./node-state.js"
import type { FetchAnswer, OutgoingBegin } from "./requests.js"
import type { ResignedRole } from "./role.js"
import type { ReplicaKey } from "./voter-set.js"

export interface SilentLeader {
  readonly id: BrokerId
  readonly silentMs: number
}

/**
 * A leader resigns if a majority has not fetched for this number of fetch timeouts. This is a little later than its
 * followers give it up.
 */
export const checkQuorumFactor = 1.5

export class Leading {
  constructor(private readonly node: NodeState) {}

  /**
   * The leader that this leader followed before, and since when it has not been heard from. Undefined: there was none,
   * or it is alive, because it has voted.
   */
  silentLeader(nowMs: number): SilentLeader | undefined {
    const heard = this.node.lastHeard
    if (heard === undefined || this.node.role.kind !== "leader") return undefined
    return this.node.role.state.grantingVoters.includes(heard.id)
      ? undefined
      : { id: heard.id, silentMs: nowMs - heard.atMs }
  }

  /** How long a leader has not heard from a majority. 0: it needs no other voter, or does not lead. */
  majoritySilenceMs(nowMs: number): number {
    if (this.node.role.kind !== "leader" || this.node.voters.isOnly(this.node.self)) return 0
    return nowMs - (this.node.role.state.checkQuorumDeadlineMs - this.node.timing.fetchTimeoutMs * checkQuorumFactor)
  }

  /** A leader whose disk is full, hangs or is the slowest delays all commits. */
  lookAtDisk(nowMs: number): void {
    const role = this.node.role
    const othersOffset = role.kind === "leader" ? role.state.othersOffset(this.node.voters) : -1
    const isSlow = this.node.pace.update(this.node.log, othersOffset, nowMs)
    if (isSlow) this.node.pace.handedOver()
    if (isSlow || (othersOffset >= 0 && !this.node.log.takesAppends)) this.resign(nowMs)
  }

  announceLeadership(state: LeaderState, nowMs: number): void {
    for (const to of this.node.otherVoters()) {
      if (!this.node.requests.mayAsk(to, nowMs)) continue
      // A node that fetches knows the leader. It is checked again after half a fetch timeout, because it may restart
      // and forget this.
      const { lastFetchMs } = state.progressOf(this.node.voters.get(to)!)
      const knowsUntilMs = lastFetchMs < 0 ? nowMs : lastFetchMs + this.node.timing.fetchTimeoutMs / 2
      const request: OutgoingBegin = {
        kind: "beginQuorumEpoch",
        to,
        epoch: this.node.epoch,
        round: this.node.requests.round,
      }
      if (knowsUntilMs > nowMs) this.node.requests.answered(request, knowsUntilMs)
      else {
        this.node.requests.asked(to)
        this.node.send(request)
      }
    }
  }

  resign(nowMs: number): void {
    invariant(this.node.role.kind === "leader", "only a leader resigns")
    const preferredCandidates = this.node.role.state.successors(this.node.voters)
    // Long enough for the others to elect a leader.
    const deadlineMs = nowMs + this.node.randomElectionTimeout()
    this.node.enter({ kind: "resigned", deadlineMs, preferredCandidates, acknowledged: new Set() })
    this.node.effects.now.leaderChanged = true
  }

  /**
   * Number of reachable voters that do not know yet that this leader stops. Undefined: it has not resigned, or this
   * phase is over.
   */
  get uninformedVoters(): number | undefined {
    const role = this.node.role
    if (role.kind !== "resigned") return undefined
    return this.node.otherVoters().filter((id) => !role.acknowledged.has(id) && !this.node.requests.isGone(id)).length
  }

  announceEnd(role: ResignedRole, nowMs: number): void {
    for (const to of this.node.otherVoters()) {
      if (role.acknowledged.has(to) || !this.node.requests.mayAsk(to, nowMs)) continue
      this.node.requests.asked(to)
      const { preferredCandidates } = role
      this.node.send({
        kind: "endQuorumEpoch",
        to,
        epoch: this.node.epoch,
        round: this.node.requests.round,
        preferredCandidates,
      })
    }
  }

  /** A replica fetches. Its position is what it has on its disk. The error is NONE if the position could be checked. */
  onFetch(
    request: {
      readonly replica: ReplicaKey
      readonly processId?: Uuid
      readonly epoch: number
      readonly fetchOffset: Offset
      readonly lastFetchedEpoch: number
    },
    nowMs: number,
  ): FetchAnswer {
    const checked = this.checkFetch(request)
    const role = this.node.role
    if (checked.errorCode !== Errors.NONE || role.kind !== "leader" || request.replica.id < 0) return checked
    const trouble = role.state.processes.fetched(request.replica, request.processId ?? zeroUuid, request.fetchOffset)
    if (trouble !== undefined) this.node.effects.now.troubles.push(trouble)
    if (checked.comparison.kind === "valid") {
      invariant(
        request.fetchOffset <= this.node.log.logEndOffset,
        "a replica must not count for records beyond the log",
      )
      role.state.fetched(request.replica, request.fetchOffset, this.node.log.logEndOffset, this.node.voters, nowMs)
      this.lookAtDisk(nowMs)
      this.node.moveHighWatermark()
    } else role.state.heardFrom(request.replica, this.node.voters, nowMs)
    return { ...checked, highWatermark: this.node.highWatermark }
  }

  /**
   * Like `onFetch`, without storing the replica's position. For a fetch that has waited, whose position was stored when
   * it arrived.
   */
  checkFetch(request: {
    readonly replica: ReplicaKey
    readonly epoch: number
    readonly fetchOffset: Offset
    readonly lastFetchedEpoch: number
  }): FetchAnswer {
    const errorCode = this.leaderOnlyProblem(request.epoch)
    const refused = (code: ErrorCode): FetchAnswer => ({
      ...this.node.answer(code),
      comparison: { kind: "valid" },
      highWatermark: -1,
    })
    if (errorCode !== Errors.NONE) return refused(errorCode)
    if (
      request.fetchOffset < 0 ||
      request.lastFetchedEpoch < 0 ||
      request.lastFetchedEpoch > request.epoch ||
      request.replica.id === this.node.self.id
    )
      return refused(Errors.INVALID_REQUEST)
    const comparison = comparePosition(this.node.log, request.fetchOffset, request.lastFetchedEpoch)
    return { comparison, highWatermark: this.node.highWatermark, ...this.node.answer(Errors.NONE) }
  }

  /** NONE if this node leads in exactly this epoch. */
  leaderOnlyProblem(epoch: number): ErrorCode {
    if (this.node.halted) return Errors.BROKER_NOT_AVAILABLE
    if (epoch < this.node.epoch) return Errors.FENCED_LEADER_EPOCH
    if (epoch > this.node.epoch) return Errors.UNKNOWN_LEADER_EPOCH
    return this.node.isLeader ? Errors.NONE : Errors.NOT_LEADER_OR_FOLLOWER
  }
}
