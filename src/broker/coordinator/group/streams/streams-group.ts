/**
 * The state of a streams group: the content of its records, with indexes over it. Only `replay` changes it.
 *
 * A task belongs to the member that it was last assigned to, until that member has given it up.
 */
import { type Assignment, emptyAssignment } from "../../../../core/assignment/assignor.js"
import { isReconciledTo, type MemberPosition, memberStates } from "../consumer/consumer-member.js"
import { assignmentFrom, nothingOwned, ownsSame } from "../consumer/owned-partitions.js"
import type { GroupBase } from "../contract.js"
import { type GroupMetadata, type MemberMetadata, positionFrom, type StreamsRecord } from "./records.js"
import { keyed, roleOf, roles, subtopologyOf, taskKey } from "./tasks.js"
import { Topology } from "./topology.js"

export interface StreamsMember extends MemberPosition {
  readonly memberId: string
  readonly metadata: MemberMetadata
}

const noPosition: MemberPosition = {
  memberEpoch: 0,
  previousMemberEpoch: -1,
  state: memberStates.stable,
  assigned: nothingOwned,
  pendingRevocation: nothingOwned,
}

export const newMember = (memberId: string): StreamsMember => ({
  ...noPosition,
  memberId,
  metadata: {
    instanceId: null,
    rackId: null,
    clientId: "",
    clientHost: "",
    rebalanceTimeoutMs: -1,
    topologyEpoch: -1,
    processId: "",
    userEndpoint: null,
    clientTags: [],
  },
})

/** As in Kafka, a group without records has this group epoch and this assignment epoch. */
const firstEpoch = 1

