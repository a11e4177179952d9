/**
 * Encodes and decodes the subscriptions and assignments of classic group members, in the format of Kafka's consumers.
 *
 * Includes the user data of the sticky assignors. Invariant: a member whose data cannot be read counts as a member
 * without topics and partitions, not as an error of the group.
 * Source: ConsumerProtocol, StickyAssignor (user data 0 and 1), CooperativeStickyAssignor (user data 0).
 */
import type { Assignment, GroupAssignment } from "../../../core/assignment/assignor.js"
import { emptyAssignment } from "../../../core/assignment/assignor.js"
import type { ClassicAssignor, ClassicAssignorMember } from "../../../core/assignment/classic-assignors.js"
import { MalformedError, Reader } from "../../../core/base/reader.js"
import { Writer } from "../../../core/base/writer.js"
import type { FileRegion } from "../../../core/env/env.js"
import { array, int32, string } from "../../../core/protocol/field.js"
import { message } from "../../../core/protocol/message.js"
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from "../../../core/protocol/messages/consumer-protocol.js"
import type { TopicPartition } from "../record-reader.js"

const subscriptionVersion = 3
const assignmentVersion = 3
const noGeneration = -1

/**
 * User data of the sticky assignor. It contains the previous partitions, because members give up all partitions before
 * they join.
 */
const stickyUserData = message({
  name: "StickyAssignorUserData",
  versions: "0-1",
  flexible: "none",
  fields: {
    previousAssignment: array({ topic: string(), partitions: array(int32()) }),
    generationId: int32({ versions: "1+", default: noGeneration, ignorable: true }),
  },
})

const generationUserData = message({
  name: "CooperativeStickyAssignorUserData",
  versions: "0",
  flexible: "none",
  fields: { generationId: int32() },
})

export interface SubscriptionData {
  readonly topics: readonly string[]
  readonly rackId: string | null
  /** Partitions that the member keeps while it joins. */
  readonly owned: Assignment
  /** Its previous partitions and their generation. Sticky assignors try to assign them again. */
  readonly last: Assignment
  readonly generationId: number
}

const listOf = (assignment: Assignment) =>
  [...assignment].map(([topic, partitions]) => ({ topic, partitions: [...partitions] }))

export function writeSubscription({ name }: ClassicAssignor, subscription: SubscriptionData): Buffer {
  const { topics, rackId, owned, last, generationId } = subscription
  let userData: Buffer | null = null
  if (name === "sticky" && last.size > 0)
    userData = stickyUserData.encodeToBuffer({ previousAssignment: listOf(last), generationId }, 1)
  if (name === "cooperative-sticky") userData = generationUserData.encodeToBuffer({ generationId }, 0)
  const writer = new Writer<FileRegion>(128)
  writer.int16(subscriptionVersion)
  consumerProtocolSubscription.encode(
    writer,
    { topics: [...topics], userData, ownedPartitions: listOf(owned), generationId, rackId },
    subscriptionVersion,
  )
  return writer.finishBuffer()
}

/** kafkajs writes the fields of version 0, whatever version its assigner has. */
const readSubscription = (metadata: Buffer) => {
  const readUpTo = (versionMax: number) =>
    read(metadata, (reader) => {
      const version = reader.int16()
      return consumerProtocolSubscription.read(reader, Math.min(Math.max(0, version), versionMax))
    })
  return readUpTo(subscriptionVersion) ?? readUpTo(0)
}

export const subscribedTopics = (metadata: Buffer): readonly string[] => readSubscription(metadata)?.topics ?? []

export function readMember(
  { name }: ClassicAssignor,
  memberId: string,
  instanceId: string | null,
  metadata: Buffer,
): ClassicAssignorMember {
  const withoutTopics = {
    memberId,
    instanceId,
    rackId: null,
    topics: [],
    owned: emptyAssignment,
    generationId: noGeneration,
  }
  const subscription = readSubscription(metadata)
  if (subscription === undefined) return withoutTopics
  const member = { ...withoutTopics, topics: [...new Set(subscription.topics)], rackId: subscription.rackId }
  const userData = subscription.userData === null ? undefined : Buffer.from(subscription.userData)
  if (name === "sticky") {
    const last =
      userData &&
      (read(userData, (reader) => stickyUserData.read(reader, 1)) ??
        read(userData, (reader) => stickyUserData.read(reader, 0)))
    return last === undefined
      ? member
      : { ...member, owned: assignmentFrom(last.previousAssignment), generationId: last.generationId }
  }
  const owned = assignmentFrom(subscription.ownedPartitions)
  // Before version 2, the generation was part of the user data of the cooperative sticky assignor.
  const generationId =
    subscription.generationId === noGeneration && userData !== undefined
      ? (read(userData, (reader) => generationUserData.read(reader, 0))?.generationId ?? noGeneration)
      : subscription.generationId
  return { ...member, owned, generationId }
}

export function writeAssignments(assignments: GroupAssignment): { memberId: string; assignment: Buffer }[] {
  return [...assignments].map(([memberId, assignment]) => {
    const writer = new Writer<FileRegion>(128)
    writer.int16(assignmentVersion)
    consumerProtocolAssignment.encode(
      writer,
      { assignedPartitions: listOf(assignment), userData: null },
      assignmentVersion,
    )
    return { memberId, assignment: writer.finishBuffer() }
  })
}

/** Undefined: the bytes are not a valid assignment. An empty buffer is an empty assignment. */
export function readAssignment(bytes: Buffer): Assignment | undefined {
  if (bytes.length === 0) return emptyAssignment
  return read(bytes, (reader) => {
    const version = reader.int16()
    const { assignedPartitions } = consumerProtocolAssignment.read(
      reader,
      Math.min(Math.max(0, version), assignmentVersion),
    )
    return assignmentFrom(assignedPartitions)
  })
}

function read<T>(bytes: Buffer, take: (reader: Reader) => T): T | undefined {
  try {
    return take(new Reader(bytes))
  } catch (error) {
    if (error instanceof MalformedError) return undefined
    throw error
  }
}

function assignmentFrom(
  list: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
): Assignment {
  const assignment = new Map<string, number[]>()
  for (const { topic, partitions } of list)
    if (partitions.length > 0) assignment.set(topic, [...new Set([...(assignment.get(topic) ?? []), ...partitions])])
  for (const partitions of assignment.values()) partitions.sort((a, b) => a - b)
  return assignment
}

export function assignmentOf(partitions: Iterable<TopicPartition>): Assignment {
  const assignment = new Map<string, number[]>()
  for (const { topic, partition } of partitions) {
    const known = assignment.get(topic)
    if (known === undefined) assignment.set(topic, [partition])
    else known.push(partition)
  }
  for (const known of assignment.values()) known.sort((a, b) => a - b)
  return assignment
}

export const partitionsOf = (assignment: Assignment): TopicPartition[] =>
  [...assignment].flatMap(([topic, partitions]) => partitions.map((partition) => ({ topic, partition })))
