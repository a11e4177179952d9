/** Declares the records that a program sends. */
import type { Duration } from "./options/duration.js"
import type { Bytes, Headers } from "./record.js"
import type { Time } from "./options/time.js"

export interface ProducerRecord {
  readonly topic: string
  readonly key?: Bytes
  /** null: a tombstone. */
  readonly value: string | Uint8Array | null
  readonly headers?: Headers
  /**
   * Default: chosen by the hash of the key, as in Kafka's Java client. Records without a key go to the partitions in
   * turn, about 16 KiB or one batch to each.
   */
  readonly partition?: number
  /** Milliseconds since 1970, a `Date` or a `Temporal.Instant`. Default: now. */
  readonly timestamp?: Time
  /** Queues do not get the record before this time. Consumers get it at once. */
  readonly notBefore?: Time | undefined
  /** Like `notBefore`, counted from now: "10m", or milliseconds. */
  readonly delay?: Duration | undefined
  /** In a queue with `priorities`, jobs with lower numbers start first. Default: 0. */
  readonly priority?: number | undefined
  /** In a queue with `priorities`, the tenants of one priority share workers. */
  readonly tenant?: string | undefined
  /** A record that was read is refused. Pick its `key`, `value` and `headers`. */
  readonly offset?: never
}

/**
 * The key of a field of records that is not exported from the package. The unit of their times is not checked, because
 * Ottla copies these from a stored record or its clock, or follows the rules of another program's API.
 */
export const anyTime: unique symbol = Symbol.for("ottla.anyTime")

export interface AnyTimeRecord extends ProducerRecord {
  readonly [anyTime]?: true
}
