/**
 * Converts the settings of a topic from text to a `LogConfig`, the typed object that the logs of its partitions use.
 *
 * All numbers are finite. A disabled limit has Kafka's value: -1 for retention, and the largest long (rounded to 2^63)
 * for intervals. Also checks that the settings of a topic do not contradict each other.
 */
import type { CompressionType } from "../protocol/batch-header.js"
import { type BrokerLayers, type ConfigValues, topicConfigText } from "./config-layers.js"
import type { SubjectStrategy } from "./settings/per-topic.js"

/**
 * When a record counts for the high watermark. `flush`: when it is on the disk. `replicated`: when it is appended, as
 * in Apache Kafka; a power cut of all replicas can lose it. `memory`: like `replicated`, without syncs when a segment
 * or the log is closed.
 */
export type FlushPolicy = "flush" | "replicated" | "memory"

export type TimestampType = "CreateTime" | "LogAppendTime"

export interface SchemaRule {
  readonly part: "key" | "value"
  readonly strategy: SubjectStrategy
}

export interface LogConfig {
  /** Largest size of a segment in bytes; also the largest batch. `segment.bytes` */
  readonly segmentBytes: number
  /** A new segment starts when the timestamps of batches are this far apart. `segment.ms` */
  readonly segmentMs: number
  /** Largest random reduction of `segmentMs`, so that segments do not all end at the same time. `segment.jitter.ms` */
  readonly segmentJitterMs: number
  /** Largest size of the offset index, and of the time index, in bytes. `segment.index.bytes` */
  readonly segmentIndexBytes: number
  /** Bytes of log between two index entries. `index.interval.bytes` */
  readonly indexIntervalBytes: number
  /** -1: no limit. `retention.ms` */
  readonly retentionMs: number
  /** Per partition; -1: no limit. `retention.bytes` */
  readonly retentionBytes: number
  /** `remote.storage.enable`. It has an effect only on a broker with tiered storage, and is false with `compact`. */
  readonly remoteStorage: boolean
  /** `remote.log.copy.disable` */
  readonly remoteCopyDisabled: boolean
  /** -1: no limit. Never more than `retentionMs`. `local.retention.ms` */
  readonly localRetentionMs: number
  /** -1: no limit. Never more than `retentionBytes`. `local.retention.bytes` */
  readonly localRetentionBytes: number
  /** Time between renaming a file to `.deleted` and deleting it. `file.delete.delay.ms` */
  readonly fileDeleteDelayMs: number
  /** Largest batch as sent, header included. `max.message.bytes` */
  readonly maxMessageBytes: number
  /** Both, one or neither may be set, because an empty `cleanup.policy` is valid. */
  readonly cleanupPolicy: { readonly delete: boolean; readonly compact: boolean }
  readonly timestampType: TimestampType
  /**
   * How far the timestamp of a record may be before or after the broker's clock.
   * `message.timestamp.{before,after}.max.ms`
   */
  readonly timestampBeforeMaxMs: number
  readonly timestampAfterMaxMs: number
  /** `producer` keeps the producer's compression. Kafka's `uncompressed` is `none` here. */
  readonly compressionType: CompressionType | "producer"
  readonly compressionGzipLevel: number
  readonly compressionLz4Level: number
  readonly compressionZstdLevel: number
  /** The parts of a record that must have the id of a registered schema. `confluent.value.schema.validation` */
  readonly schemaRules: readonly SchemaRule[]
  /** `ottla.batch.validation` */
  readonly batchValidation: "records" | "header"
  /** `ottla.flush.policy` */
  readonly flushPolicy: FlushPolicy
  /**
   * Number of records, and milliseconds, after which a log is synced under every policy. `flush.messages`, `flush.ms`
   */
  readonly flushMessages: number
  readonly flushMs: number
  readonly minInsyncReplicas: number
  readonly uncleanLeaderElectionEnable: boolean
  /** How long compaction keeps a tombstone. `delete.retention.ms` */
  readonly deleteRetentionMs: number
  readonly minCleanableDirtyRatio: number
  readonly minCompactionLagMs: number
  readonly maxCompactionLagMs: number
}

