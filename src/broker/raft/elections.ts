/**
 * Elections of the quorum: when this node stands for election, how votes are counted, and for whom it votes.
 *
 * A node votes once per epoch, never for a log that is behind its own, and its vote counts only when it is on the disk.
 * Source: Raft §5.2, §5.4.1; KIP-595, KIP-996 (pre-vote).
 */
import { invariant } from "../../core/base/assert.js"
import type { BrokerId } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import { LeaderState } from "./leader-state.js"
import { checkQuorumFactor } from "./leading.js"
import { isSettled, isUpToDate } from "./log-view.js"
import type { NodeState } from "./node-state.js"
import type { OutgoingVote, VoteAnswer, VoteRequest } from "./requests.js"
import type { StandingRole } from "./role.js"
import { replacedDisks } from "./troubles.js"
import { type ReplicaKey, sameReplica } from "./voter-set.js"

/**
 * Pause before checking again whether this node may stand. It may not while its log is being truncated or is not on the
 * disk yet.
 */
const standAgainMs = 10
/** After a split vote, the remaining voters have this part of the election timeout to decide it. */
const splitVotePart = 0.2

export class Elections {
  /** Voters that no longer have the disk that the voter set names. */
  readonly #replaced = new Set<BrokerId>()

  constructor(private readonly node: NodeState) {}

  /** Stands for election if this node may. Otherwise calls `later` with the time of the next attempt. */
  stand(nowMs: number, lost: number, later: (againMs: number) => void): void {
    // A candidate must really have the log that it claims (Raft §5.4.1). So no part of it may still be refused by the
    // disk or be about to be truncated.
    if (
      this.node.busy === "truncating" ||
      !isSettled(this.node.log) ||
      !(this.node.log.takesAppends || this.node.voters.isOnly(this.node.self))
    ) {
      later(nowMs + standAgainMs)
      return
    }
    if (this.node.log.logEndOffset < this.node.knownCommitted) {
      later(nowMs + this.node.randomElectionTimeout())
      return
    }
    // KIP-996: asks first whether it could win the election. If not, nothing changes on any node.
    const votes = new Map([[this.node.self.id, true]])
    this.node.enter({ kind: "prospective", votes, deadlineMs: nowMs + this.node.randomElectionTimeout(), lost })
    this.node.effects.now.leaderChanged = true
    this.tally(nowMs)
  }

  becomeCandidate(nowMs: number, lost: number): void {
    const leaderEpoch = Math.max(this.node.election.leaderEpoch, this.node.log.lastEpoch) + 1
    // The only voter has won as soon as its vote is on the disk, so one write saves both.
    const leaderId = this.node.voters.isOnly(this.node.self) ? this.node.self.id : -1
    this.node.election = {
      leaderId,
      leaderEpoch,
      votedId: this.node.self.id,
      votedDirectoryId: this.node.self.directoryId,
    }
    this.node.enter({
      kind: "candidate",
      votes: new Map(),
      deadlineMs: nowMs + this.node.randomElectionTimeout(),
      lost,
    })
    this.node.effects.now.persist = this.node.election
    this.node.effects.now.leaderChanged = true
  }

  askForVotes(role: StandingRole, nowMs: number): void {
    if (this.isRejected(role.votes)) return
    for (const to of this.undecided(role.votes)) {
      if (!this.node.requests.mayAsk(to, nowMs)) continue
      this.node.requests.asked(to)
      this.node.send({
        kind: "vote",
        to,
        epoch: this.node.epoch,
        round: this.node.requests.round,
        candidate: this.node.self,
        preVote: role.kind === "prospective",
        lastEpoch: this.node.log.lastEpoch,
        lastOffset: this.node.log.logEndOffset,
      })
    }
  }

  tally(nowMs: number): void {
    const role = this.node.role
    if (role.kind !== "prospective" && role.kind !== "candidate") return
    const granted = this.node.voters.ids.filter((id) => role.votes.get(id) === true).length
    if (granted >= this.node.voters.majority) {
      if (role.kind === "prospective") this.becomeCandidate(nowMs, role.lost)
      else this.#becomeLeader(nowMs)
    } else if (this.isRejected(role.votes)) {
      if (role.kind === "prospective") this.giveUpStanding(nowMs, role.lost)
      else role.deadlineMs = nowMs + this.node.electionBackoff(role.lost)
    }
  }

  /** The pause after a lost election is as long as its deadline. The votes of others are waited for. */
  isOver(role: StandingRole, nowMs: number): boolean {
    return nowMs >= role.deadlineMs + (this.isRejected(role.votes) ? 0 : this.node.patienceMs)
  }

  /**
   * A voter whose connection is refused counts as a "no" only after another voter has answered "no", because it may be
   * about to start.
   */
  isRejected(votes: ReadonlyMap<BrokerId, boolean>): boolean {
    const rejected = this.node.voters.ids.filter((id) => votes.get(id) === false).length
    if (rejected === 0) return false
    const gone = this.undecided(votes).filter((id) => this.node.requests.isGone(id)).length
    return rejected + gone > this.node.voters.size - this.node.voters.majority
  }

  /** No majority would vote for this node now, so it returns to its previous state. */
  giveUpStanding(nowMs: number, lost: number): void {
    const { leaderId, leaderEpoch } = this.node.election
    if (leaderId !== -1 && leaderId !== this.node.self.id) this.node.becomeFollower(leaderEpoch, leaderId, nowMs)
    else this.node.becomeUnattached(leaderEpoch, nowMs, lost + 1)
  }

