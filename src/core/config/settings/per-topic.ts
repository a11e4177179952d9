/** Declares the settings of a topic: Kafka's, and then Ottla's own. */
import { live, none } from "../config-entry.js"

const subjectStrategies = ["TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"] as const
export type SubjectStrategy = (typeof subjectStrategies)[number]
const strategyClasses = subjectStrategies.map((name) => `io.confluent.kafka.serializers.subject.${name}`)

export const perTopicSettings = [
  live("cleanup.policy", "list", "delete", {
    text: "What happens to old segments: `delete`, `compact` or both.",
    valid: "[compact, delete]",
    serverDefault: "log.cleanup.policy",
  }),
  live("compression.gzip.level", "int", "-1", {
    text: "Level used when the broker compresses with gzip.",
    valid: "[1,...,9] or -1",
    serverDefault: "compression.gzip.level",
  }),
  none("compression.lz4.level", "int", "9", {
    text: "Level used when the broker compresses with lz4.",
    valid: "[1,...,17]",
    serverDefault: "compression.lz4.level",
  }),
  live("compression.type", "string", "producer", {
    text: "Compression of stored batches; `producer` keeps that of the producer.",
    valid: "[uncompressed, zstd, lz4, snappy, gzip, producer]",
    serverDefault: "compression.type",
  }),
  live("compression.zstd.level", "int", "3", {
    text: "Level used when the broker compresses with zstd.",
    valid: "[-131072,...,22]",
    serverDefault: "compression.zstd.level",
  }),
  live("delete.retention.ms", "long", "86400000", {
    text: "How long a compacted topic keeps deletion markers.",
    valid: "[0,...]",
    serverDefault: "log.cleaner.delete.retention.ms",
  }),
  live("errors.deadletterqueue.group.enable", "boolean", "false", {
    text: "Share groups may have this topic as their `errors.deadletterqueue.topic.name`.",
  }),
  live("file.delete.delay.ms", "long", "60000", {
    text: "Delay before the files of a deleted segment are removed.",
    valid: "[0,...]",
    serverDefault: "log.segment.delete.delay.ms",
  }),
  live("flush.messages", "long", "9223372036854775807", {
    text: "Number of records after which the log is synced, whatever the flush policy.",
    valid: "[1,...]",
    serverDefault: "log.flush.interval.messages",
  }),
  live("flush.ms", "long", "9223372036854775807", {
    text: "Longest time that a record stays unsynced, whatever the flush policy.",
    valid: "[0,...]",
    serverDefault: "log.flush.interval.ms",
    synonyms: ["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
  }),
  live("follower.replication.throttled.replicas", "list", "", {
    text: "Replicas whose followers are throttled, as `partition:broker`, separated by commas, or `*`.",
    valid: "[partitionId]:[brokerId],[partitionId]:[brokerId],...",
  }),
  live("index.interval.bytes", "int", "4096", {
    text: "Number of bytes between two entries of an index.",
    valid: "[0,...]",
    serverDefault: "log.index.interval.bytes",
  }),
  live("internal.segment.bytes", "int", null, { text: "Segment size in tests.", internal: true }),
  live("leader.replication.throttled.replicas", "list", "", {
    text: "Replicas whose leaders are throttled, as `partition:broker`, separated by commas, or `*`.",
    valid: "[partitionId]:[brokerId],[partitionId]:[brokerId],...",
  }),
  live("local.retention.bytes", "long", "-2", {
    text: "Size that a tiered partition may have on the local disk; -2 uses `retention.bytes`.",
    valid: "[-2,...]",
    serverDefault: "log.local.retention.bytes",
  }),
  live("local.retention.ms", "long", "-2", {
    text: "Time that a tiered partition keeps segments on the local disk; -2 uses `retention.ms`.",
    valid: "[-2,...]",
    serverDefault: "log.local.retention.ms",
  }),
  live("max.compaction.lag.ms", "long", "9223372036854775807", {
    text: "Longest time before a record becomes subject to compaction.",
    valid: "[1,...]",
    serverDefault: "log.cleaner.max.compaction.lag.ms",
  }),
  live("max.message.bytes", "int", "1048588", {
    text: "Largest size of a record batch.",
    valid: "[0,...]",
    serverDefault: "message.max.bytes",
  }),
  live("message.timestamp.after.max.ms", "long", "3600000", {
    text: "How far the timestamp of a record may be ahead of the broker's clock.",
    valid: "[0,...]",
    serverDefault: "log.message.timestamp.after.max.ms",
  }),
  live("message.timestamp.before.max.ms", "long", "9223372036854775807", {
    text: "How far the timestamp of a record may be behind the broker's clock.",
    valid: "[0,...]",
    serverDefault: "log.message.timestamp.before.max.ms",
  }),
  live("message.timestamp.type", "string", "CreateTime", {
    text: "Timestamp of records: `CreateTime` of the producer or `LogAppendTime` of the broker.",
    valid: "[CreateTime, LogAppendTime]",
    serverDefault: "log.message.timestamp.type",
  }),
  live("min.cleanable.dirty.ratio", "double", "0.5", {
    text: "Share of a log that must be uncompacted before the log is compacted.",
    valid: "[0,...,1]",
    serverDefault: "log.cleaner.min.cleanable.ratio",
  }),
  live("min.compaction.lag.ms", "long", "0", {
    text: "Shortest time that a record stays uncompacted.",
    valid: "[0,...]",
    serverDefault: "log.cleaner.min.compaction.lag.ms",
  }),
  live("min.insync.replicas", "int", "1", {
    text: "Number of in-sync replicas that a record with `acks=all` needs. If nobody has set it, it is 2 for three or more replicas.",
    valid: "[1,...]",
    serverDefault: "min.insync.replicas",
  }),
  none("preallocate", "boolean", "false", {
    text: "Reserves the disk space of a segment when it is created.",
    serverDefault: "log.preallocate",
  }),
  live("remote.log.copy.disable", "boolean", "false", { text: "Stops copying segments to remote storage." }),
  live("remote.log.delete.on.disable", "boolean", "false", {
    text: "Deletes the remote data when tiered storage is disabled.",
  }),
  live("remote.storage.enable", "boolean", "false", { text: "Enables tiered storage for the topic." }),
  live("retention.bytes", "long", "-1", {
    text: "Size of a partition above which its oldest segments are deleted; -1 is unlimited.",
    serverDefault: "log.retention.bytes",
  }),
  live("retention.ms", "long", "604800000", {
    text: "How long records are kept; -1 is unlimited.",
    valid: "[-1,...]",
    serverDefault: "log.retention.ms",
    synonyms: ["log.retention.ms", "log.retention.minutes * 60000", "log.retention.hours * 3600000"],
  }),
  live("segment.bytes", "int", "1073741824", {
    text: "Size at which a new segment is started.",
    valid: "[1048576,...]",
    serverDefault: "log.segment.bytes",
  }),
  live("segment.index.bytes", "int", "10485760", {
    text: "Largest size of an index file.",
    valid: "[4,...]",
    serverDefault: "log.index.size.max.bytes",
  }),
  live("segment.jitter.ms", "long", "0", {
    text: "Largest random reduction of `segment.ms`.",
    valid: "[0,...]",
    serverDefault: "log.roll.jitter.ms",
    synonyms: ["log.roll.jitter.ms", "log.roll.jitter.hours * 3600000"],
  }),
  live("segment.ms", "long", "604800000", {
    text: "Age at which a new segment is started.",
    valid: "[1,...]",
    serverDefault: "log.roll.ms",
    synonyms: ["log.roll.ms", "log.roll.hours * 3600000"],
  }),
  live("unclean.leader.election.enable", "boolean", "false", {
    text: "Allows a replica that lacks records to become the leader if there is no other.",
    serverDefault: "unclean.leader.election.enable",
  }),
  live("ottla.batch.validation", "string", "records", {
    text: "What the broker checks in a compressed batch: `records` decompresses it and checks each record, `header` checks only the checksum and the header.",
    valid: "[records, header]",
    serverDefault: "ottla.batch.validation",
  }),
  live("ottla.flush.policy", "string", "flush", {
    text: "When a record is acknowledged: `flush` on disk, `replicated` in the operating system's cache, `memory` in the broker.",
    valid: "[flush, replicated, memory]",
    serverDefault: "ottla.flush.policy",
  }),
  live("ottla.queue.results.of", "string", "", {
    text: "The queue whose results the topic has. Brokers store outcomes only in a topic that names their group.",
    internal: true,
  }),
  live("mirror.support.unclean.leader.election", "boolean", "false", {
    text: "Lets a mirror save and remove the records that its source has lost, instead of failing.",
    internal: true,
  }),
  // Apache Kafka does not have these settings of Confluent's broker, so they are listed only if they are set.
  live("confluent.key.schema.validation", "boolean", "false", {
    text: "Refuses records whose key has no id of a registered schema.",
    internal: true,
  }),
  live("confluent.key.subject.name.strategy", "string", strategyClasses[0]!, {
    text: "Names the subject in which the schema of a key must be.",
    valid: `[${strategyClasses.join(", ")}]`,
    internal: true,
  }),
  live("confluent.value.schema.validation", "boolean", "false", {
    text: "Refuses records whose value has no id of a registered schema.",
    internal: true,
  }),
  live("confluent.value.subject.name.strategy", "string", strategyClasses[0]!, {
    text: "Names the subject in which the schema of a value must be.",
    valid: `[${strategyClasses.join(", ")}]`,
    internal: true,
  }),
] as const
