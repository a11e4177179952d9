/** Defines the results of the diagnosis of a group. The browser app of the console imports them too. */

export interface Place {
  readonly topic: string
  readonly partition: number
}

export interface GroupPartition extends Place {
  readonly committed: number | null
  /** Null: the leader is missing or has not responded. */
  readonly end: number | null
  /** See `partitionLag`. */
  readonly lag: number | null
  /** The offset of the first unread record. Null: there is none, or it is unknown. */
  readonly next: number | null
  /** The age of that record. */
  readonly lagMs: number | null
  readonly memberId: string | null
}

export interface Member {
  readonly id: string
  /** The instance id, or else the member id. */
  readonly name: string
  readonly clientId: string
  readonly host: string
  readonly partitions: readonly Place[]
  /** What it does in a rebalance. Null: the coordinator does not report it. */
  readonly state: string | null
  /** The rebalance waits for it. */
  readonly isAwaited: boolean
  readonly sinceHeartbeatMs: number | null
}

export interface GroupEvent {
  readonly atMs: number
  readonly type: string
  readonly reason: string | null
  readonly text: string
}

/** The console replaces this finding with a link. */
export const deadLettersTitle = "Dead letters"
/** The page of a queue shows this finding, although it is no problem. */
export const storedRulesTitle = "Stored rules"
/** The finding of a group whose trend is not known, or not clear. */
export const behindTitle = "Behind"

/** The dead letters of a group in one topic that are neither sent back nor dropped. */
export interface OpenLetters {
  readonly group: string
  readonly topic: string
  /** It is 0 only with `hasMore`. */
  readonly count: number
  /** The count has failed or has ended at a limit. */
  readonly hasMore: boolean
}

/** One statement about the lag of a group. */
export interface Finding {
  /** A few words, the same for all groups with this finding. */
  readonly title: string
  /** Null: it is not a problem. */
  readonly tone: "good" | "warn" | "bad" | null
  readonly text: string
  /** The first unread records that it is about. */
  readonly records?: readonly (Place & { readonly offset: number })[]
  readonly transactionalIds?: readonly string[]
}