export class StreamsGroup implements GroupBase {
  readonly kind = "streams"
  /** Wall time of the last record with the group epoch. Each removal of a member writes one. */
  epochWrittenMs = 0
  #metadata: GroupMetadata = {
    epoch: firstEpoch,
    metadataHash: 0,
    validatedTopologyEpoch: -1,
    lastAssignmentConfigs: null,
    storedDescriptionTopologyEpoch: -1,
    failedDescriptionTopologyEpoch: -1,
  }
  #topology: Topology | undefined
  #assignmentEpoch = firstEpoch
  #assignmentTimestampMs = 0
  #reconciledMembers = 0
  #endpointsEpoch = 0
  readonly #members = new Map<string, StreamsMember>()
  /** Member ids by instance id. */
  readonly #staticIds = new Map<string, string>()
  readonly #targets = new Map<string, Assignment>()
  /** Member ids by task key and partition. */
  readonly #owners = new Map<string, Map<number, readonly string[]>>()

  constructor(readonly groupId: string) {}

  /** `epoch` increases with every change that requires a new assignment. */
  get metadata(): GroupMetadata {
    return this.#metadata
  }

  get topology(): Topology | undefined {
    return this.#topology
  }

  /** The group epoch for which the target assignment was computed. */
  get assignmentEpoch(): number {
    return this.#assignmentEpoch
  }

  /** Wall clock time. 0: the next assignment need not wait. */
  get assignmentTimestampMs(): number {
    return this.#assignmentTimestampMs
  }

  /** Increases when the tasks of an endpoint change. It starts again when the group is loaded. */
  get endpointsEpoch(): number {
    return this.#endpointsEpoch
  }

  get members(): ReadonlyMap<string, StreamsMember> {
    return this.#members
  }

  staticMember(instanceId: string): StreamsMember | undefined {
    const memberId = this.#staticIds.get(instanceId)
    return memberId === undefined ? undefined : this.#members.get(memberId)
  }

  get isEmpty(): boolean {
    return this.#members.size === 0
  }

  /** Undefined: the member has joined after the last assignment. */
  target(memberId: string): Assignment | undefined {
    return this.#targets.get(memberId)
  }

  state(): "Empty" | "NotReady" | "Assigning" | "Reconciling" | "Stable" {
    if (this.isEmpty) return "Empty"
    if (this.#metadata.validatedTopologyEpoch !== this.#topology?.epoch) return "NotReady"
    if (this.#metadata.epoch > this.#assignmentEpoch) return "Assigning"
    return this.#reconciledMembers === this.#members.size ? "Stable" : "Reconciling"
  }

  /**
   * Returns the other members that must give up a task before this member can get it. A task is active once in the
   * group, and a process has it in one role only, because its members share the files of the state.
   */
  blockers({ memberId, metadata }: StreamsMember, key: string, partition: number): string[] {
    return roles.flatMap((role) => {
      const isExclusive = role === "activeTasks" && roleOf(key) === role
      const owners = this.#owners.get(taskKey(role, subtopologyOf(key)))?.get(partition) ?? []
      return owners.filter(
        (id) => id !== memberId && (isExclusive || this.#members.get(id)!.metadata.processId === metadata.processId),
      )
    })
  }

  replay(record: StreamsRecord): void {
    switch (record.type) {
      case "StreamsGroupMetadata":
        if (record.value !== null) this.#metadata = record.value
        return
      case "StreamsGroupTopology":
        this.#topology = record.value === null ? undefined : new Topology(record.value)
        return
      case "StreamsGroupMemberMetadata": {
        const { memberId } = record.key
        const known = this.#members.get(memberId) ?? newMember(memberId)
        this.#update(memberId, record.value === null ? undefined : { ...known, metadata: record.value })
        return
      }
      case "StreamsGroupTargetAssignmentMetadata":
        this.#assignmentEpoch = record.value?.assignmentEpoch ?? firstEpoch
        this.#assignmentTimestampMs = record.value?.assignmentTimestamp ?? 0
        this.#reconciledMembers = 0
        for (const member of this.#members.values()) this.#reconciledMembers += this.#reconciled(member)
        return
      case "StreamsGroupTargetAssignmentMember":
        if (record.value === null) this.#targets.delete(record.key.memberId)
        else this.#targets.set(record.key.memberId, assignmentFrom(keyed(record.value)))
        return
      case "StreamsGroupCurrentMemberAssignment": {
        const { memberId } = record.key
        const known = this.#members.get(memberId)
        if (record.value !== null)
          this.#update(memberId, { ...(known ?? newMember(memberId)), ...positionFrom(record.value) })
        else if (known !== undefined) this.#update(memberId, { ...known, ...noPosition })
        return
      }
    }
  }

  #reconciled(member: StreamsMember | undefined): number {
    return member !== undefined && isReconciledTo(member, this.#assignmentEpoch) ? 1 : 0
  }

  #update(memberId: string, member: StreamsMember | undefined): void {
    const old = this.#members.get(memberId)
    this.#reconciledMembers += this.#reconciled(member) - this.#reconciled(old)
    if (member === undefined) this.#members.delete(memberId)
    else this.#members.set(memberId, member)
    const [oldInstance, instance] = [old?.metadata.instanceId, member?.metadata.instanceId]
    if (oldInstance && this.#staticIds.get(oldInstance) === memberId) this.#staticIds.delete(oldInstance)
    if (instance) this.#staticIds.set(instance, memberId)
    if (
      (old?.metadata.userEndpoint || member?.metadata.userEndpoint) &&
      (old?.metadata !== member?.metadata || !ownsSame(old!.assigned, member!.assigned))
    )
      this.#endpointsEpoch++
    if (old?.assigned === member?.assigned && old?.pendingRevocation === member?.pendingRevocation) return
    this.#changeOwners(old, (owners) => owners.filter((id) => id !== memberId))
    this.#changeOwners(member, (owners) => [...owners, memberId])
  }

  #changeOwners(member: StreamsMember | undefined, change: (owners: readonly string[]) => readonly string[]): void {
    if (member === undefined) return
    for (const [key, epochs] of [...member.assigned, ...member.pendingRevocation]) {
      const byPartition = this.#owners.get(key) ?? new Map<number, readonly string[]>()
      for (const partition of epochs.keys()) {
        const owners = change(byPartition.get(partition) ?? [])
        if (owners.length === 0) byPartition.delete(partition)
        else byPartition.set(partition, owners)
      }
      if (byPartition.size === 0) this.#owners.delete(key)
      else this.#owners.set(key, byPartition)
    }
  }
}

export const targetOrNothing = (group: StreamsGroup, memberId: string): Assignment =>
  group.target(memberId) ?? emptyAssignment