  #becomeLeader(nowMs: number): void {
    const role = this.node.role
    invariant(
      role.kind === "candidate" && !this.node.mustPersist,
      "only a candidate whose vote is on the disk becomes leader",
    )
    const granting = [...role.votes].filter(([, granted]) => granted).map(([id]) => id)
    invariant(this.node.election.votedId === this.node.self.id, "a leader must have voted for itself")
    invariant(granting.length >= this.node.voters.majority, "a leader needs the votes of a majority")
    invariant(this.node.log.lastEpoch < this.node.epoch, "a new leader must have a new epoch")
    this.node.pace.begin()
    this.node.enter({
      kind: "leader",
      state: new LeaderState(
        this.node.self,
        granting.sort((a, b) => a - b),
        this.node.timing.fetchTimeoutMs * checkQuorumFactor,
        nowMs,
      ),
    })
    if (this.node.election.leaderId !== this.node.self.id) {
      this.node.election = { ...this.node.election, leaderId: this.node.self.id }
      this.node.effects.now.persist = this.node.election
    }
    this.node.effects.now.leaderChanged = true
    this.node.effects.now.appendLeaderChange = { epoch: this.node.epoch, grantingVoters: granting }
  }

  /** Whether a candidate gets this node's vote, or would get it. */
  onVote(request: VoteRequest, voterKey: ReplicaKey | undefined, nowMs: number): boolean {
    if (request.epoch > this.node.epoch) this.node.becomeUnattached(request.epoch, nowMs, 0)
    const granted = this.#grants(request, voterKey)
    if (request.preVote && !granted) this.#hasGivenUpLeader(request.candidate.id)
    if (!request.preVote) this.#metRival(request, nowMs)
    if (granted && !request.preVote) {
      const { id, directoryId } = request.candidate
      const isNew = this.node.election.votedId === -1
      this.node.election = { leaderId: -1, leaderEpoch: this.node.epoch, votedId: id, votedDirectoryId: directoryId }
      // A node that has just voted waits until this election ends.
      if (this.node.role.kind !== "unattached" || isNew)
        this.node.enter({ kind: "unattached", deadlineMs: nowMs + this.node.randomElectionTimeout() })
      if (isNew) this.node.effects.now.persist = this.node.election
    }
    return granted
  }

  /**
   * A voter with an older log asks for votes. If it refused this node because it still heard from the leader, it would
   * not refuse now.
   */
  #hasGivenUpLeader(id: BrokerId): void {
    const role = this.node.role
    if (role.kind !== "prospective" || role.votes.get(id) !== false) return
    role.votes.delete(id)
    this.node.requests.askAgain(id)
  }

  /**
   * Lets one of two candidates stand again early: the voter that could decide is usually the slow or silent former
   * leader. Further elections take their whole time, because all disks may be slow.
   */
  #metRival(rival: VoteRequest, nowMs: number): void {
    const { role, log, self, timing } = this.node
    if (role.kind !== "candidate" || role.lost > 0 || (isUpToDate(log, rival) && rival.candidate.id < self.id)) return
    role.deadlineMs = Math.min(role.deadlineMs, nowMs + splitVotePart * timing.electionTimeoutMs)
  }

  #grants(request: VoteRequest, voterKey: ReplicaKey | undefined): boolean {
    // This node does not know the voters. If the candidate's log names this node's disk as a voter, it may vote,
    // otherwise not.
    if (this.node.voters.size === 0 && voterKey?.directoryId !== this.node.self.directoryId) return false
    // A log that is being truncated or replaced cannot be compared.
    if (
      this.node.busy === "truncating" ||
      !isUpToDate(this.node.log, request) ||
      request.lastOffset < this.node.knownCommitted
    )
      return false
    const role = this.node.role
    if (request.preVote) {
      if (role.kind === "leader") return false
      // KIP-996: a node that hears from its leader does not support another candidate.
      return role.kind !== "follower" || !role.hasFetched || role.standAtMs !== undefined
    }
    if (role.kind === "leader" || role.kind === "follower" || role.kind === "candidate" || role.kind === "resigned")
      return false
    const { leaderId, votedId, votedDirectoryId } = this.node.election
    // One vote per epoch (Raft §5.2), and none if a node has won it.
    if (votedId !== -1) return sameReplica({ id: votedId, directoryId: votedDirectoryId }, request.candidate)
    return leaderId === -1
  }

  onVoteAnswer(request: OutgoingVote, answer: VoteAnswer, nowMs: number): void {
    this.node.requests.answered(request)
    const role = this.node.role
    const isCurrent = request.round === this.node.requests.round
    // A voter that still names the leader which this node considers gone adds no information: only the votes count.
    if (answer.epoch !== this.node.epoch || answer.leaderId !== this.node.election.leaderId)
      this.node.learn(answer.leaderId, answer.epoch, nowMs)
    this.#noteDisk(request.to, answer.errorCode !== Errors.INVALID_VOTER_KEY)
    if (isCurrent && role === this.node.role && (role.kind === "prospective" || role.kind === "candidate")) {
      if (answer.errorCode === Errors.NONE && answer.epoch <= this.node.epoch) {
        role.votes.set(request.to, answer.granted)
        this.tally(nowMs)
      } else this.node.requests.failed(request, "refused by the node", nowMs)
    }
  }

  /**
   * Stores whether a voter still has its disk. If too few have it, no leader can be elected, and waiting does not help.
   */
  #noteDisk(id: BrokerId, hasDisk: boolean): void {
    if (hasDisk) this.#replaced.delete(id)
    else this.#replaced.add(id)
    if (!hasDisk && this.node.voters.size - this.#replaced.size < this.node.voters.majority)
      this.node.effects.now.troubles.push(replacedDisks(this.node.voters, this.#replaced))
  }

  undecided(votes: ReadonlyMap<BrokerId, boolean>): BrokerId[] {
    return this.node.otherVoters().filter((id) => !votes.has(id))
  }
}
