/**
 * The state of a classic group: its members, its generation and the phase of a rebalance.
 *
 * Keeps the state transitions, the vote for a protocol, and the join and sync requests that are not answered yet. It
 * decides nothing itself. Only `replay` changes `persisted`, which holds the newest GroupMetadata record.
 *
 * All other fields are not in the log. As in Kafka, members join and leave between two generations without a record.
 * After a crash the group is in its last generation again, and members of a newer one learn from heartbeats that they
 * must rejoin. Until `isStarted` is set, the members are those of the log. Afterwards they can be newer than the log.
 */
import { invariant } from "../../../../core/base/assert.js"
import { Errors } from "../../../../core/protocol/errors.js"
import type { GroupBase } from "../contract.js"
import type { GroupRecordOf } from "../group-records.js"
import { ClassicMember, copyOf, type MemberProtocol, type MemberTerms, type ParkedJoin } from "./classic-member.js"
import { type JoinAnswer, joinResponse } from "./responses.js"
import { consumerProtocolType, subscribedTopics } from "./subscriptions.js"

export type ClassicGroupState = "Empty" | "PreparingRebalance" | "CompletingRebalance" | "Stable" | "Dead"

const previousStates: Readonly<Record<ClassicGroupState, readonly ClassicGroupState[]>> = {
  Empty: ["PreparingRebalance"],
  PreparingRebalance: ["Stable", "CompletingRebalance", "Empty"],
  CompletingRebalance: ["PreparingRebalance"],
  Stable: ["CompletingRebalance"],
  Dead: ["Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"],
}

type GroupMetadata = NonNullable<GroupRecordOf<"GroupMetadata">["value"]>

/** A generation as it is stored in the log. */
export interface PersistedGeneration {
  readonly generationId: number
  readonly assignments: ReadonlyMap<string, Buffer>
}

/** A client that was given a member id and has not joined with it yet. */
export interface PendingJoin {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
  readonly sessionKey: string
  readonly sinceMs: number
  readonly timeoutMs: number
}

/** Unused member ids per group. Above this limit the oldest id is dropped, and its client has to ask for a new one. */
export const pendingJoinsMax = 100_000

export const noBytes = Buffer.alloc(0)

export class ClassicGroup implements GroupBase {
  readonly kind = "classic"

  // In the log.
  persisted: PersistedGeneration | undefined

  // Not in the log, or newer than the log.
  generationId = 0
  protocolType: string | undefined
  protocolName: string | null = null
  leaderId: string | undefined
  /** Wall clock time of the last state change. Undefined: the version that wrote the record did not store it. */
  stateTimestampMs: number | undefined
  readonly members = new Map<string, ClassicMember>()
  /** Member ids by instance id. */
  readonly staticMembers = new Map<string, string>()
  readonly pendingJoins = new Map<string, PendingJoin>()
  readonly pendingSyncs = new Set<string>()
  /** Whether a member has joined since the first rebalance of an empty group began to wait: then it waits once more. */
  newMemberAdded = false
  /** The leader's assignment for this generation is being written to the log. */
  isAssignmentBeingWritten = false
  rebalanceStartedMs = 0
  joinDeadlineMs = 0
  syncDeadlineMs = 0
  /**
   * The member that was last reported as fenced in the timeline. A client that keeps retrying is reported only once.
   */
  lastFencedMemberId: string | undefined
  isStarted = false
  #state: ClassicGroupState = "Empty"
  #previousState: ClassicGroupState = "Dead"
  #parkedJoins = 0
  #offeredBytes = 0
  /** The number of members that support each protocol. */
  readonly #supporters = new Map<string, number>()
  #subscribedTopics: { readonly topics: ReadonlySet<string> | undefined } | undefined

  constructor(readonly groupId: string) {}

  get state(): ClassicGroupState {
    return this.#state
  }

  get previousState(): ClassicGroupState {
    return this.#previousState
  }

