/** Defines the calls for topics. */
import type { RecordCount } from "../../../core/base/record-count.js"
import type { Call, Nothing, Preview, Previewed } from "./calls.js"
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

/** The records before this are deleted. `value` is a time, or an offset of the partition. */
export type TrimTarget =
  | { readonly kind: "latest" }
  | { readonly kind: "time"; readonly value: number }
  | { readonly kind: "offset"; readonly partition: number; readonly value: number }

export interface Trim {
  readonly topicId: string
  /** The new start of each partition that loses something. */
  readonly starts: readonly { readonly partition: number; readonly offset: number }[]
}

type TopicPreview = Preview<{ readonly topicId: string; readonly partitions: number }>

/** A change returns when all brokers know it. */
export type TopicCalls = SettingCalls /** `partitions` is the new total. */ &
  Previewed<"topics.addPartitions", Named & { readonly partitions: number }, TopicPreview> &
  Previewed<
    "topics.deleteRecords",
    Named & { readonly before: TrimTarget },
    Preview<Trim> & {
      readonly count: RecordCount
      /** Sentences about the groups that still need these records. */
      readonly unfinished: readonly string[]
    },
    RecordCount
  > &
  Previewed<"topics.delete", Named, TopicPreview> & {
    "topics.list": Call<Nothing, { readonly topics: readonly ListedTopic[]; readonly mayCreate: boolean }>
    /** `name` null: all topics. */
    "topics.usage": Call<{ readonly name: string | null }, WithGaps<TopicUsage>>
    /** Null: there is no such topic. */
    "topics.describe": Call<Named, DescribedTopic | null>
    "topics.partitions": Call<Named, WithGaps<PartitionRow>>
    "topics.defaults": Call<Nothing, TopicDefaults>
    "topics.create": Call<NewTopic, null>
  }
