/** Declares the broker settings of logs and log directories. */
import { live, none, restart } from "../config-entry.js"

export const logSettings = [
  live("compression.gzip.level", "int", "-1", {
    text: "Level used when the broker compresses with gzip.",
    valid: "[1,...,9] or -1",
  }),
  none("compression.lz4.level", "int", "9", {
    text: "Level used when the broker compresses with lz4.",
    valid: "[1,...,17]",
    updateMode: "cluster-wide",
  }),
  live("compression.type", "string", "producer", {
    text: "Compression of stored batches; `producer` keeps that of the producer.",
    valid: "[uncompressed, zstd, lz4, snappy, gzip, producer]",
  }),
  live("compression.zstd.level", "int", "3", {
    text: "Level used when the broker compresses with zstd.",
    valid: "[-131072,...,22]",
  }),
  live("cordoned.log.dirs", "list", "", {
    text: "Directories of `log.dirs` that get no new replicas; `*` means all. `ottla cluster drain` sets it.",
    nullAllowed: true,
    updateMode: "per-broker",
  }),
  live("log.cleaner.backoff.ms", "long", "15000", {
    text: "Pause of the log cleaner when nothing has to be compacted.",
    valid: "[0,...]",
  }),
  live("log.cleaner.dedupe.buffer.size", "long", "134217728", { text: "Memory of the log cleaner for keys." }),
  live("log.cleaner.delete.retention.ms", "long", "86400000", {
    text: "How long a compacted topic keeps deletion markers.",
    valid: "[0,...]",
  }),
  restart("log.cleaner.enable", "boolean", "true", { text: "Enables the log cleaner." }),
  live("log.cleaner.io.buffer.load.factor", "double", "0.9", {
    text: "How full the key memory of the log cleaner may be.",
  }),
  live("log.cleaner.io.buffer.size", "int", "524288", {
    text: "Memory of the log cleaner for reading and writing.",
    valid: "[0,...]",
  }),
  live("log.cleaner.io.max.bytes.per.second", "double", "1.7976931348623157E308", {
    text: "Largest read and write rate of the log cleaner.",
  }),
  live("ottla.log.check.bytes.per.second", "long", "5000000", {
    text: "Rate at which a node checks the stored records of each log directory for damage. Its brokers get equal shares. 0 pauses the check.",
    valid: "[0,...]",
  }),
  live("log.cleaner.max.compaction.lag.ms", "long", "9223372036854775807", {
    text: "Longest time before a record becomes subject to compaction.",
    valid: "[1,...]",
  }),
  live("log.cleaner.min.cleanable.ratio", "double", "0.5", {
    text: "Share of a log that must be uncompacted before the log is compacted.",
    valid: "[0,...,1]",
  }),
  live("log.cleaner.min.compaction.lag.ms", "long", "0", {
    text: "Shortest time that a record stays uncompacted.",
    valid: "[0,...]",
  }),
  none("log.cleaner.threads", "int", "1", {
    text: "Number of threads of the log cleaner.",
    valid: "[0,...]",
    updateMode: "cluster-wide",
  }),
  live("log.cleanup.policy", "list", "delete", {
    text: "What happens to old segments: `delete`, `compact` or both.",
    valid: "[compact, delete]",
  }),
  restart("log.dir", "list", "/tmp/kafka-logs", {
    text: "The log directory, if `log.dirs` is not set.",
    emptyAllowed: false,
  }),
  none("log.dir.failure.timeout.ms", "long", "30000", {
    text: "A broker stops if it cannot report a failed log directory to the controller within this time.",
    valid: "[1,...]",
  }),
  restart("log.dirs", "list", null, {
    text: "Directories for the data, separated by commas.",
    emptyAllowed: false,
    nullAllowed: true,
    ottlaDefault: "data",
  }),
  live("log.flush.interval.messages", "long", "9223372036854775807", {
    text: "Number of records after which a log is synced, whatever the flush policy.",
    valid: "[1,...]",
  }),
  live("log.flush.interval.ms", "long", null, {
    text: "Longest time that a record stays unsynced, whatever the flush policy.",
  }),
  restart("log.flush.offset.checkpoint.interval.ms", "int", "60000", {
    text: "Time between checkpoints of how far the logs are synced.",
    valid: "[0,...]",
  }),
  restart("log.flush.scheduler.interval.ms", "long", "9223372036854775807", {
    text: "Time between checks whether a log must be synced.",
  }),
  restart("log.flush.start.offset.checkpoint.interval.ms", "int", "60000", {
    text: "Time between checkpoints of where the logs start.",
    valid: "[0,...]",
  }),
  live("log.index.interval.bytes", "int", "4096", {
    text: "Number of bytes between two entries of an index.",
    valid: "[0,...]",
  }),
  live("log.index.size.max.bytes", "int", "10485760", { text: "Largest size of an index file.", valid: "[4,...]" }),
  none("log.initial.task.delay.ms", "long", "30000", {
    text: "Delay of the first background task of the logs after a start.",
    valid: "[0,...]",
    internal: true,
  }),
  live("log.message.timestamp.after.max.ms", "long", "3600000", {
    text: "How far the timestamp of a record may be ahead of the broker's clock.",
    valid: "[0,...]",
  }),
  live("log.message.timestamp.before.max.ms", "long", "9223372036854775807", {
    text: "How far the timestamp of a record may be behind the broker's clock.",
    valid: "[0,...]",
  }),
  live("log.message.timestamp.type", "string", "CreateTime", {
    text: "Timestamp of records: `CreateTime` of the producer or `LogAppendTime` of the broker.",
    valid: "[CreateTime, LogAppendTime]",
  }),
  none("log.preallocate", "boolean", "false", {
    text: "Reserves the disk space of a segment when it is created.",
    updateMode: "cluster-wide",
  }),
  live("log.retention.bytes", "long", "-1", {
    text: "Size of a partition above which its oldest segments are deleted; -1 is unlimited.",
  }),
  restart("log.retention.check.interval.ms", "long", "300000", {
    text: "Time between checks for segments that can be deleted.",
    valid: "[1,...]",
  }),
  restart("log.retention.hours", "int", "168", { text: "How many hours records are kept; -1 is unlimited." }),
  restart("log.retention.minutes", "int", null, {
    text: "How many minutes records are kept; has priority over `log.retention.hours`.",
  }),
  live("log.retention.ms", "long", null, {
    text: "How many milliseconds records are kept; has priority over `log.retention.minutes`.",
  }),
  restart("log.roll.hours", "int", "168", {
    text: "Age in hours at which a new segment is started.",
    valid: "[1,...]",
  }),
  restart("log.roll.jitter.hours", "int", "0", {
    text: "Largest random reduction of `log.roll.hours`.",
    valid: "[0,...]",
  }),
  live("log.roll.jitter.ms", "long", null, { text: "Largest random reduction of `log.roll.ms`." }),
  live("log.roll.ms", "long", null, {
    text: "Age at which a new segment is started; has priority over `log.roll.hours`.",
  }),
  live("log.segment.bytes", "int", "1073741824", {
    text: "Size at which a new segment is started.",
    valid: "[1048576,...]",
  }),
  live("log.segment.delete.delay.ms", "long", "60000", {
    text: "Delay before the files of a deleted segment are removed.",
    valid: "[0,...]",
  }),
  live("message.max.bytes", "int", "1048588", { text: "Largest size of a record batch.", valid: "[0,...]" }),
  restart("num.recovery.threads.per.data.dir", "int", "2", {
    text: "Number of logs of a directory that are opened at the same time at a start; at least 8 are.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
    usesStoredValue: true,
  }),
  live("ottla.batch.validation", "string", "records", {
    text: "What the broker checks in a compressed batch: `records` decompresses it and checks each record, `header` checks only the checksum and the header.",
    valid: "[records, header]",
  }),
  live("ottla.flush.policy", "string", "flush", {
    text: "When a record is acknowledged: `flush` on disk, `replicated` in the operating system's cache, `memory` in the broker.",
    valid: "[flush, replicated, memory]",
  }),
  restart("ottla.log.dir.reserve.bytes", "long", "-1", {
    text: "Disk space that each log directory holds for metadata, offsets and deletions. Producers are refused when less than the same amount is free. -1: a tenth of a small disk, 64 MiB up to 256 GiB, and 1 GiB from 4 TiB on. 0: no reserve. At most a quarter of the disk is held.",
    valid: "[-1,...]",
  }),
  restart("ottla.hot.cache.bytes", "long", "134217728", {
    text: "Memory for recently written records, from which consumers and followers are served. Batches of 512 KiB or more are served from the page cache. With little memory the default is lower.",
    valid: "[0,...]",
  }),
] as const