  transitionTo(state: ClassicGroupState, wallMs: number): void {
    invariant(
      previousStates[state].includes(this.#state),
      `a classic group cannot change from ${this.#state} to ${state}`,
    )
    this.#previousState = this.#state
    this.#state = state
    this.stateTimestampMs = wallMs
  }

  replay(value: GroupMetadata): void {
    this.persisted = {
      generationId: value.generation,
      assignments: new Map(value.members.map(({ memberId, assignment }) => [memberId, copyOf(assignment)])),
    }
    if (!this.isStarted) this.#restore(value)
  }

  #restore(value: GroupMetadata): void {
    this.#clearMembers()
    this.generationId = value.generation
    this.protocolType = value.protocolType === "" ? undefined : value.protocolType
    this.protocolName = value.protocol
    this.leaderId = value.leader ?? undefined
    this.stateTimestampMs = value.currentStateTimestamp === -1 ? undefined : value.currentStateTimestamp
    for (const { memberId, groupInstanceId, clientId, clientHost, ...stored } of value.members)
      this.add(
        new ClassicMember(
          { memberId, groupInstanceId, clientId, clientHost },
          {
            sessionTimeoutMs: stored.sessionTimeout,
            rebalanceTimeoutMs: stored.rebalanceTimeout === -1 ? stored.sessionTimeout : stored.rebalanceTimeout,
            // The log contains only the metadata of the selected protocol.
            protocols: [{ name: value.protocol ?? "", metadata: copyOf(stored.subscription) }],
          },
        ),
      )
    this.#previousState = "Dead"
    this.#state = value.members.length === 0 ? "Empty" : "Stable"
  }

