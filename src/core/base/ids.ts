/**
 * Types for ids, epochs, offsets and timestamps, so that the type checker finds a value that is used as another one.
 * Also has the rule for topic names.
 *
 * 64-bit values of the protocol (offsets, producer ids, timestamps) are JavaScript numbers. They are exact up to 2^53,
 * which offsets reach after 285 years at a million records per second. Larger values of a client are rounded.
 */
declare const brand: unique symbol
type Brand<T, Name extends string> = T & { readonly [brand]?: Name }

/** Position of a record in a partition. */
export type Offset = Brand<number, "Offset">
/** Number of a leadership of a partition. */
export type LeaderEpoch = Brand<number, "LeaderEpoch">
/** Number of a broker registration: the metadata offset of its record. */
export type BrokerEpoch = Brand<number, "BrokerEpoch">
export type BrokerId = Brand<number, "BrokerId">
export type ProducerId = Brand<number, "ProducerId">
export type ProducerEpoch = Brand<number, "ProducerEpoch">
/** Milliseconds since 1970, as used by records and retention. */
export type TimestampMs = Brand<number, "TimestampMs">
/**
 * A 128-bit id in Kafka's text format: 22 characters of base64url. Used for topics, directories, incarnations and
 * clusters.
 */
export type Uuid = Brand<string, "Uuid">

export const zeroUuid: Uuid = "AAAAAAAAAAAAAAAAAAAAAA"

/** Producer ids that the controller assigns to a broker at once. */
export interface ProducerIdBlock {
  readonly firstProducerId: ProducerId
  readonly count: number
}

export const nextOffset = (offset: Offset): Offset => offset + 1

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

export const topicPartitionName = (topic: string, partition: number): string => `${topic}-${partition}`

export const topicNamePattern = /^[A-Za-z0-9._-]{1,249}$/

/** Kafka's rule for topic names. It is checked before a name becomes part of a path. */
export const isValidTopicName = (name: string): boolean => topicNamePattern.test(name) && name !== "." && name !== ".."
