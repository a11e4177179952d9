/**
 * Converts requests and responses between the latest version and older ones, for brokers that only support these.
 *
 * So the rest of the client uses only the latest format. If an older version lacks a field that the request needs, the
 * field is left in the request, and encoding fails. A few fields are omitted instead, such as `requireStable` of
 * OffsetFetch; see the conversion of each API.
 */
import { PeerError } from "../../core/net/peer.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { deleteTopics } from "../../core/protocol/messages/delete-topics.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { leaveGroup } from "../../core/protocol/messages/leave-group.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { offsetFetch } from "../../core/protocol/messages/offset-fetch.js"

const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"

export interface VersionConversion<A extends Api = Api> {
  asked(request: RequestInputOf<A>, version: number): RequestInputOf<A>
  answered(response: ResponseOf<A>, request: RequestInputOf<A>, version: number): ResponseOf<A>
}

/** KIP-699. Older versions return only the coordinator of the first key. The caller requests the others again. */
const coordinators: VersionConversion<typeof findCoordinator> = {
  asked: (request, version) =>
    version >= 4 ? request : { ...request, key: request.coordinatorKeys[0]!, coordinatorKeys: [] },
  answered: (response, { coordinatorKeys }, version) =>
    version >= 4 ? response : { ...response, coordinators: [{ ...response, key: coordinatorKeys[0]! }] },
}

/** KIP-709. Versions before KIP-447 cannot wait for open transactions. */
const offsets: VersionConversion<typeof offsetFetch> = {
  asked: (request, version) => {
    const [group, ...others] = request.groups
    if (version >= 8 || group === undefined || others.length > 0) return request
    const { groupId, topics } = group
    const named = topics?.map(({ name, partitionIndexes }) => ({ name, partitionIndexes })) ?? null
    return { groupId, topics: named, groups: [], requireStable: version >= 7 && request.requireStable === true }
  },
  answered: (response, { groups }, version) => {
    if (version >= 8) return response
    const { errorCode, topics } = response
    const named = topics.map((topic) => ({ ...topic, topicId: noTopicId }))
    return { ...response, groups: [{ groupId: groups[0]!.groupId, errorCode, topics: named }] }
  },
}

/** Versions before KIP-595 do not report where the logs of the leader and the reader diverge. */
const reading: VersionConversion<typeof fetch> = {
  asked: (request, version) => {
    if (version >= 12) return request
    const topics = request.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((partition) => ({ ...partition, lastFetchedEpoch: -1 })),
    }))
    return { ...request, topics }
  },
  answered: (response) => response,
}

/** KIP-345. */
const leaving: VersionConversion<typeof leaveGroup> = {
  asked: (request, version) => {
    const [member, ...others] = request.members
    const isDynamic = member?.groupInstanceId === null || member?.groupInstanceId === undefined
    if (version >= 3 || member === undefined || others.length > 0 || !isDynamic) return request
    return { ...request, memberId: member.memberId, members: [] }
  },
  answered: (response, { members }, version) => {
    if (version >= 3) return response
    const { errorCode } = response
    const left = members.map(({ memberId }) => ({ memberId, groupInstanceId: null, errorCode }))
    return { ...response, errorCode: 0, members: left }
  },
}

/** Versions before KIP-516 identify topics by name only. */
const deletion: VersionConversion<typeof deleteTopics> = {
  asked: (request, version) =>
    version >= 6 ? request : { ...request, topics: [], topicNames: request.topics.flatMap(({ name }) => name ?? []) },
  answered: (response) => response,
}

/**
 * The first version of each special timestamp (KIP-734, KIP-405, KIP-1005). An older broker treats it as a time and
 * returns the first record.
 */
const specialSince: ReadonlyMap<number, number> = new Map([
  [-3, 7],
  [-4, 8],
  [-5, 9],
])
const offsetsByTime: VersionConversion<typeof listOffsets> = {
  asked: (request, version) => {
    for (const { partitions } of request.topics)
      for (const { timestamp } of partitions)
        if (version < (specialSince.get(timestamp) ?? 0))
          throw new PeerError("unsupported", `the broker does not know the special timestamp ${timestamp}`)
    return request
  },
  answered: (response) => response,
}

const shapes: ReadonlyMap<number, VersionConversion> = new Map<number, object>([
  [findCoordinator.key, coordinators],
  [offsetFetch.key, offsets],
  [leaveGroup.key, leaving],
  [fetch.key, reading],
  [deleteTopics.key, deletion],
  [listOffsets.key, offsetsByTime],
]) as ReadonlyMap<number, VersionConversion>

/** Undefined: the versions of this API differ only in their fields. */
export const versionConversionOf = ({ key }: Api): VersionConversion | undefined => shapes.get(key)
