/**
 * Admin requests that read, set and delete the start offsets of share groups (KIP-932).
 *
 * The requests of `groups.ts` list, describe and delete share groups like other groups.
 */
import { byTopic } from "../../core/base/group-by.js"
import { Errors } from "../../core/protocol/errors.js"
import {
  alterShareGroupOffsets as alterApi,
  deleteShareGroupOffsets as deleteApi,
  describeShareGroupOffsets as describeApi,
} from "../../core/protocol/messages/share-group-offsets.js"
import {
  accept,
  type CallOptions,
  matched,
  nameOf,
  outcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"
import { refuseWrongOffset } from "../options/wrong-values.js"

export interface ShareOffset extends TopicPartition {
  /** All earlier records are finished. -1n: no member has fetched from the partition yet. */
  readonly offset: bigint
  /** Of the leader that has last used the state. */
  readonly leaderEpoch: number
  /** Offsets from `offset` to the end of the partition that are not finished. -1n: not known. */
  readonly lag: bigint
}

const hasMembers = "the group has members. Stop them first"

/** Sorted by topic and partition. Empty if the group does not exist. */
export async function listShareGroupOffsets(
  routing: Routing,
  groupId: string,
  options: CallOptions = {},
): Promise<ShareOffset[]> {
  const [result] = await listOffsetsOfShareGroups(routing, [groupId], options)
  if (result!.error !== undefined) throw result!.error
  return result!.offsets.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
}

/** Like `listShareGroupOffsets`, with one request for all groups of a coordinator. The offsets are not sorted. */
export async function listOffsetsOfShareGroups(
  routing: Routing,
  groupIds: readonly string[],
  options: CallOptions = {},
): Promise<Result<{ readonly groupId: string }, { readonly offsets: ShareOffset[] }>[]> {
  const items = groupIds.map((groupId) => ({ groupId }))
  const outcomes = await routing.byCoordinator(items, routing.begin(options), async (nodeId, batch, call) => {
    const request = { groups: batch.map(({ groupId }) => ({ groupId, topics: null })) }
    const { groups } = await routing.node(nodeId, describeApi, request, call)
    return matched(
      batch,
      ({ groupId }) => groupId,
      groups.map((group) => [group.groupId, group] as const),
      (group) => {
        const all = group.topics.flatMap(({ topicName, partitions }) => partitions.map((each) => ({ topicName, each })))
        const offsets = all.map(({ topicName: topic, each: { partitionIndex: partition, ...each } }) => {
          return {
            topic,
            partition,
            offset: BigInt(each.startOffset),
            leaderEpoch: each.leaderEpoch,
            lag: BigInt(each.lag),
          }
        })
        const failed = all.find(({ each }) => each.errorCode !== Errors.NONE)?.each ?? group
        return outcome(failed.errorCode, `the offsets of group ${group.groupId}`, { offsets }, failed.errorMessage)
      },
    )
  })
  return results(items, outcomes)
}

/** Creates the group if it does not exist. A group with members refuses it (NON_EMPTY_GROUP). */
export async function alterShareGroupOffsets(
  routing: Routing,
  groupId: string,
  offsets: readonly (TopicPartition & { readonly offset: bigint })[],
  options: CallOptions = {},
): Promise<Result<TopicPartition>[]> {
  for (const { offset } of offsets) refuseWrongOffset("offset", offset)
  const items = offsets.map((each) => ({ ...each, groupId }))
  const outcomes = await routing.byCoordinator(items, routing.begin(options), async (nodeId, batch, call) => {
    const topics = [...byTopic(batch)].map(([topicName, own]) => ({
      topicName,
      partitions: own.map(({ partition, offset }) => ({ partitionIndex: partition, startOffset: Number(offset) })),
    }))
    const answer = await routing.node(nodeId, alterApi, { groupId, topics }, call)
    acceptGroup(groupId, answer)
    return matched(
      batch,
      nameOf,
      answer.responses.flatMap(({ topicName: topic, partitions }) =>
        partitions.map((each) => [nameOf({ topic, partition: each.partitionIndex }), each] as const),
      ),
      (each, item) =>
        outcome(each.errorCode, `the offset of ${nameOf(item)} in group ${groupId}`, {}, each.errorMessage),
    )
  })
  return results(
    offsets.map(({ topic, partition }) => ({ topic, partition })),
    outcomes,
  )
}

/** A group with members refuses it (NON_EMPTY_GROUP). */
export async function deleteShareGroupOffsets(
  routing: Routing,
  groupId: string,
  topics: readonly string[],
  options: CallOptions = {},
): Promise<Result<{ readonly topic: string }>[]> {
  const items = topics.map((topic) => ({ topic, groupId }))
  const outcomes = await routing.byCoordinator(items, routing.begin(options), async (nodeId, batch, call) => {
    const names = [...new Set(batch.map(({ topic }) => topic))].map((topicName) => ({ topicName }))
    const answer = await routing.node(nodeId, deleteApi, { groupId, topics: names }, call)
    acceptGroup(groupId, answer)
    // Apache Kafka omits the topics if the group has never had a state.
    const unknown = { errorCode: Errors.UNKNOWN_TOPIC_OR_PARTITION, errorMessage: "the group has no offsets" }
    const byName = new Map(answer.responses.map((each) => [each.topicName, each]))
    return batch.map(({ topic }) => {
      const { errorCode, errorMessage } = byName.get(topic) ?? unknown
      return outcome(errorCode, `the offsets of ${topic} in group ${groupId}`, {}, errorMessage)
    })
  })
  return results(
    topics.map((topic) => ({ topic })),
    outcomes,
  )
}

function acceptGroup(groupId: string, { errorCode, errorMessage }: { errorCode: number; errorMessage: string | null }) {
  accept(errorCode, `group ${groupId}`, errorCode === Errors.NON_EMPTY_GROUP ? hasMembers : errorMessage)
}
