/** The result of `describeDeliveries`. It imports nothing, because the console's web app uses it too. */

/** Numbers of records. Each broker counts from its start. */
export interface TopicDeliveries {
  readonly topic: string
  /** In flight now: members have them. */
  readonly locked: number
  /** Waiting now for the time in their header `ottla-not-before`. */
  readonly delayed: number
  readonly delivered: number
  /** Deliveries after the first one of a record. */
  readonly redelivered: number
  readonly accepted: number
  readonly released: number
  /** Set aside by a member. */
  readonly rejected: number
  /** Their lock has ended without an acknowledgement. */
  readonly expired: number
  /** Set aside by the broker at the delivery limit. */
  readonly exhausted: number
  /** Deleted by the log before they were finished. */
  readonly deleted: number
  /** Unique jobs that have given way to another job with their key. Absent: none. */
  readonly replaced?: number
  /** Unique jobs that a tombstone has removed. Absent: none. */
  readonly cancelled?: number
  /** Tombstones of a unique queue, also those that have found no job. Absent: none. */
  readonly cancellations?: number
}
