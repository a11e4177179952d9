/**
 * A member of a classic group: decides which requests to send and which partitions to take or give up.
 *
 * The member joins, receives its partitions, and joins again when the group rebalances. The leader of the group also
 * computes the assignment. This class does no I/O; see `membership.ts`. Invariant: with an eager assignor, a member has
 * no partitions when it joins. With a cooperative one, it gives up only the partitions that it did not get again, and
 * then joins once more so that another member can have them.
 * Source: KIP-62, KIP-345 (static members), KIP-394 (member id required), KIP-429 (cooperative), KIP-559, KIP-800,
 * KIP-814; Kafka's AbstractCoordinator, ConsumerCoordinator.
 */
import { type Assignment, emptyAssignment } from "../../../core/assignment/assignor.js"
import { Errors, errorByCode } from "../../../core/protocol/errors.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import { heartbeat } from "../../../core/protocol/messages/heartbeat.js"
import { joinGroup } from "../../../core/protocol/messages/join-group.js"
import { leaveGroup } from "../../../core/protocol/messages/leave-group.js"
import { syncGroup } from "../../../core/protocol/messages/sync-group.js"
import { type ClientError, GroupError } from "../../errors.js"
import type { TopicPartition } from "../record-reader.js"
import { assignmentOf, partitionsOf, readAssignment, subscribedTopics } from "./classic-payloads.js"
import type { GroupAssignor, MemberAssignment } from "./group-assignor.js"
import {
  heartbeatDueMs,
  heartbeatTimeoutMs,
  type Identity,
  type Joined,
  type Led,
  type Membership,
  type MembershipOptions,
  type Outgoing,
  outgoing,
  type PartitionCounts,
  partitionKey,
  type Work,
} from "./membership.js"

export interface ClassicMembershipOptions extends MembershipOptions {
  /** In order of preference, at least one. */
  readonly assignors: readonly GroupAssignor[]
  /** For a group whose members are not consumers. `topics` are then only those that its leader watches. */
  readonly otherProtocol?: {
    readonly type: string
    /** Undefined: the bytes are not a valid assignment. */
    readAssignment(bytes: Buffer): Assignment | undefined
    /** Another member has joined with the same `instanceId`. Returns whether this one replaces it again. */
    rejoinsIfFenced(): boolean
  }
}

/**
 * `outside`: joins when it has given up its partitions, if it must. `leading`: has joined as the leader and computes
 * the assignment. `syncing`: has joined and requests its partitions. `inside`: has its partitions or is
 * taking them. `resting`: has left the group because the program does not poll.
 */
type State = "outside" | "leading" | "syncing" | "inside" | "resting"

type JoinAnswer = ResponseOf<typeof joinGroup>

const noGeneration = -1

export class ClassicMembership implements Membership {
  failure: ClientError | undefined
  joined: Joined | undefined
  readonly fetchesWithEpoch = false
  #state: State = "outside"
  #memberId = ""
  #generationId = noGeneration
  #protocolName = ""
  #reason = "joins for the first time"
  /** The group has removed this member. Its partitions may belong to others. */
  #isLost = false
  #wantsRejoin = false
  #isLeaving = false
  #owned = new Map<string, TopicPartition>()
  #target: ReadonlyMap<string, TopicPartition> | undefined
  #working: Work | undefined
  #retryAtMs = Number.NEGATIVE_INFINITY
  #heardMs = Number.NEGATIVE_INFINITY
  #last: Assignment = emptyAssignment
  #lastGenerationId = noGeneration
  /** The work of the state `leading`. */
  #lead: Work | undefined
  /** What the leader sends in SyncGroup. */
  #assignments: readonly MemberAssignment[] = []
  /** Becomes `joined` when the partitions are taken. */
  #synced: Joined | undefined
  /** When the member has received its assignment. Another rebalance often follows; see `heartbeatDueMs`. */
  #handOverSinceMs = Number.NEGATIVE_INFINITY
  #leaderId = ""
  #joiningSinceMs: number | undefined
  #assigned: PartitionCounts | undefined
  readonly #isCooperative: boolean

  constructor(private readonly options: ClassicMembershipOptions) {
    // All assignors must be cooperative, because the group may choose any of them.
    this.#isCooperative = options.assignors.every(({ isCooperative }) => isCooperative)
  }

  get identity(): Identity {
    return { memberId: this.#memberId, epoch: this.#generationId }
  }

  get #protocolType(): string {
    return this.options.otherProtocol?.type ?? "consumer"
  }

