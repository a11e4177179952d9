/** Declares the broker settings of replication and partition leaders. */
import { live, none, restart } from "../config-entry.js"

export const replicationSettings = [
  none("alter.log.dirs.replication.quota.window.num", "int", "11", {
    text: "Number of samples kept for the quota on moves between log directories.",
    valid: "[1,...]",
  }),
  none("alter.log.dirs.replication.quota.window.size.seconds", "int", "1", {
    text: "Length of a sample of the quota on moves between log directories.",
    valid: "[1,...]",
  }),
  restart("auto.leader.rebalance.enable", "boolean", "true", {
    text: "Returns partitions to their preferred leaders regularly, and when a fault of their node has ended.",
  }),
  live("follower.replication.throttled.rate", "long", "9223372036854775807", {
    text: "Bytes per second that the broker receives as a follower of throttled replicas.",
    valid: "[0,...]",
    dynamicOnly: true,
  }),
  restart("leader.imbalance.check.interval.seconds", "long", "300", {
    text: "Time between checks for partitions that are not led by their preferred leader.",
    valid: "[1,...]",
  }),
  live("leader.replication.throttled.rate", "long", "9223372036854775807", {
    text: "Bytes per second that the broker sends as the leader of throttled replicas.",
    valid: "[0,...]",
    dynamicOnly: true,
  }),
  live("min.insync.replicas", "int", "1", {
    text: "Number of in-sync replicas that a record with `acks=all` needs. If nobody has set it, it is 2 for three or more replicas.",
    valid: "[1,...]",
  }),
  live("mirror.replication.throttled.rate", "long", "9223372036854775807", {
    text: "Bytes per second that the broker fetches from the sources of all its exact mirrors.",
    valid: "[1,...]",
  }),
  none("num.replica.alter.log.dirs.threads", "int", null, {
    text: "Number of threads that move replicas between log directories.",
  }),
  none("num.replica.fetchers", "int", "1", {
    text: "Number of threads per leader that replicate.",
    valid: "[1,...]",
    updateMode: "cluster-wide",
  }),
  live("ottla.balancer.broker.absence.ms", "long", "1800000", {
    text: "The balancer replaces the replicas of a broker that has been absent for this time.",
    valid: "[1000,...]",
  }),
  live("ottla.balancer.delay.ms", "long", "60000", {
    text: "The balancer starts moves only if no broker has started or stopped, and nobody has reassigned replicas, for this time.",
    valid: "[1000,...]",
  }),
  live("ottla.balancer.enable", "boolean", null, {
    text: "Without a value, the cluster only makes missing copies: for a lost broker, and for topics that had too few machines. `true`: it also moves replicas to a new broker and away from a disk that is nearly full. `false`: it moves nothing.",
  }),
  live("ottla.balancer.replaced.brokers", "list", "", {
    text: "The balancer notes here which lost brokers get a share of the replicas when they return.",
    dynamicOnly: true,
  }),
  live("ottla.balancer.throttle.bytes.per.second", "long", "50000000", {
    text: "Unless the balancer is off, each node sends and receives at most this rate for new replicas. It also limits reassignments of operators that have no throttle.",
    valid: "[1,...]",
  }),
  none("replica.alter.log.dirs.io.max.bytes.per.second", "long", "9223372036854775807", {
    text: "Bytes per second for moves between log directories.",
    valid: "[0,...]",
    updateMode: "cluster-wide",
    dynamicOnly: true,
  }),
  restart("replica.fetch.backoff.ms", "int", "1000", {
    text: "Pause of a follower after a failed request to a leader.",
    valid: "[0,...]",
  }),
  restart("replica.fetch.max.bytes", "int", "1048576", {
    text: "Number of bytes per partition that a follower requests at once.",
    valid: "[0,...]",
  }),
  restart("replica.fetch.min.bytes", "int", "1", {
    text: "A leader responds to a follower when it has this number of bytes.",
  }),
  restart("replica.fetch.response.max.bytes", "int", "10485760", {
    text: "Largest size of one response to a follower. An in-sync follower requests at most 2 MiB for each started millisecond of the round trip to its leader, and one that catches up at most 2 MiB.",
    valid: "[0,...]",
  }),
  restart("replica.fetch.wait.max.ms", "int", "500", {
    text: "Longest time that a leader waits for new records before it responds to a follower.",
  }),
  restart("replica.high.watermark.checkpoint.interval.ms", "long", "5000", {
    text: "Time between checkpoints of the high watermarks.",
  }),
  restart("replica.lag.time.max.ms", "long", "30000", {
    text: "A follower leaves the in-sync replicas if it has not caught up within this time.",
  }),
  restart("replica.selector.class", "string", null, {
    text: "How consumers find a replica: `org.apache.kafka.common.replica.RackAwareReplicaSelector` sends them to their rack. `replica.fetch.wait.max.ms` limits the delay with which sparse records reach consumers of a follower.",
  }),
  none("replica.socket.receive.buffer.bytes", "int", "65536", {
    text: "Receive buffer of connections for replication.",
  }),
  restart("replica.socket.timeout.ms", "int", "30000", { text: "Time limit of a request for replication." }),
  none("replication.quota.window.num", "int", "11", {
    text: "Number of samples kept for replication quotas.",
    valid: "[1,...]",
  }),
  none("replication.quota.window.size.seconds", "int", "1", {
    text: "Length of a sample of replication quotas.",
    valid: "[1,...]",
  }),
  live("unclean.leader.election.enable", "boolean", "false", {
    text: "Allows a replica that lacks records to become the leader if there is no other.",
  }),
  restart("unclean.leader.election.interval.ms", "long", "300000", {
    text: "Time between checks for partitions that need such an election.",
    valid: "[1,...]",
    internal: true,
  }),
] as const
