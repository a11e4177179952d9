/** Declares the settings of a group. */
import { live } from "../config-entry.js"

export const perGroupSettings = [
  live("consumer.assignment.interval.ms", "int", "1000", {
    text: "Shortest time between two assignments of the group.",
    valid: "[0,...]",
    serverDefault: "group.consumer.assignment.interval.ms",
  }),
  live("consumer.heartbeat.interval.ms", "int", "5000", {
    text: "Time between heartbeats of the members.",
    valid: "[1,...]",
    serverDefault: "group.consumer.heartbeat.interval.ms",
  }),
  live("consumer.session.timeout.ms", "int", "45000", {
    text: "A member is removed after this time without a heartbeat.",
    valid: "[1,...]",
    serverDefault: "group.consumer.session.timeout.ms",
  }),
  live("errors.deadletterqueue.copy.record.enable", "boolean", "false", {
    text: "The dead letters in `errors.deadletterqueue.topic.name` have the key and the value of their record.",
  }),
  live("errors.deadletterqueue.topic.name", "string", "", {
    text: "The topic that gets a dead letter for each record that the share group rejects or gives up. Empty: none.",
  }),
  live("share.assignment.interval.ms", "int", "1000", {
    text: "Shortest time between two assignments of the share group.",
    valid: "[0,...]",
    serverDefault: "group.share.assignment.interval.ms",
  }),
  live("share.auto.offset.reset", "string", "latest", {
    text: "Where a new share group starts: `latest`, `earliest` or `by_duration:` with an ISO 8601 duration.",
    valid: "[latest, earliest, by_duration:PnDTnHnMn.nS]",
  }),
  live("share.delivery.count.limit", "int", "5", {
    text: "How often a record is delivered before it is given up.",
    valid: "[2,...]",
    serverDefault: "group.share.delivery.count.limit",
  }),
  live("share.heartbeat.interval.ms", "int", "5000", {
    text: "Time between heartbeats of the members of the share group.",
    valid: "[1,...]",
    serverDefault: "group.share.heartbeat.interval.ms",
  }),
  live("share.isolation.level", "string", "read_uncommitted", {
    text: "Whether a share group reads records of open and aborted transactions.",
    valid: "[read_committed, read_uncommitted]",
  }),
  live("share.partition.max.record.locks", "int", "2000", {
    text: "Largest number of records of a partition that are being processed.",
    valid: "[100,...]",
    serverDefault: "group.share.partition.max.record.locks",
  }),
  live("share.record.lock.duration.ms", "int", "30000", {
    text: "How long a consumer may process a record.",
    valid: "[1000,...]",
    serverDefault: "group.share.record.lock.duration.ms",
  }),
  live("share.renew.acknowledge.enable", "boolean", "true", {
    text: "Allows a consumer to extend the time for a record.",
  }),
  live("share.session.timeout.ms", "int", "45000", {
    text: "A member of the share group is removed after this time without a heartbeat.",
    valid: "[1,...]",
    serverDefault: "group.share.session.timeout.ms",
  }),
  live("streams.assignment.interval.ms", "int", "1000", {
    text: "Shortest time between two assignments of the streams group.",
    valid: "[0,...]",
    serverDefault: "group.streams.assignment.interval.ms",
  }),
  live("streams.heartbeat.interval.ms", "int", "5000", {
    text: "Time between heartbeats of the members of the streams group.",
    valid: "[1,...]",
    serverDefault: "group.streams.heartbeat.interval.ms",
  }),
  live("streams.initial.rebalance.delay.ms", "int", "3000", {
    text: "How long a new streams group waits for more members before its first assignment.",
    valid: "[0,...]",
    serverDefault: "group.streams.initial.rebalance.delay.ms",
  }),
  live("streams.num.standby.replicas", "int", "0", {
    text: "Number of standby copies of each task.",
    valid: "[0,...]",
    serverDefault: "group.streams.num.standby.replicas",
  }),
  live("streams.session.timeout.ms", "int", "45000", {
    text: "A member of the streams group is removed after this time without a heartbeat.",
    valid: "[1,...]",
    serverDefault: "group.streams.session.timeout.ms",
  }),
  live("ottla.queue.attempts", "int", "0", {
    text: "Most attempts that a worker of the queue has asked for. The limit of deliveries is at least one more.",
    valid: "[0,...,1000]",
    internal: true,
  }),
  live("ottla.queue.dead.letter.function", "boolean", "false", {
    text: "A function of the newest worker chooses the topics of dead letters, so their count is only a lower limit.",
    internal: true,
  }),
  live("ottla.queue.dead.letter.topic", "string", "", {
    text: "The dead-letter topic that a worker has named last. Only workers change where the dead letters of their topics go.",
    internal: true,
  }),
  live("ottla.queue.limit.concurrency", "int", "0", {
    text: "Most jobs that all workers of the queue have at once. 0: no limit.",
    valid: "[0,...]",
    internal: true,
  }),
  live("ottla.queue.limit.jobs", "int", "0", {
    text: "Most jobs that all workers of the queue get within `ottla.queue.limit.per.ms`. 0: no limit.",
    valid: "[0,...]",
    internal: true,
  }),
  live("ottla.queue.limit.per.ms", "int", "1000", {
    text: "The time for `ottla.queue.limit.jobs`.",
    valid: "[1,...,86400000]",
    internal: true,
  }),
  live("ottla.queue.paused", "boolean", "false", {
    text: "The workers of the queue get no further jobs.",
    internal: true,
  }),
  live("ottla.queue.priorities", "boolean", "false", {
    text: "The jobs of the queue start by their priority, and the tenants of one priority share workers.",
    internal: true,
  }),
  live("ottla.queue.results", "boolean", "false", {
    text: "The brokers store the outcome of each job in the topic `GROUP.results`. It needs `ottla.queue.unique`.",
    internal: true,
  }),
  live("ottla.queue.topics", "list", "", {
    text: "The topics of the queue. Workers add theirs. A share group without this setting is no queue.",
    internal: true,
  }),
  live("ottla.queue.unique", "string", "none", {
    text: "Which of two waiting jobs with the same key stays. With `first` and `last`, a tombstone cancels the job of its key.",
    valid: "[none, first, last]",
    internal: true,
  }),
] as const