/** Kafka 4.4's defaults with Ottla's flush policy. */
export const defaultLogConfig: LogConfig = {
  segmentBytes: 1073741824,
  segmentMs: 604800000,
  segmentJitterMs: 0,
  segmentIndexBytes: 10485760,
  indexIntervalBytes: 4096,
  retentionMs: 604800000,
  retentionBytes: -1,
  remoteStorage: false,
  remoteCopyDisabled: false,
  localRetentionMs: 604800000,
  localRetentionBytes: -1,
  fileDeleteDelayMs: 60000,
  maxMessageBytes: 1048588,
  cleanupPolicy: { delete: true, compact: false },
  timestampType: "CreateTime",
  timestampBeforeMaxMs: 2 ** 63,
  timestampAfterMaxMs: 3600000,
  compressionType: "producer",
  compressionGzipLevel: -1,
  compressionLz4Level: 9,
  compressionZstdLevel: 3,
  schemaRules: [],
  batchValidation: "records",
  flushPolicy: "flush",
  flushMessages: 2 ** 63,
  flushMs: 2 ** 63,
  minInsyncReplicas: 1,
  uncleanLeaderElectionEnable: false,
  deleteRetentionMs: 86400000,
  minCleanableDirtyRatio: 0.5,
  minCompactionLagMs: 0,
  maxCompactionLagMs: 2 ** 63,
}

/**
 * Why the settings of a topic contradict each other, including inherited ones. Undefined if they do not. Source:
 * Kafka's LogConfig.validateValues.
 */
export function topicConfigConflict(layers: BrokerLayers, overrides: ConfigValues): string | undefined {
  const [min, max] = ["min.compaction.lag.ms", "max.compaction.lag.ms"].map((name) => ({
    name,
    value: topicConfigText(layers, overrides, name) ?? "",
  }))
  return BigInt(min!.value) <= BigInt(max!.value)
    ? undefined
    : `conflict topic config setting ${min!.name} (${min!.value}) > ${max!.name} (${max!.value})`
}

/** A change of the broker's defaults can put a local limit above the total one. */
function localLimit(local: number, total: number): number {
  if (local < 0) return Math.max(total, -1)
  return total < 0 ? local : Math.min(local, total)
}

/**
 * The settings of a topic's logs. `overrides` are the validated settings of the topic; all others come from the broker.
 */
export function logConfigOf(layers: BrokerLayers, overrides: ConfigValues): LogConfig {
  const text = (name: string): string => topicConfigText(layers, overrides, name) ?? ""
  const number = (name: string): number => Number(text(name))
  const flag = (name: string): boolean => text(name).trim().toLowerCase() === "true"
  const policies = text("cleanup.policy").split(",")
  const compressionType = text("compression.type")
  return {
    // A test can use smaller segments than Kafka allows, with the internal setting.
    segmentBytes: Number(topicConfigText(layers, overrides, "internal.segment.bytes") ?? text("segment.bytes")),
    segmentMs: number("segment.ms"),
    segmentJitterMs: number("segment.jitter.ms"),
    segmentIndexBytes: number("segment.index.bytes"),
    indexIntervalBytes: number("index.interval.bytes"),
    retentionMs: Math.max(number("retention.ms"), -1),
    retentionBytes: number("retention.bytes"),
    remoteStorage: flag("remote.storage.enable") && !policies.includes("compact"),
    remoteCopyDisabled: flag("remote.log.copy.disable"),
    localRetentionMs: localLimit(number("local.retention.ms"), number("retention.ms")),
    localRetentionBytes: localLimit(number("local.retention.bytes"), number("retention.bytes")),
    fileDeleteDelayMs: number("file.delete.delay.ms"),
    maxMessageBytes: number("max.message.bytes"),
    cleanupPolicy: { delete: policies.includes("delete"), compact: policies.includes("compact") },
    timestampType: text("message.timestamp.type") as TimestampType,
    timestampBeforeMaxMs: number("message.timestamp.before.max.ms"),
    timestampAfterMaxMs: number("message.timestamp.after.max.ms"),
    compressionType: compressionType === "uncompressed" ? "none" : (compressionType as CompressionType | "producer"),
    compressionGzipLevel: number("compression.gzip.level"),
    compressionLz4Level: number("compression.lz4.level"),
    compressionZstdLevel: number("compression.zstd.level"),
    schemaRules: (["key", "value"] as const)
      .filter((part) => flag(`confluent.${part}.schema.validation`))
      .map((part) => ({
        part,
        strategy: text(`confluent.${part}.subject.name.strategy`).split(".").at(-1) as SubjectStrategy,
      })),
    batchValidation: text("ottla.batch.validation") as LogConfig["batchValidation"],
    flushPolicy: text("ottla.flush.policy") as FlushPolicy,
    flushMessages: number("flush.messages"),
    flushMs: number("flush.ms"),
    minInsyncReplicas: number("min.insync.replicas"),
    uncleanLeaderElectionEnable: flag("unclean.leader.election.enable"),
    deleteRetentionMs: number("delete.retention.ms"),
    minCleanableDirtyRatio: number("min.cleanable.dirty.ratio"),
    minCompactionLagMs: number("min.compaction.lag.ms"),
    maxCompactionLagMs: number("max.compaction.lag.ms"),
  }
}
