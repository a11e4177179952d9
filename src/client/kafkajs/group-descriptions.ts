/**
 * Describes consumer groups as kafkajs does. The assignment of a member is encoded, so that programs can read it with
 * `AssignerProtocol`.
 */
import type { Admin } from "../admin/admin.js"
import { BrokerError } from "../errors.js"
import { Errors } from "../../core/protocol/errors.js"
import { AssignerProtocol } from "./assigner-protocol.js"
import { asKafkaJSError, translated } from "./errors.js"
import { partitionsByTopic } from "./topic-partitions.js"

export interface MemberDescription {
  memberId: string
  clientId: string
  clientHost: string
  /** Empty unless the group uses the classic protocol. */
  memberMetadata: Buffer
  memberAssignment: Buffer
}

export type ConsumerGroupState = "Unknown" | "PreparingRebalance" | "CompletingRebalance" | "Stable" | "Dead" | "Empty"

export interface GroupDescription {
  errorCode: number
  groupId: string
  protocolType: string
  protocol: string
  /** Groups of the consumer protocol also have the states "Assigning" and "Reconciling". */
  state: ConsumerGroupState
  members: MemberDescription[]
}

export interface GroupDescriptions {
  groups: GroupDescription[]
}

/** A group that does not exist has the state "Dead". Errors: KafkaJSError and its subclasses. */
export async function describedGroups(admin: Admin, groupIds: readonly string[]): Promise<GroupDescriptions> {
  const results = await translated(admin.describeGroupDetails(groupIds))
  return {
    groups: results.map((result): GroupDescription => {
      const { groupId, error } = result
      if (error instanceof BrokerError && error.errorCode === Errors.GROUP_ID_NOT_FOUND)
        return { errorCode: 0, groupId, protocolType: "", protocol: "", state: "Dead", members: [] }
      if (error !== undefined) throw asKafkaJSError(error)
      const { protocolType, memberBytes } = result.details
      return {
        ...{ errorCode: 0, groupId, protocolType, protocol: result.assignor },
        state: result.state as ConsumerGroupState,
        members: result.members.map(({ memberId, clientId, clientHost, assignment }) => ({
          ...{ memberId, clientId, clientHost },
          memberMetadata: memberBytes?.get(memberId)?.subscription ?? Buffer.alloc(0),
          memberAssignment:
            memberBytes?.get(memberId)?.assignment ??
            AssignerProtocol.MemberAssignment.encode({
              version: 0,
              assignment: partitionsByTopic(assignment),
            }),
        })),
      }
    }),
  }
}
