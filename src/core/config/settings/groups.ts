/** Declares the broker settings of consumer groups, streams groups and committed offsets. */
import { live, none, restart } from "../config-entry.js"

export const groupSettings = [
  live("group.consumer.assignment.interval.ms", "int", "1000", {
    text: "Shortest time between two assignments of a consumer protocol group.",
    valid: "[0,...]",
  }),
  restart("group.consumer.assignors", "list", "uniform,range", {
    text: "Assignors of the consumer protocol; the first one is the default.",
    emptyAllowed: false,
  }),
  restart("group.consumer.heartbeat.interval.ms", "int", "5000", {
    text: "Time between heartbeats of members of the consumer protocol.",
    valid: "[1,...]",
  }),
  restart("group.consumer.max.assignment.interval.ms", "int", "15000", {
    text: "Largest allowed value of `consumer.assignment.interval.ms` of a group.",
    valid: "[0,...]",
  }),
  restart("group.consumer.max.heartbeat.interval.ms", "int", "15000", {
    text: "Largest allowed value of `consumer.heartbeat.interval.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.consumer.max.session.timeout.ms", "int", "60000", {
    text: "Largest allowed value of `consumer.session.timeout.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.consumer.max.size", "int", "2147483647", {
    text: "Largest number of members of a consumer protocol group.",
    valid: "[1,...]",
  }),
  restart("group.consumer.migration.policy", "string", "bidirectional", {
    text: "Whether a group may change between the classic and the consumer protocol while it has members.",
    valid: "(case insensitive) [DISABLED, DOWNGRADE, UPGRADE, BIDIRECTIONAL]",
  }),
  restart("group.consumer.min.assignment.interval.ms", "int", "0", {
    text: "Smallest allowed value of `consumer.assignment.interval.ms` of a group.",
    valid: "[0,...]",
  }),
  restart("group.consumer.min.heartbeat.interval.ms", "int", "5000", {
    text: "Smallest allowed value of `consumer.heartbeat.interval.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.consumer.min.session.timeout.ms", "int", "45000", {
    text: "Smallest allowed value of `consumer.session.timeout.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.consumer.regex.refresh.interval.ms", "int", "600000", {
    text: "Time after which subscriptions by regular expression are compared with the topics again.",
    valid: "[10000,...]",
    internal: true,
  }),
  restart("group.consumer.session.timeout.ms", "int", "45000", {
    text: "A member of the consumer protocol is removed after this time without a heartbeat.",
    valid: "[1,...]",
  }),
  none("group.coordinator.append.linger.ms", "int", "-1", {
    text: "How long the group coordinator collects records for one batch; -1 decides automatically.",
    valid: "[-1,...]",
  }),
  none("group.coordinator.background.threads", "int", "2", {
    text: "Number of threads for background tasks of the group coordinator.",
    valid: "[1,...]",
  }),
  none("group.coordinator.cached.buffer.max.bytes", "int", "1048588", {
    text: "Largest write buffer that the group coordinator keeps for reuse.",
    valid: "[524288,...]",
    updateMode: "cluster-wide",
  }),
  restart("group.coordinator.rebalance.protocols", "list", "classic,consumer,streams", {
    text: "Group protocols that the broker supports.",
    valid: "[consumer, classic, share, streams]",
    emptyAllowed: false,
  }),
  none("group.coordinator.threads", "int", "4", {
    text: "Number of threads of the group coordinator.",
    valid: "[1,...]",
  }),
  restart("group.initial.rebalance.delay.ms", "int", "3000", {
    text: "How long a new classic group waits for more members before its first assignment.",
  }),
  restart("group.max.session.timeout.ms", "int", "1800000", {
    text: "Longest session timeout that a member of a classic group may request.",
  }),
  restart("group.max.size", "int", "2147483647", {
    text: "Largest number of members of a classic group.",
    valid: "[1,...]",
  }),
  restart("group.min.session.timeout.ms", "int", "6000", {
    text: "Shortest session timeout that a member of a classic group may request.",
  }),
  live("group.streams.assignment.interval.ms", "int", "1000", {
    text: "Shortest time between two assignments of a streams group.",
    valid: "[0,...]",
  }),
  restart("group.streams.heartbeat.interval.ms", "int", "5000", {
    text: "Time between heartbeats of members of streams groups.",
    valid: "[1,...]",
  }),
  restart("group.streams.initial.rebalance.delay.ms", "int", "3000", {
    text: "How long a new streams group waits for more members before its first assignment.",
    valid: "[0,...]",
  }),
  restart("group.streams.max.assignment.interval.ms", "int", "15000", {
    text: "Largest allowed value of `streams.assignment.interval.ms` of a group.",
    valid: "[0,...]",
  }),
  restart("group.streams.max.heartbeat.interval.ms", "int", "15000", {
    text: "Largest allowed value of `streams.heartbeat.interval.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.streams.max.session.timeout.ms", "int", "60000", {
    text: "Largest allowed value of `streams.session.timeout.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.streams.max.size", "int", "2147483647", {
    text: "Largest number of members of a streams group.",
    valid: "[1,...]",
  }),
  restart("group.streams.max.standby.replicas", "int", "2", {
    text: "Largest allowed value of `streams.num.standby.replicas` of a group.",
    valid: "[0,...]",
  }),
  restart("group.streams.min.assignment.interval.ms", "int", "0", {
    text: "Smallest allowed value of `streams.assignment.interval.ms` of a group.",
    valid: "[0,...]",
  }),
  restart("group.streams.min.heartbeat.interval.ms", "int", "5000", {
    text: "Smallest allowed value of `streams.heartbeat.interval.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.streams.min.session.timeout.ms", "int", "45000", {
    text: "Smallest allowed value of `streams.session.timeout.ms` of a group.",
    valid: "[1,...]",
  }),
  restart("group.streams.num.standby.replicas", "int", "0", {
    text: "Number of standby copies of each task of a streams group.",
    valid: "[0,...]",
  }),
  restart("group.streams.session.timeout.ms", "int", "45000", {
    text: "A member of a streams group is removed after this time without a heartbeat.",
    valid: "[1,...]",
  }),
  restart("offset.metadata.max.bytes", "int", "4096", {
    text: "Largest size of the text that a client stores with a committed offset.",
  }),
  restart("offsets.commit.timeout.ms", "int", "5000", {
    text: "Time limit for storing a committed offset on all in-sync replicas.",
    valid: "[1,...]",
  }),
  none("offsets.load.buffer.size", "int", "5242880", {
    text: "Size of a read when the group coordinator loads offsets.",
    valid: "[1,...]",
  }),
  restart("offsets.retention.check.interval.ms", "long", "600000", {
    text: "Time between checks for expired offsets.",
    valid: "[1,...]",
  }),
  restart("offsets.retention.minutes", "int", "525600", {
    text: "How long committed offsets are kept after a group has become empty, or after their commit if that is later.",
    valid: "[1,...]",
  }),
  none("offsets.topic.compression.codec", "int", "0", {
    text: "Compression of `__consumer_offsets`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.",
  }),
  restart("offsets.topic.num.partitions", "int", "50", {
    text: "Number of partitions of `__consumer_offsets`; counts when the topic is created.",
    valid: "[1,...]",
  }),
  restart("offsets.topic.replication.factor", "short", "3", {
    text: "Number of replicas of `__consumer_offsets`; counts when the topic is created. If not set: 3, or one per machine if there are fewer; the first group then waits up to 30 s for a broker that is stopping and 5 s for one that is not registered yet.",
    valid: "[1,...]",
  }),
  restart("offsets.topic.segment.bytes", "int", "104857600", {
    text: "Segment size of `__consumer_offsets`; counts when the topic is created.",
    valid: "[1,...]",
  }),
] as const
