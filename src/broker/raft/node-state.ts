/**
 * The state of one node of the quorum: epoch, vote, role, voters and high watermark.
 *
 * Also changes the role to follower or unattached. `elections.ts` and `leading.ts` make the other role changes, and
 * `following.ts` uses the state too. Invariants: the epoch and the high watermark never decrease. Everything that
 * depends on an epoch or a vote waits until that epoch or vote is on the disk (R6). Source: KIP-595.
 */
import { invariant } from "../../core/base/assert.js"
import type { BrokerId, Offset } from "../../core/base/ids.js"
import type { ErrorCode } from "../../core/protocol/errors.js"
import { DiskPace } from "./disk-pace.js"
import { EffectsDraft } from "./effects.js"
import { type ElectionState, noElection, sameVote } from "./election-state.js"
import { FetchPace } from "./fetch-pace.js"
import type { LogView } from "./log-view.js"
import { type Outgoing, type QuorumAnswer, VoterRequests } from "./requests.js"
import type { Asked } from "./request-checks.js"
import type { Role } from "./role.js"
import { secondLeader } from "./troubles.js"
import type { ReplicaKey, VoterSet } from "./voter-set.js"

export interface RaftTiming {
  readonly electionTimeoutMs: number
  readonly fetchTimeoutMs: number
  readonly electionBackoffMaxMs: number
  readonly retryBackoffMs: number
}

export interface CoreOptions {
  readonly self: ReplicaKey
  readonly voters: VoterSet
  /** The content of `quorum-state` at the start. */
  readonly election: ElectionState
  readonly log: LogView
  /** All records below it were committed, as far as the last process knew. Default: unknown. */
  readonly committedOffset?: Offset
  readonly timing: RaftTiming
  /** Uniform integer in [0, below). */
  readonly randomInt: (below: number) => number
}

/** The first pause after a lost election. It doubles with each further one. */
const electionBackoffMs = 50

export class NodeState {
  readonly self: ReplicaKey
  readonly log: LogView
  readonly timing: RaftTiming
  readonly randomInt: (below: number) => number
  readonly requests: VoterRequests
  readonly fetch: FetchPace
  readonly pace = new DiskPace()
  readonly effects = new EffectsDraft()
  voters: VoterSet
  /** False: the voters come from the settings and cannot change (kraft.version 0). */
  isDynamic = false
  #election: ElectionState
  /** The current content of `quorum-state`. */
  persisted: ElectionState
  role: Role = { kind: "unattached", deadlineMs: Number.POSITIVE_INFINITY }
  #highWatermark: Offset
  /** The high watermark that the leader reported. It may be higher than the end of this log. */
  leaderHighWatermark: Offset = -1
  /**
   * All records below it are committed, as any leader or the last process knew. It is not reported before a leader
   * confirms it, but no log that ends before it may lead.
   */
  knownCommitted: Offset
  /** Since when other nodes only name leaders of epochs that are over. Undefined: they do not. */
  olderEpochSinceMs: number | undefined
  /** The log is being truncated or replaced by a snapshot, or a snapshot is being read. */
  busy: "truncating" | "snapshot" | undefined
  /** How often this node assumed that the leader is gone since it last heard from it. */
  suspicions = 0
  /** The leader that this node last heard from, and when. */
  lastHeard: { readonly id: BrokerId; readonly atMs: number } | undefined
  /** The log has failed, or the node stops: it has left the quorum. */
  halted = false
  /** Extra time to wait for other nodes while this process runs late, because they may be late too. */
  patienceMs = 0

  constructor({ self, voters, election, log, committedOffset = 0, timing, randomInt }: CoreOptions) {
    this.self = self
    this.log = log
    this.timing = timing
    this.randomInt = randomInt
    this.voters = voters
    this.requests = new VoterRequests(timing.retryBackoffMs)
    this.fetch = new FetchPace(timing.retryBackoffMs)
    this.persisted = election
    this.#election = election
    // A snapshot has committed records only.
    this.#highWatermark = Math.max(log.logStartOffset, log.latestSnapshot?.endOffset ?? 0)
    this.knownCommitted = Math.max(this.highWatermark, committedOffset)
  }