  get #isLeader(): boolean {
    return this.#leaderId !== "" && this.#leaderId === this.#memberId
  }

  get watchedTopics(): readonly string[] {
    return this.#isLeader ? [...(this.#assigned?.keys() ?? [])] : []
  }

  next(nowMs: number): Outgoing | number {
    if (this.failure !== undefined) return Number.POSITIVE_INFINITY
    if (this.#isLeaving) {
      this.#isLeaving = false
      const leaving = this.leave("the program did not poll within maxPollInterval")
      this.#forgetMember()
      if (leaving !== undefined) return leaving
    }
    if (nowMs < this.#retryAtMs) return this.#retryAtMs
    if (this.#state === "syncing") return this.#sync()
    this.#settle()
    // With an eager assignor, the partitions must be given up first.
    if (this.#state === "outside" && this.#working === undefined && this.#workToDo() === undefined) {
      this.#joiningSinceMs ??= nowMs
      return this.#join()
    }
    if (this.#generationId === noGeneration || this.#state === "resting") return Number.POSITIVE_INFINITY
    const dueMs = heartbeatDueMs(this.#heardMs, this.options.heartbeatIntervalMs, this.#handOverSinceMs)
    return nowMs < dueMs ? dueMs : this.#heartbeat(nowMs)
  }

  /**
   * Completes the join when its partitions are taken, and then begins the next one if it is wanted.
   *
   * The join is reported before the next one begins, because NestJS builds its next subscription from that event.
   */
  #settle(): void {
    if (this.#state !== "inside" || this.#working !== undefined || this.#workToDo() !== undefined) return
    if (this.failure === undefined) this.joined = this.#synced
    if (!this.#wantsRejoin) return
    this.#state = "outside"
    this.#wantsRejoin = false
  }

  unanswered(nowMs: number): void {
    this.#retry(nowMs)
    this.#heardMs = Number.NEGATIVE_INFINITY
    // It is not known whether the coordinator has the leader's assignment. Joining again clears this up.
    if (this.#state === "syncing") this.#rejoin("the response to SyncGroup was lost")
  }

  #retry(nowMs: number): void {
    this.#retryAtMs = nowMs + this.options.retryBackoffMs
  }

  // Joining

  /**
   * How long a JoinGroup or SyncGroup request waits for the other members before it is sent again. For a coordinator
   * that already has the request, this changes nothing. A coordinator that has lost its power does not have it any
   * more, and the connection looks alive as long as nothing is sent on it.
   */
  get #parkedMs(): number {
    return this.options.sessionTimeoutMs
  }

  #join(): Outgoing {
    const { groupId, sessionTimeoutMs, rebalanceTimeoutMs, instanceId, topics, rackId, assignors } = this.options
    const owned = this.#isCooperative ? assignmentOf(this.#owned.values()) : emptyAssignment
    const subscription = {
      topics,
      rackId: rackId === "" ? null : rackId,
      owned,
      last: this.#last,
      generationId: this.#lastGenerationId,
    }
    return outgoing(
      joinGroup,
      {
        groupId,
        sessionTimeoutMs,
        rebalanceTimeoutMs,
        memberId: this.#memberId,
        groupInstanceId: instanceId,
        protocolType: this.#protocolType,
        protocols: assignors.map((assignor) => ({
          name: assignor.name,
          metadata: assignor.subscription(subscription),
        })),
        reason: this.#reason,
      },
      this.#parkedMs,
      (answer, nowMs) => this.#joined(answer, nowMs),
    )
  }

  #joined(answer: JoinAnswer, nowMs: number): number {
    const { errorCode } = answer
    switch (errorCode) {
      case Errors.NONE:
        this.#enter(answer, nowMs)
        break
      case Errors.MEMBER_ID_REQUIRED:
        this.#memberId = answer.memberId
        break
      case Errors.UNKNOWN_MEMBER_ID:
        this.#lose("the group no longer knows the member")
        this.#memberId = ""
        break
      case Errors.ILLEGAL_GENERATION:
        this.#lose("the group is in another generation")
        break
      case Errors.REBALANCE_IN_PROGRESS:
        this.#retry(nowMs)
        break
      default:
        this.#failed(errorCode, "joining", nowMs)
    }
    return errorCode
  }

  #enter(answer: JoinAnswer, nowMs: number): void {
    const { memberId, generationId, protocolName, leader, members, skipAssignment } = answer
    const assignor = this.options.assignors.find(({ name }) => name === protocolName)
    if (assignor === undefined) {
      this.#end(
        Errors.INCONSISTENT_GROUP_PROTOCOL,
        `the group has chosen the assignor "${protocolName}", which this consumer did not offer`,
      )
      return
    }
    this.#memberId = memberId
    this.#generationId = generationId
    this.#protocolName = assignor.name
    this.#heardMs = nowMs
    this.#wantsRejoin = false
    this.#target = undefined
    this.#assigned = undefined
    this.#leaderId = leader
    this.#assignments = []
    this.#state = "syncing"
    if (!this.#isLeader) return
    // The memory of the response is reused, so the metadata is copied.
    const kept = members.map((member) => ({ ...member, metadata: Buffer.from(member.metadata) }))
    const { topics, sessionTimeoutMs, rebalanceTimeoutMs, otherProtocol } = this.options
    const subscribed = otherProtocol === undefined ? kept.flatMap(({ metadata }) => subscribedTopics(metadata)) : []
    this.#lead = {
      ...{ type: "lead", assignor, members: kept, isSkipped: skipAssignment },
      topics: [...new Set([...topics, ...subscribed])],
      // After this time the other members or the coordinator stop waiting for the assignment.
      withinMs: Math.min(sessionTimeoutMs, rebalanceTimeoutMs),
    }
    this.#state = "leading"
  }

  // Syncing

  #sync(): Outgoing {
    const { groupId, instanceId } = this.options
    return outgoing(
      syncGroup,
      {
        groupId,
        generationId: this.#generationId,
        memberId: this.#memberId,
        groupInstanceId: instanceId,
        protocolType: this.#protocolType,
        protocolName: this.#protocolName,
        assignments: [...this.#assignments],
      },
      this.#parkedMs,
      (answer, nowMs) => this.#onSynced(answer, nowMs),
    )
  }

  #onSynced({ errorCode, assignment }: ResponseOf<typeof syncGroup>, nowMs: number): number {
    this.#heardMs = nowMs
    // The refusal of a commit has ended this generation meanwhile, and the member joins again.
    if (this.#generationId === noGeneration) return errorCode
    switch (errorCode) {
      case Errors.NONE: {
        const given = (this.options.otherProtocol?.readAssignment ?? readAssignment)(assignment)
        if (given === undefined) {
          this.#end(Errors.INCONSISTENT_GROUP_PROTOCOL, "the assignment of the group's leader cannot be read")
          break
        }
        this.#take(given, nowMs)
        break
      }
      case Errors.REBALANCE_IN_PROGRESS:
        this.#rejoin("the group began another rebalance")
        break
      case Errors.UNKNOWN_MEMBER_ID:
      case Errors.ILLEGAL_GENERATION:
        this.#lose(`SyncGroup was refused: ${errorByCode(errorCode)!.name}`)
        if (errorCode === Errors.UNKNOWN_MEMBER_ID) this.#memberId = ""
        break
      default:
        this.#failed(errorCode, "the assignment", nowMs)
        if (this.failure === undefined) this.#rejoin(`SyncGroup was refused: ${errorByCode(errorCode)?.name}`)
    }
    return errorCode
  }

  #take(given: Assignment, nowMs: number): void {
    // A leader that uses kafkajs assigns its own topics to all members, whatever they subscribe to.
    const topics = new Set(this.options.otherProtocol === undefined ? this.options.topics : given.keys())
    const ignoredTopics = [...given.keys()].filter((topic) => !topics.has(topic))
    const own = new Map([...given].filter(([topic]) => topics.has(topic)))
    this.#state = "inside"
    this.#assignments = []
    this.#synced = {
      ...{ generationId: this.#generationId, leaderId: this.#leaderId, assignor: this.#protocolName },
      durationMs: nowMs - (this.#joiningSinceMs ?? nowMs),
      ...(ignoredTopics.length > 0 && { ignoredTopics }),
    }
    this.#joiningSinceMs = undefined
    this.#handOverSinceMs = nowMs
    this.#last = own
    this.#lastGenerationId = this.#generationId
    this.#target = new Map(partitionsOf(own).map((each) => [partitionKey(each.topic, each.partition), each]))
  }

  // Heartbeats

  #heartbeat(nowMs: number): Outgoing {
    const { groupId, instanceId } = this.options
    this.#heardMs = nowMs
    const generationId = this.#generationId
    return outgoing(
      heartbeat,
      { groupId, generationId, memberId: this.#memberId, groupInstanceId: instanceId },
      heartbeatTimeoutMs(this.options),
      ({ errorCode }, answeredMs) => {
        if (errorCode !== Errors.NONE && generationId === this.#generationId) this.#onRefusal(errorCode, answeredMs)
        return errorCode
      },
    )
  }

  refused(errorCode: number, epoch: number): void {
    if (epoch === this.#generationId && epoch !== noGeneration && this.failure === undefined)
      this.#onRefusal(errorCode, Number.NEGATIVE_INFINITY)
  }

  #onRefusal(errorCode: number, nowMs: number): void {
    switch (errorCode) {
      case Errors.REBALANCE_IN_PROGRESS:
        if (this.#state === "inside") this.#rejoin("the group rebalances")
        break
      case Errors.UNKNOWN_MEMBER_ID:
      // The response to a commit if the coordinator has lost the whole group together with its log.
      case Errors.GROUP_ID_NOT_FOUND:
        this.#lose("the group no longer knows the member")
        this.#memberId = ""
        break
      case Errors.ILLEGAL_GENERATION:
        this.#lose("the group is in another generation")
        break
      default:
        this.#failed(errorCode, "a heartbeat", nowMs)
    }
  }

  #rejoin(reason: string): void {
    this.#reason = reason
    if (this.#state === "inside") this.#wantsRejoin = true
    else if (this.#state !== "resting") this.#state = "outside"
  }

  /** The member has lost all its partitions. */
  #lose(reason: string): void {
    this.#reason = reason
    this.#isLost = true
    this.#generationId = noGeneration
    this.#last = emptyAssignment
    this.#lastGenerationId = noGeneration
    this.#target = undefined
    this.#lead = undefined
    this.joined = undefined
    this.#leaderId = ""
    this.#wantsRejoin = false
    if (this.#state !== "resting") this.#state = "outside"
  }

  #failed(errorCode: number, what: string, nowMs: number): void {
    if (errorByCode(errorCode)?.retriable === true) this.#retry(nowMs)
    else if (errorCode === Errors.FENCED_INSTANCE_ID && this.options.otherProtocol?.rejoinsIfFenced() === true) {
      this.#lose("another member has joined with the same name")
      this.#memberId = ""
    } else this.#end(errorCode, `the coordinator refuses ${what}`)
  }

  #end(errorCode: number, what: string): void {
    this.failure = new GroupError(errorCode, `group ${this.options.groupId}: ${what}`)
    this.#isLost = true
    this.joined = undefined
    this.#generationId = noGeneration
    this.#target = undefined
  }

  // Partitions

  work(): Work | undefined {
    this.#settle()
    const work = this.#workToDo()
    this.#working = work
    return work
  }

  #workToDo(): Work | undefined {
    const owned = [...this.#owned.values()]
    if (this.#isLost) {
      if (owned.length > 0) return { type: "revoke", partitions: owned, isLost: true }
      this.#isLost = false
    }
    if (this.#state === "leading") return this.failure === undefined ? this.#lead : undefined
    if (this.#state === "outside" && !this.#isCooperative && owned.length > 0)
      return { type: "revoke", partitions: owned, isLost: false }
    if (this.#state !== "inside" || this.#target === undefined) return undefined
    const target = this.#target
    const { isReplaced } = this.options
    const given = [...target].flatMap(([key, each]) => (this.#owned.has(key) ? [] : [each]))
    const taken = [...this.#owned].flatMap(([key, each]) => (target.has(key) && !isReplaced?.(each) ? [] : [each]))
    if (taken.length > 0) return { type: "revoke", partitions: taken, isLost: false }
    return given.length > 0 ? { type: "assign", partitions: given } : undefined
  }

  done(led?: Led): void {
    const work = this.#working
    this.#working = undefined
    if (work?.type === "revoke") {
      for (const { topic, partition } of work.partitions) this.#owned.delete(partitionKey(topic, partition))
      if (!work.isLost && this.#state === "inside" && this.#isCooperative)
        this.#rejoin("partitions were given up for other members")
    }
    if (work?.type === "assign")
      for (const each of work.partitions) this.#owned.set(partitionKey(each.topic, each.partition), each)
    if (led !== undefined && this.#state === "leading") {
      this.#assigned = led.counts
      this.#assignments = led.assignments
      this.#lead = undefined
      this.#state = "syncing"
    }
  }

  seen(counts: PartitionCounts): void {
    if (!this.#isLeader || this.#state !== "inside" || this.#assigned === undefined) return
    for (const [topic, count] of this.#assigned)
      if ((counts.get(topic) ?? 0) !== count) {
        this.#assigned = undefined
        this.#rejoin(`the number of partitions of topic ${topic} has changed`)
        return
      }
  }

  // Leaving

  pollTimedOut(): void {
    if (this.failure !== undefined || this.#state === "resting") return
    const isMember = this.#generationId !== noGeneration
    const generationId = this.#generationId
    this.#lose("the program polls again")
    this.#generationId = generationId
    this.#isLeaving = isMember && this.options.instanceId === null
    this.#state = "resting"
  }

  polled(): boolean {
    if (this.#state !== "resting") return false
    this.#state = "outside"
    return true
  }

  #forgetMember(): void {
    this.#generationId = noGeneration
    this.#memberId = ""
  }

  leave(reason: string): Outgoing | undefined {
    const { groupId, instanceId, requestTimeoutMs } = this.options
    // A static member does not leave, because it may come back before its session ends.
    if (instanceId !== null || this.#memberId === "") return undefined
    return outgoing(
      leaveGroup,
      { groupId, memberId: "", members: [{ memberId: this.#memberId, groupInstanceId: null, reason }] },
      requestTimeoutMs,
      ({ errorCode }) => errorCode,
    )
  }
}