  #clearMembers(): void {
    this.members.clear()
    this.staticMembers.clear()
    this.#supporters.clear()
    this.#offeredBytes = 0
    this.#subscribedTopics = undefined
  }

  /** Empty if the member was not in the generation that the log holds. */
  assignmentOf(memberId: string): Buffer {
    return this.persisted?.assignments.get(memberId) ?? noBytes
  }

  /** The caller must check `supports` first. */
  add(member: ClassicMember): void {
    invariant(!this.members.has(member.memberId), "two members have the same member id")
    if (member.groupInstanceId !== null) this.staticMembers.set(member.groupInstanceId, member.memberId)
    this.leaderId ??= member.memberId
    this.members.set(member.memberId, member)
    this.#count(member, 1)
    this.pendingJoins.delete(member.memberId)
  }

  /** The member's waiting join and sync requests must have been answered. */
  remove(member: ClassicMember): void {
    invariant(
      member.parkedJoin === undefined && member.parkedSync === undefined,
      "a member was removed while its request was waiting: the request would never be answered",
    )
    this.members.delete(member.memberId)
    this.#count(member, -1)
    if (member.groupInstanceId !== null) this.staticMembers.delete(member.groupInstanceId)
    this.pendingSyncs.delete(member.memberId)
    if (this.leaderId === member.memberId) this.leaderId = this.members.keys().next().value
  }

  /** Gives the place of a static member to a new member id of the same instance. */
  replace(old: ClassicMember, member: ClassicMember): void {
    const wasLeader = this.leaderId === old.memberId
    const hadToSync = this.pendingSyncs.has(old.memberId)
    this.remove(old)
    this.add(member)
    if (wasLeader) this.leaderId = member.memberId
    if (hadToSync) this.pendingSyncs.add(member.memberId)
  }

  update(member: ClassicMember, terms: MemberTerms): void {
    this.#count(member, -1)
    member.protocols = terms.protocols
    this.#count(member, 1)
    member.sessionTimeoutMs = terms.sessionTimeoutMs
    member.rebalanceTimeoutMs = terms.rebalanceTimeoutMs
  }

  #count({ protocols }: ClassicMember, change: 1 | -1): void {
    this.#subscribedTopics = undefined
    for (const { name, metadata } of protocols) {
      this.#offeredBytes += change * metadata.length
      const count = (this.#supporters.get(name) ?? 0) + change
      if (count === 0) this.#supporters.delete(name)
      else this.#supporters.set(name, count)
    }
  }

  /** Total size of the metadata that all members sent for all their protocols. */
  get offeredBytes(): number {
    return this.#offeredBytes
  }

  isLeader(memberId: string): boolean {
    return this.leaderId === memberId
  }

  /** Adds an unused member id. Returns the oldest one if it was dropped because of the limit. */
  addPendingJoin(pending: PendingJoin): PendingJoin | undefined {
    this.pendingJoins.set(pending.memberId, pending)
    if (this.pendingJoins.size <= pendingJoinsMax) return undefined
    const oldest: PendingJoin = this.pendingJoins.values().next().value!
    this.pendingJoins.delete(oldest.memberId)
    return oldest
  }

  /**
   * Keeps the member's join request until the generation begins. An older waiting join was sent on a connection that
   * the client has given up.
   */
  parkJoin(member: ClassicMember, join: ParkedJoin): void {
    this.answerJoin(member, { errorCode: Errors.REBALANCE_IN_PROGRESS, memberId: member.memberId })
    member.parkedJoin = join
    this.#parkedJoins++
  }

  answerJoin(member: ClassicMember, answer: JoinAnswer): void {
    const { parkedJoin } = member
    if (parkedJoin === undefined) return
    member.parkedJoin = undefined
    this.#parkedJoins--
    parkedJoin.respond(joinResponse(parkedJoin.version, answer))
  }

  get parkedJoins(): number {
    return this.#parkedJoins
  }

  get haveAllJoined(): boolean {
    return this.members.size === this.#parkedJoins && this.pendingJoins.size === 0
  }

  /** Whether a member with these protocols can join the group: all other members must support one of them. */
  supports(protocolType: string, protocols: readonly MemberProtocol[]): boolean {
    if (this.#state === "Empty") return protocolType !== "" && protocols.length > 0
    return (
      this.protocolType === protocolType &&
      protocols.some(({ name }) => (this.#supporters.get(name) ?? 0) === this.members.size)
    )
  }

  /**
   * Each member votes for the protocol it prefers among those that all members support. In a tie, the protocol that was
   * voted for first wins.
   */
  selectProtocol(): string {
    const candidates = new Set<string>()
    for (const [name, count] of this.#supporters) if (count === this.members.size) candidates.add(name)
    const votes = new Map<string, number>()
    for (const member of this.members.values()) {
      const name = member.vote(candidates)
      invariant(
        name !== undefined,
        "members of a group have no protocol in common, although this was checked when each of them joined",
      )
      votes.set(name, (votes.get(name) ?? 0) + 1)
    }
    let selected: string | undefined
    for (const [name, count] of votes) if (selected === undefined || count > votes.get(selected)!) selected = name
    invariant(selected !== undefined, "an empty group has no protocol to select")
    return selected
  }

  /**
   * Makes sure that the leader has joined: if it has not, a member that has joined becomes the leader. False: no member
   * has joined.
   */
  electJoinedLeader(): boolean {
    if (this.leaderId === undefined) return false
    if (this.members.get(this.leaderId)?.parkedJoin !== undefined) return true
    for (const member of this.members.values()) {
      if (member.parkedJoin === undefined) continue
      this.leaderId = member.memberId
      return true
    }
    return false
  }

  /** Ends the join phase and begins the next generation. */
  beginGeneration(wallMs: number): void {
    // After the largest int32 the count starts again at 1.
    this.generationId = this.generationId === 2 ** 31 - 1 ? 1 : this.generationId + 1
    this.pendingSyncs.clear()
    this.isAssignmentBeingWritten = false
    this.#subscribedTopics = undefined
    const isEmpty = this.members.size === 0
    this.protocolName = isEmpty ? null : this.selectProtocol()
    this.transitionTo(isEmpty ? "Empty" : "CompletingRebalance", wallMs)
  }

  /** The longest rebalance timeout of all members. */
  get rebalanceTimeoutMs(): number {
    let longest = 0
    for (const { rebalanceTimeoutMs } of this.members.values()) longest = Math.max(longest, rebalanceTimeoutMs)
    return longest
  }

  get isConsumerProtocolType(): boolean {
    return this.protocolType === consumerProtocolType
  }

  /** Undefined: the members are not consumers, or a subscription cannot be read. */
  get subscribedTopics(): ReadonlySet<string> | undefined {
    this.#subscribedTopics ??= { topics: this.#readSubscribedTopics() }
    return this.#subscribedTopics.topics
  }

  #readSubscribedTopics(): ReadonlySet<string> | undefined {
    if (!this.isConsumerProtocolType) return undefined
    const metadata: Buffer[] = []
    for (const member of this.members.values()) {
      const bytes = member.metadata(this.protocolName)
      if (bytes === undefined) return undefined
      metadata.push(bytes)
    }
    return subscribedTopics(metadata)
  }
}