  /**
   * Checks the order of the epochs and offsets, and that the role fits the vote. The high watermark may be beyond the
   * log's end: the newest snapshot may be damaged, or a leader may have named an offset inside a batch.
   */
  check(): void {
    const { role, self, epoch } = this
    const { leaderId, votedId } = this.#election
    this.#assert(this.#highWatermark <= this.knownCommitted, "committed records must be known as committed")
    this.#assert(this.persisted.leaderEpoch <= epoch, "the stored epoch must not be ahead of the node")
    if (role.kind === "follower")
      this.#assert(leaderId !== -1 && leaderId !== self.id, "a follower must follow another node")
    if (role.kind === "candidate" || role.kind === "leader")
      this.#assert(votedId === self.id, "a candidate or leader must have voted for itself")
    if (role.kind !== "leader") return
    this.#assert(leaderId === self.id && !this.mustPersist, "a leader must have won its epoch with a stored vote")
    this.#assert(this.log.lastEpoch <= epoch, "a leader must not append after records of a later epoch")
  }

  /** An `invariant` whose message has the state. It builds the text only for a violation. */
  #assert(holds: boolean, meaning: string): void {
    if (holds) return
    const { log, role, epoch, election, persisted } = this
    const vote = `${role.kind} in epoch ${epoch}, stored ${persisted.leaderEpoch}, leader ${election.leaderId}, vote ${election.votedId}`
    const offsets = `high watermark ${this.#highWatermark}, flushed ${log.flushedOffset}, end ${log.logEndOffset} in epoch ${log.lastEpoch}`
    invariant(holds, `${meaning} (${vote}, ${offsets})`)
  }

  get highWatermark(): Offset {
    return this.#highWatermark
  }

  /** The records below `offset` are committed. They are in this node's file or in its snapshot. */
  commitTo(offset: Offset): void {
    const ownOffset = this.role.kind === "leader" ? this.log.flushedOffset : this.log.writtenOffset
    this.#assert(offset > this.#highWatermark, "the high watermark must never decrease")
    this.#assert(offset <= ownOffset, "a node must not commit records that it can still lose")
    this.#highWatermark = offset
    this.knownCommitted = Math.max(this.knownCommitted, offset)
  }

  get election(): ElectionState {
    return this.#election
  }

  set election(next: ElectionState) {
    const { leaderEpoch, votedId, leaderId } = this.#election
    this.#assert(next.leaderEpoch >= leaderEpoch, "an epoch must never decrease")
    if (next.leaderEpoch === leaderEpoch) {
      this.#assert(votedId === -1 || next.votedId === votedId, "a node votes once in an epoch")
      this.#assert(leaderId === -1 || next.leaderId === -1 || next.leaderId === leaderId, "an epoch has one leader")
    }
    this.#election = next
  }

  get epoch(): number {
    return this.election.leaderEpoch
  }

  /** -1: unknown, or the leader has resigned. */
  get leaderId(): BrokerId {
    return this.role.kind === "leader" || this.role.kind === "follower" ? this.election.leaderId : -1
  }

  get isLeader(): boolean {
    return this.role.kind === "leader" && this.role.state.epochStartOffset !== Number.POSITIVE_INFINITY
  }

  get isVoter(): boolean {
    return this.voters.has(this.self)
  }

  /** Whether an epoch or a vote is not on the disk yet. */
  get mustPersist(): boolean {
    return !sameVote(this.election, this.persisted)
  }

  /** Another node has named an epoch and its leader. */
  learn(leaderId: BrokerId, epoch: number, nowMs: number): void {
    if (epoch < this.epoch || this.halted) return
    const known = leaderId >= 0 && leaderId !== this.self.id
    if (epoch > this.epoch) {
      if (known) this.becomeFollower(epoch, leaderId, nowMs)
      else this.becomeUnattached(epoch, nowMs, 0)
      return
    }
    const { kind } = this.role
    if (known && (kind === "unattached" || kind === "prospective" || kind === "candidate")) {
      if (this.election.leaderId === -1 || this.election.leaderId === leaderId)
        this.becomeFollower(epoch, leaderId, nowMs)
      else this.effects.now.troubles.push(secondLeader(leaderId, epoch, this.election.leaderId))
    }
  }

  becomeFollower(epoch: number, leaderId: BrokerId, nowMs: number): void {
    this.#newEpoch(epoch, leaderId)
    this.olderEpochSinceMs = undefined
    this.enter({
      kind: "follower",
      deadlineMs: nowMs + this.timing.fetchTimeoutMs,
      hasFetched: false,
      standAtMs: undefined,
    })
    this.leaderHighWatermark = -1
    this.effects.now.leaderChanged = true
  }

  becomeUnattached(epoch: number, nowMs: number, lost: number): void {
    this.#newEpoch(epoch, -1)
    const pauseMs = lost > 0 ? this.electionBackoff(lost - 1) : this.randomElectionTimeout()
    this.enter({ kind: "unattached", deadlineMs: nowMs + pauseMs })
    this.effects.now.leaderChanged = true
  }

  #newEpoch(epoch: number, leaderId: BrokerId): void {
    if (epoch > this.epoch) this.suspicions = 0
    const { votedId, votedDirectoryId } = epoch > this.epoch ? noElection : this.election
    // The leader of an epoch is remembered, because no other node can win it.
    const next = {
      leaderId: epoch === this.epoch && leaderId === -1 ? this.election.leaderId : leaderId,
      leaderEpoch: epoch,
      votedId,
      votedDirectoryId,
    }
    if (next.leaderId === this.election.leaderId && epoch === this.epoch) return
    this.election = next
    this.effects.now.persist = next
  }

  /**
   * Moves the high watermark. It never decreases, and never exceeds the end of this node's file.
   *
   * On a leader: up to the records that a majority of voters has on the disk, if these include the start of its epoch
   * (Raft §5.4.2). On a follower: up to the leader's high watermark.
   */
  moveHighWatermark(): void {
    const role = this.role
    let offset = -1
    if (role.kind === "leader") {
      const majority = role.state.majorityOffset(this.voters, this.log.flushedOffset)
      if (majority > role.state.epochStartOffset) offset = majority
    } else if (role.kind === "follower" && this.busy === undefined)
      offset = Math.min(this.leaderHighWatermark, this.log.writtenOffset)
    if (offset <= this.highWatermark) return
    this.commitTo(offset)
    this.effects.now.highWatermark = offset
  }

  enter(role: Role): void {
    this.leave()
    // A snapshot that is still being read can be given up. The next leader tells what is needed.
    if (this.busy === "snapshot") this.busy = undefined
    this.role = role
    this.requests.restart()
    this.fetch.restart()
  }

  leave(): void {
    if (this.role.kind === "leader") this.effects.now.resigned = true
  }

  send(request: Outgoing): void {
    if (this.mustPersist) this.effects.now.sendAfterPersist.push(request)
    else this.effects.now.send.push(request)
  }

  answer(errorCode: ErrorCode): QuorumAnswer {
    // A leader that is probably gone is not named to others.
    const isGone = this.role.kind === "follower" && this.role.standAtMs !== undefined
    return { errorCode, leaderId: isGone ? -1 : this.leaderId, epoch: this.epoch }
  }

  get asked(): Asked {
    return {
      self: this.self,
      epoch: this.epoch,
      leaderId: this.leaderId,
      leads: this.role.kind === "leader",
      voters: this.voters,
      isDynamic: this.isDynamic,
      isHalted: this.halted,
    }
  }

  otherVoters(): BrokerId[] {
    return this.voters.ids.filter((id) => id !== this.self.id)
  }

  randomElectionTimeout(): number {
    return this.timing.electionTimeoutMs + this.randomInt(this.timing.electionTimeoutMs)
  }

  electionBackoff(lost: number): number {
    const most = Math.min(this.timing.electionBackoffMaxMs, electionBackoffMs * 2 ** Math.min(lost, 10))
    return 1 + this.randomInt(Math.max(1, Math.floor(most)))
  }
}
