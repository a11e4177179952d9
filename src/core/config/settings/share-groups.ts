/** Declares the broker settings of share groups and their coordinator. */
import { live, none, restart } from "../config-entry.js"

export const shareGroupSettings = [
  live("errors.deadletterqueue.auto.create.topics.enable", "boolean", "false", {
    text: "Creates the topic in `errors.deadletterqueue.topic.name` of a share group for its first dead letter.",
  }),
  live("errors.deadletterqueue.topic.name.prefix", "string", "dlq.", {
    text: "How the name in `errors.deadletterqueue.topic.name` of a share group must begin. Empty: any name is allowed.",
  }),
  live("group.share.assignment.interval.ms", "int", "1000", {
    text: "Shortest time between two assignments of a share group.",
    valid: "[0,...]",
  }),
  restart("group.share.assignors", "list", "simple", { text: "Assignors of share groups.", emptyAllowed: false }),
  restart("group.share.delivery.count.limit", "int", "5", {
    text: "How often a record is delivered to a share group before it is given up.",
    valid: "[2,...,10]",
  }),
  restart("group.share.heartbeat.interval.ms", "int", "5000", {
    text: "Time between heartbeats of members of share groups.",
    valid: "[1,...]",
  }),
  none("group.share.initialize.retry.interval.ms", "int", "30000", {
    text: "Pause before the state of a share partition is initialized again.",
    valid: "[1,...]",
    internal: true,
  }),
  restart("group.share.max.assignment.interval.ms", "int", "15000", {
    text: "Largest allowed value of `share.assignment.interval.ms` of a group.",
    valid: "[0,...]",
  }),
  restart("group.share.max.delivery.count.limit", "int", "10", {
    text: "Largest allowed value of `share.delivery.count.limit` of a group.",
    valid: "[5,...,25]",
  }),
  restart("group.share.max.heartbeat.interval.ms", "int", "15000", {
    text: "Largest allowed value of `share.heartbeat.interval.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.share.max.partition.max.record.locks", "int", "4000", {
    text: "Largest allowed value of `share.partition.max.record.locks` of a group.",
    valid: "[2000,...,10000]",
  }),
  restart("group.share.max.record.lock.duration.ms", "int", "60000", {
    text: "Largest allowed value of `share.record.lock.duration.ms` of a group.",
    valid: "[30000,...,3600000]",
  }),
  restart("group.share.max.session.timeout.ms", "int", "60000", {
    text: "Largest allowed value of `share.session.timeout.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.share.max.share.sessions", "int", "2000", {
    text: "Largest number of share sessions of a broker.",
    valid: "[1,...]",
  }),
  restart("group.share.max.size", "int", "200", {
    text: "Largest number of members of a share group.",
    valid: "[1,...,1000]",
  }),
  restart("group.share.min.assignment.interval.ms", "int", "0", {
    text: "Smallest allowed value of `share.assignment.interval.ms` of a group.",
    valid: "[0,...]",
  }),
  restart("group.share.min.delivery.count.limit", "int", "2", {
    text: "Smallest allowed value of `share.delivery.count.limit` of a group.",
    valid: "[2,...,5]",
  }),
  restart("group.share.min.heartbeat.interval.ms", "int", "5000", {
    text: "Smallest allowed value of `share.heartbeat.interval.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.share.min.partition.max.record.locks", "int", "100", {
    text: "Smallest allowed value of `share.partition.max.record.locks` of a group.",
    valid: "[100,...,2000]",
  }),
  restart("group.share.min.record.lock.duration.ms", "int", "15000", {
    text: "Smallest allowed value of `share.record.lock.duration.ms` of a group.",
    valid: "[1000,...,30000]",
  }),
  restart("group.share.min.session.timeout.ms", "int", "45000", {
    text: "Smallest allowed value of `share.session.timeout.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.share.partition.max.record.locks", "int", "2000", {
    text: "Largest number of records of a share partition that are being processed.",
    valid: "[100,...,10000]",
  }),
  none("group.share.persister.class.name", "string", "org.apache.kafka.server.share.persister.DefaultStatePersister", {
    text: "Java class that stores the state of share groups.",
    internal: true,
  }),
  restart("group.share.record.lock.duration.ms", "int", "30000", {
    text: "How long a consumer of a share group may process a record.",
    valid: "[1000,...,3600000]",
  }),
  restart("group.share.session.timeout.ms", "int", "45000", {
    text: "A member of a share group is removed after this time without a heartbeat.",
    valid: "[1,...]",
  }),
  none("share.coordinator.append.linger.ms", "int", "-1", {
    text: "How long the share coordinator collects records for one batch; -1 decides automatically.",
    valid: "[-1,...]",
  }),
  none("share.coordinator.cached.buffer.max.bytes", "int", "1048588", {
    text: "Largest write buffer that the share coordinator keeps for reuse.",
    valid: "[524288,...]",
    updateMode: "cluster-wide",
  }),
  restart("share.coordinator.cold.partition.snapshot.interval.ms", "int", "300000", {
    text: "Time between snapshots of share partitions without changes.",
    valid: "[1,...]",
    internal: true,
  }),
  none("share.coordinator.load.buffer.size", "int", "5242880", {
    text: "Size of a read when the share coordinator loads its state.",
    valid: "[1,...]",
  }),
  restart("share.coordinator.snapshot.update.records.per.snapshot", "int", "500", {
    text: "Number of updates of a share partition between two snapshots.",
    valid: "[0,...,500]",
  }),
  none("share.coordinator.state.topic.compression.codec", "int", "0", {
    text: "Compression of the state topic of share groups.",
  }),
  restart("share.coordinator.state.topic.min.isr", "short", "2", {
    text: "`min.insync.replicas` of the state topic of share groups.",
    valid: "[1,...]",
  }),
  restart("share.coordinator.state.topic.num.partitions", "int", "50", {
    text: "Number of partitions of the state topic of share groups.",
    valid: "[1,...]",
  }),
  restart("share.coordinator.state.topic.prune.interval.ms", "int", "300000", {
    text: "Time between deletions of old records of the state topic of share groups.",
    valid: "[1,...]",
    internal: true,
  }),
  restart("share.coordinator.state.topic.replication.factor", "short", "3", {
    text: "Number of replicas of the state topic of share groups.",
    valid: "[1,...]",
  }),
  restart("share.coordinator.state.topic.segment.bytes", "int", "104857600", {
    text: "Segment size of the state topic of share groups.",
    valid: "[1,...]",
  }),
  none("share.coordinator.threads", "int", "1", {
    text: "Number of threads of the share coordinator.",
    valid: "[1,...]",
  }),
  restart("share.coordinator.write.timeout.ms", "int", "5000", {
    text: "Time limit for storing the state of a share group.",
    valid: "[1,...]",
  }),
  none("share.fetch.purgatory.purge.interval.requests", "int", "1000", {
    text: "Number of finished ShareFetch requests after which their memory is released.",
  }),
  live("ottla.queue.retention.extra.ms", "long", "604800000", {
    text: "How much longer than `retention.ms` a queue keeps a ready job. Then the job becomes a dead letter.",
    valid: "[0,...]",
  }),
  live("ottla.queue.unique.keys.max", "int", "2000000", {
    text: "Memory of a broker for the keys, priorities and outcomes of jobs, in units of 512 bytes. Unless it is set, it also follows the limits of heap and memory. A queue with more jobs is slower.",
    valid: "[0,...,8000000]",
  }),
] as const
