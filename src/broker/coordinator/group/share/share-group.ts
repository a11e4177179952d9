/** The state of a share group: the content of its records. Only `replay` changes it. */
import { type Assignment, emptyAssignment } from "../../../../core/assignment/assignor.js"
import type { Uuid } from "../../../../core/base/ids.js"
import { Errors } from "../../../../core/protocol/errors.js"
import { type Refused, refused } from "../consumer/heartbeat-request.js"
import { assignmentFrom } from "../consumer/owned-partitions.js"
import type { GroupBase } from "../contract.js"
import type { GroupRecordOf } from "../group-records.js"
import type { ShareRecord } from "./records.js"

/** The topics are sorted and without duplicates. */
export type MemberMetadata = NonNullable<GroupRecordOf<"ShareGroupMemberMetadata">["value"]>

export interface ShareMember {
  readonly memberId: string
  readonly metadata: MemberMetadata
  readonly memberEpoch: number
  readonly previousMemberEpoch: number
  readonly assigned: Assignment
}

/** The partitions for which the share coordinator has, or may have, a state of this group. */
export interface StatePartitions {
  readonly initializing: Assignment
  /** Only these are assigned. */
  readonly initialized: Assignment
  readonly deleting: readonly Uuid[]
}

const noPosition = { memberEpoch: 0, previousMemberEpoch: -1, assigned: emptyAssignment }
const noPartitions: StatePartitions = { initializing: emptyAssignment, initialized: emptyAssignment, deleting: [] }

export const newMember = (memberId: string): ShareMember => ({
  ...noPosition,
  memberId,
  metadata: { rackId: null, clientId: "", clientHost: "", subscribedTopicNames: [] },
})

export const distinctNames = (names: readonly string[]): string[] => [...new Set(names)].sort()

export const notShareGroup = (groupId: string): Refused =>
  refused(Errors.GROUP_ID_NOT_FOUND, `Group ${groupId} is not a share group.`)

/** As in Kafka, a group without records has this group epoch and this assignment epoch. */
const firstEpoch = 1

export class ShareGroup implements GroupBase {
  readonly kind = "share"
  #metadata = { epoch: firstEpoch, metadataHash: 0 }
  #assignment = { assignmentEpoch: firstEpoch, assignmentTimestamp: 0 }
  #partitions = noPartitions
  #version = 0
  readonly #members = new Map<string, ShareMember>()
  readonly #targets = new Map<string, Assignment>()

  constructor(readonly groupId: string) {}

  /** `epoch` increases with every change that requires a new assignment. New states have it as their state epoch. */
  get metadata(): { readonly epoch: number; readonly metadataHash: number } {
    return this.#metadata
  }

  /** The group epoch for which the target assignment was computed. */
  get assignmentEpoch(): number {
    return this.#assignment.assignmentEpoch
  }

  /** Wall clock time. 0: the next assignment need not wait. */
  get assignmentTimestampMs(): number {
    return this.#assignment.assignmentTimestamp
  }

  get partitions(): StatePartitions {
    return this.#partitions
  }

  /** Changes with every record, except those of current assignments. */
  get version(): number {
    return this.#version
  }

  get members(): ReadonlyMap<string, ShareMember> {
    return this.#members
  }

  get targets(): ReadonlyMap<string, Assignment> {
    return this.#targets
  }

  get isEmpty(): boolean {
    return this.#members.size === 0
  }

  /** Members never wait for each other, so there are no other states. */
  state(): "Empty" | "Stable" {
    return this.isEmpty ? "Empty" : "Stable"
  }

  replay(record: ShareRecord): void {
    if (record.type !== "ShareGroupCurrentMemberAssignment") this.#version++
    switch (record.type) {
      case "ShareGroupMetadata":
        if (record.value !== null) this.#metadata = record.value
        return
      case "ShareGroupMemberMetadata": {
        const { key, value } = record
        if (value === null) this.#members.delete(key.memberId)
        else {
          const metadata = { ...value, subscribedTopicNames: distinctNames(value.subscribedTopicNames) }
          this.#change(key.memberId, { metadata })
        }
        return
      }
      case "ShareGroupTargetAssignmentMetadata":
        this.#assignment = record.value ?? { assignmentEpoch: firstEpoch, assignmentTimestamp: 0 }
        return
      case "ShareGroupTargetAssignmentMember":
        if (record.value === null) this.#targets.delete(record.key.memberId)
        else this.#targets.set(record.key.memberId, assignmentFrom(record.value.topicPartitions))
        return
      case "ShareGroupCurrentMemberAssignment": {
        const { key, value } = record
        if (value !== null) {
          const { memberEpoch, previousMemberEpoch, assignedPartitions } = value
          this.#change(key.memberId, { memberEpoch, previousMemberEpoch, assigned: assignmentFrom(assignedPartitions) })
        } else if (this.#members.has(key.memberId)) this.#change(key.memberId, noPosition)
        return
      }
      case "ShareGroupStatePartitionMetadata": {
        const { value } = record
        this.#partitions =
          value === null
            ? noPartitions
            : {
                initializing: assignmentFrom(value.initializingTopics),
                initialized: assignmentFrom(value.initializedTopics),
                deleting: value.deletingTopics.map(({ topicId }) => topicId),
              }
        return
      }
    }
  }

  #change(memberId: string, fields: Partial<ShareMember>): void {
    this.#members.set(memberId, { ...(this.#members.get(memberId) ?? newMember(memberId)), ...fields })
  }
}
