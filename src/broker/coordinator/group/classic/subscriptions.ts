/**
 * Reads the subscriptions and assignments that consumers exchange through the coordinator.
 *
 * They are used to expire and delete offsets, and for explanations. Whether a member may join does not depend on them.
 * Bytes that cannot be decoded cause no error: their content counts as unknown.
 */
import { MalformedError, Reader } from "../../../../core/base/reader.js"
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from "../../../../core/protocol/messages/consumer-protocol.js"

/** Protocol type of groups whose members use the formats in `protocol/messages/consumer-protocol.ts`. */
export const consumerProtocolType = "consumer"

/**
 * Limit for the subscriptions of all members together. It is larger than a batch of the log can be by default, so that
 * hardly any stable group exceeds it.
 */
export const subscriptionBytesMax = 1 << 20
/** Limit for topics and partitions in one payload. The counts come from the client and may be wrong. */
export const payloadElementsMax = 100_000

/** All topics that members subscribe to. Undefined: a subscription cannot be read, or all together exceed the limit. */
export function subscribedTopics(subscriptions: readonly Buffer[]): ReadonlySet<string> | undefined {
  if (bytesOf(subscriptions) > subscriptionBytesMax) return undefined
  const topics = new Set<string>()
  for (const subscription of subscriptions) {
    const read = readOrUndefined(subscription, readTopics)
    if (read === undefined) return undefined
    for (const topic of read) topics.add(topic)
  }
  return topics
}

export const bytesOf = (payloads: readonly Buffer[]): number => payloads.reduce((sum, { length }) => sum + length, 0)

/**
 * Every later version begins with the fields of version 0, so the coordinator can read versions that it does not know.
 */
function readTopics(reader: Reader): readonly string[] {
  if (reader.int16() < 0) throw new MalformedError("the version of the subscription is negative")
  return consumerProtocolSubscription.read(reader, 0).topics
}

export interface AssignedTopic {
  readonly topic: string
  readonly partitions: readonly number[]
}

/** Empty if the assignment cannot be read. */
export function assignedPartitions(assignment: Buffer): readonly AssignedTopic[] {
  return (
    readOrUndefined(assignment, (reader) => {
      const version = Math.min(reader.int16(), consumerProtocolAssignment.versions.max)
      if (version < 0) throw new MalformedError("the version of the assignment is negative")
      return consumerProtocolAssignment.read(reader, version).assignedPartitions
    }) ?? []
  )
}

function readOrUndefined<Value>(bytes: Buffer, read: (reader: Reader) => Value): Value | undefined {
  try {
    const reader = new Reader(bytes)
    reader.elementsLeft = payloadElementsMax
    return read(reader)
  } catch (error) {
    if (error instanceof MalformedError) return undefined
    throw error
  }
}
