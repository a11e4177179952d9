/**
 * The rules for a follower of the quorum, and for a node that looks for a leader: when it fetches, what follows from
 * the response, and when it considers the leader gone.
 *
 * `next-step.ts` has the rule that committed metadata is never removed. Source: KIP-595, KIP-630 (snapshots).
 */
import { invariant } from "../../core/base/assert.js"
import { Errors } from "../../core/protocol/errors.js"
import { isSettled } from "./log-view.js"
import { nextStep } from "./next-step.js"
import type { NodeState } from "./node-state.js"
import type { FetchAnswer, OutgoingFetch, RequestFailure } from "./requests.js"
import type { FollowerRole } from "./role.js"
import { olderEpoch, olderLeader } from "./troubles.js"

/**
 * A follower that knows that its leader is gone stands for election within this time. The random delay keeps two
 * followers from standing at once on a fast network.
 */
export const goneJitterMs = 50
/** Each time the others do not agree that the leader is gone, the next delay doubles, at most this number of times. */
const goneDoublingsMax = 5
/** A leader that was just silent gets the time limit of a fetch divided by this for another try. */
const retryParts = 10
/** For this long, other nodes may still name a leader of an earlier epoch, because they do not know the new one. */
export const olderEpochMs = 10_000

export class Following {
  constructor(private readonly node: NodeState) {}

  wantsFetch(): boolean {
    if (this.node.fetch.isInFlight || this.node.busy !== undefined) return false
    return (this.node.role.kind === "follower" || this.node.role.kind === "unattached") && isSettled(this.node.log)
  }

  maybeFetch(nowMs: number): void {
    if (!this.wantsFetch() || nowMs < this.node.fetch.nextMs) return
    const to = this.node.role.kind === "follower" ? this.node.election.leaderId : -1
    if (!this.node.log.takesAppends) {
      this.node.fetch.failed("refused by the node", nowMs)
      return
    }
    this.node.fetch.sent()
    this.node.send({
      kind: "fetch",
      to,
      epoch: this.node.epoch,
      round: this.node.fetch.round,
      fetchOffset: this.node.log.logEndOffset,
      lastFetchedEpoch: this.node.log.lastEpoch,
      highWatermark: this.node.highWatermark,
      mayWait: this.node.fetch.isHeard && to !== -1,
    })
  }

  /** Returns true if the records of the response continue the log. They must be appended before any other event. */
  onFetchAnswer(request: OutgoingFetch, answer: FetchAnswer, nowMs: number): boolean {
    const isCurrent = request.round === this.node.fetch.round
    if (isCurrent) this.node.fetch.answered(nowMs)
    const wasFollowing =
      this.node.role.kind === "follower" &&
      this.node.election.leaderId === request.to &&
      request.epoch === this.node.epoch
    const wasSearching = this.node.role.kind === "unattached" && answer.epoch === this.node.epoch
    this.node.learn(answer.leaderId, answer.epoch, nowMs)
    const role = this.node.role
    if (wasSearching && role.kind === "follower" && !this.node.isVoter) this.#limitRetry(role, nowMs)
    if (
      !isCurrent ||
      request.round !== this.node.fetch.round ||
      role.kind !== "follower" ||
      request.to !== this.node.election.leaderId
    ) {
      this.#noteOlderEpoch(answer, nowMs)
      // Any node was asked for the leader, and there is none or the node does not know it.
      if (isCurrent && request.round === this.node.fetch.round) this.node.fetch.failed("refused by the node", nowMs)
      return false
    }
    if (answer.errorCode !== Errors.NONE) {
      this.node.fetch.failed("refused by the node", nowMs)
      // The former leader never leads again in this epoch: it has resigned or restarted.
      if (wasFollowing && answer.epoch === this.node.epoch && answer.errorCode === Errors.NOT_LEADER_OR_FOLLOWER)
        this.suspectLeader(nowMs)
      return false
    }
    this.heardFromLeader(role, nowMs)
    // No log has a later epoch than its leader. With such a snapshot, this log would be ahead of the node's epoch.
    if (answer.comparison.kind === "snapshot" && answer.comparison.id.epoch > this.node.epoch) {
      this.node.fetch.wasOfNoUse(nowMs)
      return false
    }
    // This node may lack some of the known committed records.
    const committed = Math.min(this.node.knownCommitted, this.node.log.logEndOffset)
    const step = nextStep(this.node.log, committed, answer.comparison)
    switch (step.kind) {
      case "append":
        this.node.leaderHighWatermark = Math.max(this.node.leaderHighWatermark, answer.highWatermark)
        this.node.knownCommitted = Math.max(this.node.knownCommitted, answer.highWatermark)
        if (this.node.log.takesAppends) return true
        this.node.fetch.failed("refused by the node", nowMs)
        break
      case "cut":
        invariant(step.offset >= this.node.highWatermark, "committed metadata must not be truncated")
        this.node.busy = "truncating"
        this.node.effects.now.truncateTo = step.offset
        break
      case "read snapshot":
        this.node.busy = "snapshot"
        this.node.effects.now.fetchSnapshot = step.id
        break
      case "refuse":
        this.node.effects.now.broken = olderLeader(request.to, this.node.epoch, step.agreed, committed)
        break
      case "wait":
        this.node.fetch.wasOfNoUse(nowMs)
        break
    }
    return false
  }

  /**
   * A voter names the silent leader until its own time limit ends, a moment later. An observer that gave this leader a
   * whole time limit again would miss the election. A live leader responds to a first fetch at once.
   */
  #limitRetry(role: FollowerRole, nowMs: number): void {
    const { lastHeard, election, timing } = this.node
    if (lastHeard?.id === election.leaderId && nowMs - lastHeard.atMs < 2 * timing.fetchTimeoutMs)
      role.deadlineMs = nowMs + timing.fetchTimeoutMs / retryParts
  }

  /**
   * Directly after an election, some nodes still name the old leader. If this continues, the controllers have lost
   * epochs.
   */
  #noteOlderEpoch({ leaderId, epoch }: FetchAnswer, nowMs: number): void {
    if (epoch >= this.node.epoch || leaderId === -1) return
    this.node.olderEpochSinceMs ??= nowMs
    if (nowMs - this.node.olderEpochSinceMs > olderEpochMs)
      this.node.effects.now.troubles.push(olderEpoch(leaderId, epoch, this.node.epoch))
  }

  onFetchFailed(request: OutgoingFetch, reason: RequestFailure, nowMs: number): void {
    this.node.fetch.failed(reason, nowMs)
    // The leader's machine responds and its process does not, so it is probably gone. A majority must find the same
    // before an election.
    if (reason === "refused" && this.node.role.kind === "follower" && request.to === this.node.election.leaderId)
      this.suspectLeader(nowMs)
  }

  heardFromLeader(role: FollowerRole, nowMs: number): void {
    role.hasFetched = true
    this.node.lastHeard = { id: this.node.election.leaderId, atMs: nowMs }
    this.node.suspicions = 0
    role.standAtMs = undefined
    role.deadlineMs = nowMs + this.node.timing.fetchTimeoutMs
  }

  /** This node supports other candidates from now on, and stands for election itself after a short, random time. */
  suspectLeader(nowMs: number): void {
    if (this.node.role.kind !== "follower" || this.node.role.standAtMs !== undefined) return
    const jitterMs = goneJitterMs * 2 ** Math.min(this.node.suspicions++, goneDoublingsMax)
    this.node.role.standAtMs = nowMs + this.node.randomInt(jitterMs + 1)
  }
}
