/**
 * Sets and deletes the start offsets of a share group, and deletes the group. The group must have no members.
 *
 * The response is sent when the share coordinator has changed the states and the group's records say so.
 */
import { partitionsIn } from "../../../../core/assignment/assignor.js"
import { type Offset, type Uuid, zeroUuid } from "../../../../core/base/ids.js"
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../../core/protocol/message.js"
import type {
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
} from "../../../../core/protocol/messages/share-group-offsets.js"
import { failure, type StateResult } from "../../share/contract.js"
import { assignmentFrom } from "../consumer/owned-partitions.js"
import { type GroupOutcome, type Now, nothingToWrite, type Respond } from "../contract.js"
import type { Membership } from "./membership.js"
import * as record from "./records.js"
import { notShareGroup, ShareGroup } from "./share-group.js"
import type { StateChanges } from "./state-changes.js"

export type AlterRequest = RequestOf<typeof alterShareGroupOffsets>
export type AlterResponse = ResponseInputOf<typeof alterShareGroupOffsets>
export type DeleteRequest = RequestOf<typeof deleteShareGroupOffsets>
export type DeleteResponse = ResponseInputOf<typeof deleteShareGroupOffsets>

const success: StateResult = { errorCode: Errors.NONE, errorMessage: null }
const unknownPartition = failure(Errors.UNKNOWN_TOPIC_OR_PARTITION, "This server does not host this topic-partition.")

const topicsWithStates = ({ partitions }: ShareGroup): Set<Uuid> =>
  new Set([...partitions.initializing.keys(), ...partitions.initialized.keys(), ...partitions.deleting])

export class Administration {
  constructor(
    private readonly membership: Membership,
    private readonly states: StateChanges,
  ) {}

  /** Creates the group if it does not exist. */
  alterOffsets({ groupId, topics }: AlterRequest, respond: Respond<AlterResponse>, now: Now): GroupOutcome {
    const { context } = this.membership
    const image = context.image()
    const group = this.membership.find(groupId) ?? new ShareGroup(groupId)
    const problem = this.#problem(group)
    if (problem !== undefined) return answered(respond, { ...problem, responses: [] })
    const offsets = new Map<Uuid, Map<number, Offset>>()
    const responses = topics.map(({ topicName, partitions }) => {
      const topic = image.topics.get(topicName)
      return {
        topicName,
        topicId: topic?.topicId ?? zeroUuid,
        partitions: partitions.map(({ partitionIndex, startOffset }) => {
          if (topic?.partitions[partitionIndex] === undefined) return { partitionIndex, ...unknownPartition }
          if (startOffset < -1 || startOffset > Number.MAX_SAFE_INTEGER)
            return { partitionIndex, ...failure(Errors.INVALID_REQUEST, `${startOffset} is not an offset.`) }
          offsets.set(topic.topicId, (offsets.get(topic.topicId) ?? new Map()).set(partitionIndex, startOffset))
          return { partitionIndex, ...success }
        }),
      }
    })
    if (offsets.size === 0) return answered(respond, { ...success, responses })

    // With a new epoch, the share coordinator refuses writes that are based on the old state.
    // The group's epoch is the state epoch of its new states. So a reset raises it, unlike in Kafka: otherwise a late
    // call of an earlier reset would not be fenced.
    const epoch = group.metadata.epoch + 1
    const partitions = assignmentFrom([...offsets].map(([topicId, all]) => ({ topicId, partitions: [...all.keys()] })))
    context.note(groupId, { type: "offsets-reset", generation: epoch, partitions: partitionsIn(partitions) }, now)
    const outcome = this.states.reset(
      group,
      epoch,
      partitions,
      ({ topicId, partition }) => offsets.get(topicId)!.get(partition),
      (result) => {
        if (typeof result === "number") return respond({ ...failure(result), responses: [] })
        const failed = new Map(result.map(({ key, ...error }) => [`${key.topicId} ${key.partition}`, error]))
        respond({
          ...success,
          responses: responses.map((topic) => ({
            ...topic,
            partitions: topic.partitions.map((each) => ({
              ...each,
              ...failed.get(`${topic.topicId} ${each.partitionIndex}`),
            })),
          })),
        })
      },
    )
    return { ...outcome, records: [record.groupMetadata(groupId, { ...group.metadata, epoch }), ...outcome.records] }
  }

  deleteOffsets({ groupId, topics }: DeleteRequest, respond: Respond<DeleteResponse>, now: Now): GroupOutcome {
    const { context } = this.membership
    const group = this.membership.find(groupId)
    const missing = failure(Errors.GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`)
    const problem = this.#problem(group ?? new ShareGroup(groupId))
    if (problem !== undefined || group === undefined)
      return answered(respond, { ...(problem ?? missing), responses: [] })
    const withStates = topicsWithStates(group)
    const responses = topics.map(({ topicName }) => {
      const topicId = context.image().topics.get(topicName)?.topicId
      if (topicId !== undefined && withStates.has(topicId)) return { topicName, topicId, ...success }
      const errorMessage =
        topicId === undefined ? unknownPartition.errorMessage : "There is no offset information to delete."
      return { topicName, topicId: zeroUuid, ...failure(Errors.UNKNOWN_TOPIC_OR_PARTITION, errorMessage) }
    })
    const topicIds = new Set(responses.flatMap(({ topicId }) => (topicId === zeroUuid ? [] : [topicId])))
    if (topicIds.size === 0) return answered(respond, { ...success, responses })
    context.note(groupId, { type: "offsets-deleted", reason: "deleted by request" }, now)
    return this.states.delete(group, topicIds, (result) => {
      if (typeof result === "number") return respond({ ...failure(result), responses: [] })
      const failed = new Map(result.map(({ key, ...error }) => [key.topicId, error]))
      respond({ ...success, responses: responses.map((topic) => ({ ...topic, ...failed.get(topic.topicId) })) })
    })
  }

  /** The group remains until all its states are deleted, so a request that has failed can be repeated. */
  deleteGroup(group: ShareGroup, respond: Respond<ErrorCode>): GroupOutcome {
    const problem = this.#problem(group)
    if (problem !== undefined) return answered(respond, problem.errorCode)
    return this.states.delete(
      group,
      topicsWithStates(group),
      (result) => respond(typeof result === "number" ? result : (result[0]?.errorCode ?? Errors.NONE)),
      record.groupTombstones(group.groupId),
    )
  }

  #problem({ groupId, isEmpty }: ShareGroup): StateResult | undefined {
    if (this.membership.isOfOtherType(groupId))
      return failure(Errors.GROUP_ID_NOT_FOUND, notShareGroup(groupId).message)
    if (!isEmpty) return failure(Errors.NON_EMPTY_GROUP, "The group is not empty.")
    if (!this.states.isRunning(groupId)) return undefined
    return failure(Errors.COORDINATOR_LOAD_IN_PROGRESS, `The offsets of group ${groupId} are being changed.`)
  }
}

function answered<Response>(respond: Respond<Response>, response: Response): GroupOutcome {
  respond(response)
  return nothingToWrite
}
