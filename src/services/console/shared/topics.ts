/** Defines the calls for topics. */
import type { Call, Nothing } from "./calls.js"
import type { SettingCalls } from "./settings.js"

export interface ListedTopic {
  readonly name: string
  readonly isInternal: boolean
  readonly partitions: number
  readonly replicas: number
  /** Partitions without a leader. */
  readonly offline: number
  /** Partitions with a leader, and with a replica that is not in sync. */
  readonly underReplicated: number
}

export interface TopicRights {
  readonly read: boolean
  readonly alter: boolean
  readonly delete: boolean
  readonly describeConfigs: boolean
}

export interface DescribedTopic extends ListedTopic {
  readonly id: string
  readonly may: TopicRights
}

/** A sum is null unless all partitions are known. */
export interface TopicUsage {
  readonly name: string
  /** The end offsets minus the start offsets. */
  readonly records: number | null
  /** Of the leaders' replicas. */
  readonly bytes: number | null
  readonly cleanupPolicy: string | null
  /** -1: no limit. */
  readonly retentionMs: number | null
  readonly retentionBytes: number | null
}

export interface PartitionRow {
  readonly partition: number
  readonly leader: number | null
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly start: number | null
  readonly end: number | null
  readonly bytes: number | null
  readonly problems: readonly string[]
}

/** `gaps` are sentences that say why values are null or rows are missing. */
export interface WithGaps<Row> {
  readonly rows: readonly Row[]
  readonly gaps: readonly string[]
}

export interface TopicDefaults {
  readonly brokers: number
  readonly partitions: number | null
  readonly replicas: number | null
  readonly settings: readonly (readonly [name: string, value: string | null])[]
}

export interface NewTopic {
  readonly name: string
  /** Null: the default of the cluster. */
  readonly partitions: number | null
  readonly replicas: number | null
  readonly settings: readonly (readonly [name: string, value: string])[]
}

type Named = { readonly name: string }

/** A change returns when all brokers know it. */
export interface TopicCalls extends SettingCalls {
  "topics.list": Call<Nothing, { readonly topics: readonly ListedTopic[]; readonly mayCreate: boolean }>
  /** `name` null: all topics. */
  "topics.usage": Call<{ readonly name: string | null }, WithGaps<TopicUsage>>
  /** Null: there is no such topic. */
  "topics.describe": Call<Named, DescribedTopic | null>
  "topics.partitions": Call<Named, WithGaps<PartitionRow>>
  "topics.defaults": Call<Nothing, TopicDefaults>
  "topics.create": Call<NewTopic, null>
  /** `partitions` is the new total. */
  "topics.addPartitions": Call<Named & { readonly partitions: number }, null>
  /** `only` null: all records of all partitions. */
  "topics.deleteRecords": Call<
    Named & { readonly only: { readonly partition: number; readonly before: number } | null },
    null
  >
  "topics.delete": Call<Named, null>
}
