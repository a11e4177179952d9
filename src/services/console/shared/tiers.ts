/** Defines the calls for tiered storage. */
import type { Call, Nothing } from "./calls.js"
import type { WithGaps } from "./topics.js"

/** Local sizes are those on the leaders. */
export interface TierSizes {
  readonly remoteBytes: number | null
  readonly localBytes: number | null
  readonly copyLagBytes: number | null
  readonly segments: number | null
  readonly problem: string | null
}

export interface TieredTopic extends TierSizes {
  readonly topic: string
}

export interface TieredPartition extends TierSizes {
  readonly partition: number
  /** Such as `0-99` or `none`. */
  readonly remoteOffsets: string | null
  readonly localOffsets: string | null
}

export interface Tiers<Row> extends WithGaps<Row> {
  /** Empty: no leader has reported an object store. */
  readonly stores: readonly string[]
}

/** Only tiered topics have rows. Null: the brokers do not report it. */
export interface TierCalls {
  "tiers.topics": Call<Nothing, Tiers<TieredTopic> | null>
  "tiers.partitions": Call<{ readonly topic: string }, Tiers<TieredPartition> | null>
}
