/**
 * The rules of the quorum, without clock, disk or network: takes events, and returns what must be saved, sent, appended
 * and reported.
 *
 * It passes each event to the rules in `elections.ts`, `leading.ts` and `following.ts`, which share the state in
 * `node-state.ts`. It also computes when `onTick` must be called if no other event happens before. Results of
 * asynchronous work are events too. Invariant: everything that depends on a vote, an epoch or a log position is sent
 * only after this vote, epoch or position is on the disk (R6). Source: KIP-595, KIP-853, KIP-996; Raft §5.2-5.4.
 */
import type { BrokerId, Offset } from "../../core/base/ids.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import type { Effects } from "./effects.js"
import type { ElectionState } from "./election-state.js"
import { Elections } from "./elections.js"
import { Following } from "./following.js"
import type { LeaderState } from "./leader-state.js"
import { Leading, type SilentLeader } from "./leading.js"
import { type CoreOptions, NodeState } from "./node-state.js"
import type {
  FetchAnswer,
  OutgoingBegin,
  OutgoingEnd,
  OutgoingFetch,
  OutgoingVote,
  QuorumAnswer,
  RequestFailure,
  VoteAnswer,
  VoteRequest,
} from "./requests.js"
import { leaderProblem, voteProblem } from "./request-checks.js"
import type { FollowerRole, RoleName } from "./role.js"
import { type ReplicaKey, sameReplica, type VoterSet } from "./voter-set.js"

/**
 * A node that starts sends a pre-vote after this part of the election timeout. A pre-vote does not disturb the other
 * nodes.
 */
const startPart = 0.2

export class RaftCore {
  readonly #node: NodeState
  readonly #elections: Elections
  readonly #leading: Leading
  readonly #following: Following

  constructor(options: CoreOptions) {
    this.#node = new NodeState(options)
    this.#elections = new Elections(this.#node)
    this.#leading = new Leading(this.#node)
    this.#following = new Following(this.#node)
  }

  get epoch(): number {
    return this.#node.epoch
  }

  /** -1: unknown, or the leader has resigned. */
  get leaderId(): BrokerId {
    return this.#node.leaderId
  }

  get role(): RoleName {
    return this.#node.role.kind
  }

  get isLeader(): boolean {
    return this.#node.isLeader
  }

  /**
   * The leader that this leader followed before, and since when it has not been heard from. Undefined: there was none,
   * or it is alive, because it has voted.
   */
  silentLeader(nowMs: number): SilentLeader | undefined {
    return this.#leading.silentLeader(nowMs)
  }

  /** How long a leader has not heard from a majority. 0: it needs no other voter, or does not lead. */
  majoritySilenceMs(nowMs: number): number {
    return this.#leading.majoritySilenceMs(nowMs)
  }

  get isVoter(): boolean {
    return this.#node.isVoter
  }

  get voters(): VoterSet {
    return this.#node.voters
  }

  get highWatermark(): Offset {
    return this.#node.highWatermark
  }

  /** Undefined: this node does not lead. */
  get leaderState(): LeaderState | undefined {
    return this.#node.role.kind === "leader" ? this.#node.role.state : undefined
  }

  /** Whether an epoch or a vote is not on the disk yet. */
  get mustPersist(): boolean {
    return this.#node.mustPersist
  }

  get isBusy(): boolean {
    return this.#node.busy !== undefined
  }

  /** Extra time to wait for other nodes while this process runs late, because they may be late too. */
  set patienceMs(ms: number) {
    this.#node.patienceMs = ms
  }

  /** Returns the new decisions once. Undefined: there are none. This follows each event, so it checks the state. */
  take(): Effects | undefined {
    this.#node.check()
    return this.#node.effects.take()
  }

  // Start.

  /** The only voter leads at once, because it needs no other vote. */
  start(nowMs: number): void {
    // The log may be ahead of a quorum-state file that was lost. An epoch must never be used twice, and this node may
    // have voted in it.
    if (this.#node.log.lastEpoch > this.#node.epoch) {
      const { id, directoryId } = this.#node.self
      this.#node.election = {
        leaderId: -1,
        leaderEpoch: this.#node.log.lastEpoch,
        votedId: id,
        votedDirectoryId: directoryId,
      }
      this.#node.effects.now.persist = this.#node.election
    }
    if (this.#node.voters.isOnly(this.#node.self)) {
      this.#elections.becomeCandidate(nowMs, 0)
      return
    }
    const span = Math.max(1, Math.floor(this.#node.timing.electionTimeoutMs * startPart))
    this.#node.enter({ kind: "unattached", deadlineMs: nowMs + span + this.#node.randomInt(span) })
    this.#node.effects.now.leaderChanged = true
    this.#advance(nowMs)
  }

  /** The newest voters in the log, committed or not (KIP-853). `dynamic`: kraft.version is at least 1. */
  onVoters(voters: VoterSet, dynamic: boolean, nowMs: number): void {
    this.#node.voters = voters
    this.#node.isDynamic = dynamic
    if (this.#node.role.kind === "leader") this.#node.role.state.votersChanged(nowMs)
    this.#advance(nowMs)
  }

  // Time.

  /** When `onTick` must be called if no other event happens before. */
  get nextTickMs(): number {
    if (this.#node.halted) return Number.POSITIVE_INFINITY
    const role = this.#node.role
    const fetchMs = this.#following.wantsFetch() ? this.#node.fetch.nextMs : Number.POSITIVE_INFINITY
    switch (role.kind) {
      case "unattached":
        return Math.min(this.#node.isVoter ? role.deadlineMs : Number.POSITIVE_INFINITY, fetchMs)
      case "follower":
        return Math.min(role.standAtMs ?? role.deadlineMs + this.#node.patienceMs, fetchMs)
      case "prospective":
      case "candidate":
        if (this.#elections.isRejected(role.votes)) return role.deadlineMs
        return Math.min(
          role.deadlineMs + this.#node.patienceMs,
          this.#node.requests.nextMs(this.#elections.undecided(role.votes)),
        )
      case "leader":
        if (this.#node.voters.isOnly(this.#node.self)) return Number.POSITIVE_INFINITY
        return Math.min(
          role.state.checkQuorumDeadlineMs + this.#node.patienceMs,
          this.#node.pace.nextLookMs,
          this.#node.requests.nextMs(this.#node.otherVoters()),
        )
      case "resigned":
        return Math.min(
          role.deadlineMs,
          this.#node.requests.nextMs(this.#node.otherVoters().filter((id) => !role.acknowledged.has(id))),
        )
      default:
        return Number.POSITIVE_INFINITY
    }
  }

  /**
   * Whether `onTick` would now react to the silence of other nodes. After a long turn of the event loop, their messages
   * may have arrived but not been processed. `isLate`: the call comes late; then this also applies to a node that waits
   * for the candidate that it voted for.
   */
  actsOnSilence(nowMs: number, isLate: boolean): boolean {
    const role = this.#node.role
    if (this.#node.halted) return false
    switch (role.kind) {
      case "follower":
        return role.standAtMs === undefined && nowMs >= role.deadlineMs + this.#node.patienceMs
      case "prospective":
      case "candidate":
        return !this.#elections.isRejected(role.votes) && nowMs >= role.deadlineMs + this.#node.patienceMs
      case "leader":
        return (
          nowMs >= role.state.checkQuorumDeadlineMs + this.#node.patienceMs &&
          !this.#node.voters.isOnly(this.#node.self)
        )
      default:
        return isLate && nowMs >= role.deadlineMs
    }
  }

  onTick(nowMs: number): void {
    if (this.#node.halted) return
    const role = this.#node.role
    switch (role.kind) {
      case "unattached":
        if (this.#node.isVoter && nowMs >= role.deadlineMs)
          this.#elections.stand(nowMs, 0, (again) => (role.deadlineMs = again))
        break
      case "follower":
        this.#tickFollower(role, nowMs)
        break
      case "prospective":
        if (this.#elections.isOver(role, nowMs)) this.#elections.giveUpStanding(nowMs, role.lost)
        break
      case "candidate":
        // An election had no result, or the pause after a lost one is over: asks again whether it could win.
        if (this.#elections.isOver(role, nowMs))
          this.#elections.stand(nowMs, role.lost + 1, (again) => (role.deadlineMs = again))
        break
      case "leader":
        if (this.actsOnSilence(nowMs, false)) this.#leading.resign(nowMs)
        break
      case "resigned":
        if (nowMs >= role.deadlineMs) this.#node.becomeUnattached(this.#node.epoch, nowMs, 0)
        break
    }
    this.#advance(nowMs)
  }

  #tickFollower(role: FollowerRole, nowMs: number): void {
    if (this.actsOnSilence(nowMs, false)) this.#following.suspectLeader(nowMs)
    if (role.standAtMs === undefined || nowMs < role.standAtMs) return
    if (this.#node.isVoter) this.#elections.stand(nowMs, 0, (again) => (role.standAtMs = again))
    else this.#node.becomeUnattached(this.#node.epoch, nowMs, 0)
  }

  /** Sends all requests that time and state allow now. */
  #advance(nowMs: number): void {
    if (this.#node.halted) return
    this.#leading.lookAtDisk(nowMs)
    const role = this.#node.role
    if (role.kind === "prospective" || role.kind === "candidate") this.#elections.askForVotes(role, nowMs)
    else if (role.kind === "leader") this.#leading.announceLeadership(role.state, nowMs)
    else if (role.kind === "resigned") this.#leading.announceEnd(role, nowMs)
    else this.#following.maybeFetch(nowMs)
    this.#node.moveHighWatermark()
  }

  // Elections.

  /** `quorum-state` contains this now. The node's own vote counts from now on, and waiting messages may be sent. */
  onPersisted(election: ElectionState, nowMs: number): void {
    this.#node.persisted = election
    this.#node.check()
    const role = this.#node.role
    if (role.kind === "candidate" && !this.#node.mustPersist && !this.#node.halted) {
      role.votes.set(this.#node.self.id, true)
      this.#elections.tally(nowMs)
    }
    this.#advance(nowMs)
  }

  /**
   * The leader change record, the first of its epoch, is in the log at `offset`. Undefined: the log accepts no records,
   * so another node must lead.
   */
  onLeaderChangeAppended(offset: Offset | undefined, nowMs: number): void {
    if (this.#node.role.kind !== "leader") return
    if (offset === undefined) this.#leading.resign(nowMs)
    else this.#node.role.state.epochStartOffset = offset
    this.#advance(nowMs)
  }

  // Requests of other nodes.

  /**
   * A candidate asks for this node's vote, or in a pre-vote whether it would get it.
   *
   * The response may be sent only when `mustPersist` is false. Source: Raft §5.2, §5.4.1; KIP-996.
   */
  onVote(request: VoteRequest, voterKey: ReplicaKey | undefined, nowMs: number): VoteAnswer {
    const errorCode = voteProblem(this.#node.asked, request, voterKey)
    if (errorCode !== Errors.NONE) return { ...this.#node.answer(errorCode), granted: false }
    const granted = this.#elections.onVote(request, voterKey, nowMs)
    this.#advance(nowMs)
    return { ...this.#node.answer(Errors.NONE), granted }
  }

  /** A leader announces that it leads. */
  onBeginQuorumEpoch(
    request: { readonly leaderId: BrokerId; readonly epoch: number },
    voterKey: ReplicaKey | undefined,
    nowMs: number,
  ): QuorumAnswer {
    const errorCode = leaderProblem(this.#node.asked, request, voterKey)
    if (errorCode === Errors.NONE) this.#node.learn(request.leaderId, request.epoch, nowMs)
    this.#advance(nowMs)
    return this.#node.answer(errorCode)
  }

  /**
   * The leader stops and names its successors in order. The first stands for election at once, and each other one a
   * little later.
   */
  onEndQuorumEpoch(
    request: {
      readonly leaderId: BrokerId
      readonly epoch: number
      readonly preferredCandidates: readonly ReplicaKey[]
    },
    nowMs: number,
  ): QuorumAnswer {
    const errorCode = leaderProblem(this.#node.asked, request, undefined)
    if (errorCode === Errors.NONE) {
      this.#node.learn(request.leaderId, request.epoch, nowMs)
      if (this.#node.role.kind === "follower" && this.#node.election.leaderId === request.leaderId) {
        const place = request.preferredCandidates.findIndex((key) => sameReplica(key, this.#node.self))
        const last = Math.max(1, request.preferredCandidates.length)
        const part = this.#node.timing.electionBackoffMaxMs / 2 ** Math.max(0, last - (place < 0 ? last : place))
        this.#node.role.standAtMs = place === 0 ? nowMs : nowMs + Math.min(part, this.#node.timing.electionBackoffMaxMs)
        if (place === 0) this.onTick(nowMs)
      }
    }
    this.#advance(nowMs)
    return this.#node.answer(errorCode)
  }

  /** A replica fetches. Its position is what it has on its disk. The error is NONE if the position could be checked. */
  onFetch(request: Parameters<Leading["onFetch"]>[0], nowMs: number): FetchAnswer {
    return this.#leading.onFetch(request, nowMs)
  }

  /**
   * Like `onFetch`, without storing the replica's position. For a fetch that has waited, whose position was stored when
   * it arrived.
   */
  checkFetch(request: Parameters<Leading["checkFetch"]>[0]): FetchAnswer {
    return this.#leading.checkFetch(request)
  }

  /** A voter reads a snapshot, so it follows this leader. */
  onFetchSnapshot(replica: ReplicaKey, nowMs: number): void {
    if (this.#node.role.kind === "leader") this.#node.role.state.heardFrom(replica, this.#node.voters, nowMs)
  }

  /** NONE if this node leads in exactly this epoch. */
  leaderOnlyProblem(epoch: number): ErrorCode {
    return this.#leading.leaderOnlyProblem(epoch)
  }

  // Responses of other nodes.

  onVoteAnswer(request: OutgoingVote, answer: VoteAnswer, nowMs: number): void {
    this.#elections.onVoteAnswer(request, answer, nowMs)
    this.#advance(nowMs)
  }

  onBeginAnswer(request: OutgoingBegin, answer: QuorumAnswer, nowMs: number): void {
    this.#node.requests.answered(request, nowMs + this.#node.timing.fetchTimeoutMs / 2)
    this.#node.learn(answer.leaderId, answer.epoch, nowMs)
    this.#advance(nowMs)
  }

  onEndAnswer(request: OutgoingEnd, answer: QuorumAnswer, nowMs: number): void {
    this.#node.requests.answered(request)
    if (this.#node.role.kind === "resigned" && request.round === this.#node.requests.round)
      this.#node.role.acknowledged.add(request.to)
    this.#node.learn(answer.leaderId, answer.epoch, nowMs)
    this.#advance(nowMs)
  }

  /** A vote, begin or end request failed. */
  onRequestFailed(request: OutgoingVote | OutgoingBegin | OutgoingEnd, reason: RequestFailure, nowMs: number): void {
    this.#node.requests.failed(request, reason, nowMs)
    if (reason === "refused" && request.round === this.#node.requests.round) this.#elections.tally(nowMs)
    this.#advance(nowMs)
  }

  /**
   * The response to a fetch. True: its records continue the log, and the caller must append them before any other
   * event.
   */
  onFetchAnswer(request: OutgoingFetch, answer: FetchAnswer, nowMs: number): boolean {
    const continues = this.#following.onFetchAnswer(request, answer, nowMs)
    if (!continues) this.#advance(nowMs)
    return continues
  }

  /**
   * The records that `onFetchAnswer` accepted are in the log. `usable` false: they were invalid and must be fetched
   * again.
   */
  onAppended(usable: boolean, nowMs: number): void {
    if (usable) this.#node.fetch.wasOfUse()
    else this.#node.fetch.wasOfNoUse(nowMs)
    this.#advance(nowMs)
  }

  onFetchFailed(request: OutgoingFetch, reason: RequestFailure, nowMs: number): void {
    if (request.round !== this.#node.fetch.round) return
    this.#following.onFetchFailed(request, reason, nowMs)
    this.#advance(nowMs)
  }

  /** A node has answered a fetch of `CommittedReader`. Only the leader does so without an error. */
  onReadAnswer({ errorCode, leaderId, epoch }: FetchAnswer, nowMs: number): void {
    this.#node.learn(leaderId, epoch, nowMs)
    const { role } = this.#node
    if (errorCode === Errors.NONE && epoch === this.#node.epoch && role.kind === "follower")
      this.#following.heardFromLeader(role, nowMs)
    this.#advance(nowMs)
  }

  /** Bytes of the snapshot arrive, so the leader is alive. */
  onSnapshotProgress(nowMs: number): void {
    if (this.#node.role.kind === "follower") this.#following.heardFromLeader(this.#node.role, nowMs)
  }

  /** The snapshot is complete and replaces the log. This cannot be cancelled. */
  onSnapshotInstalling(): void {
    this.#node.busy = "truncating"
  }

  /** The snapshot is in place, or `installed` is false and it was given up. */
  onSnapshotDone(installed: boolean, nowMs: number): void {
    this.#node.busy = undefined
    const { logStartOffset } = this.#node.log
    if (!installed) this.#node.fetch.failed("refused by the node", nowMs)
    else if (logStartOffset > this.#node.highWatermark) this.#node.commitTo(logStartOffset)
    this.#advance(nowMs)
  }

  // Disk.

  /** More of the log is in the file or on the disk. */
  onFlushed(nowMs: number): void {
    this.#advance(nowMs)
  }

  /** The log was truncated as requested. */
  onTruncated(nowMs: number): void {
    this.#node.busy = undefined
    this.#advance(nowMs)
  }

  /**
   * Appends at the end of the log are lost because the disk is full. No other node has them, because only records in
   * the file are served.
   */
  onAppendsLost(nowMs: number): void {
    if (this.#node.role.kind === "leader") {
      // A node with room should lead. The only voter has no successor, and continues when there is room.
      if (!this.#node.voters.isOnly(this.#node.self)) this.#leading.resign(nowMs)
    } else this.#node.fetch.failed("refused by the node", nowMs)
    this.#advance(nowMs)
  }

  /** The log has failed: this node leaves the quorum. */
  halt(): void {
    this.#node.leave()
    this.#node.halted = true
    this.#node.effects.now.leaderChanged = true
    this.#node.role = { kind: "unattached", deadlineMs: Number.POSITIVE_INFINITY }
  }

  // Leadership.

  /** Hands over the leadership, at a clean stop or if a majority does not respond. Does nothing on other nodes. */
  resign(nowMs: number): void {
    if (this.#node.role.kind === "leader") this.#leading.resign(nowMs)
    this.#advance(nowMs)
  }

  /**
   * Number of reachable voters that do not know yet that this leader stops. Undefined: it has not resigned, or this
   * phase is over.
   */
  get uninformedVoters(): number | undefined {
    return this.#leading.uninformedVoters
  }
}
