/**
 * Defines what the benchmark and `worker.ts` send to each other: the task, which is a JSON argument, and the events,
 * which are lines of JSON.
 *
 * A process that cannot carry out its task ends with an error, so events report only work that succeeded. The names and
 * offsets of stored groups are also defined here, because both sides need them.
 */

interface Where {
  readonly port: number
  readonly topic: string
  readonly partitions: number
}

/**
 * Members that only send heartbeats. Reports `steady` when all members have their partitions, and `done` after
 * `steadySeconds`.
 */
export interface HeartbeatTask extends Where {
  readonly task: "heartbeats"
  readonly protocol: "classic" | "consumer"
  readonly groups: number
  readonly membersPerGroup: number
  readonly heartbeatIntervalMs: number
  /** Time between the last join and `steady`. */
  readonly quietSeconds: number
  readonly steadySeconds: number
}

/**
 * One group with the consumer protocol, to which one more member is added repeatedly. Reports `settled` once for the
 * first members together, then for each member that joins.
 */
export interface SettleTask extends Where {
  readonly task: "settle"
  /** Number of members, including the one that joins. */
  readonly members: number
  readonly joins: number
}

/**
 * Each connection commits for its own group. Reports `steady` after `warmSeconds`, and `done` after another
 * `steadySeconds`.
 */
export interface CommitTask extends Where {
  readonly task: "commits"
  readonly connections: number
  readonly inFlightPerConnection: number
  /** Each commit has this number of partitions, from partition 0 on. */
  readonly partitionsPerCommit: number
  readonly warmSeconds: number
  readonly steadySeconds: number
}

/** Stores one offset of every partition for every group, then ends. */
export interface StoreTask extends Where {
  readonly task: "store"
  readonly groups: number
  readonly partitionsPerCommit: number
}

/** Each of these groups has one member that reads the whole topic, which is empty at the start. */
export interface ReadingTask extends Where {
  readonly groups: number
}

/** Reports `steady` when the groups wait for records, and `done` with the time from the first record to the last. */
export interface ReadAllTask extends ReadingTask {
  readonly task: "read-all"
  readonly records: number
}

/** Reports `steady` after `leadInSeconds`, `done` when all groups have all records, and then `latencies`. */
export interface SingleRecordsTask extends ReadingTask {
  readonly task: "single-records"
  readonly producers: number
  /** Of all producers together. */
  readonly recordsPerSecond: number
  readonly recordBytes: number
  readonly leadInSeconds: number
  readonly steadySeconds: number
}

/** The same without Kafka's protocol, for `limits serve`. */
export interface BareRecordsTask extends Omit<SingleRecordsTask, "task" | "topic" | "partitions" | "recordBytes"> {
  readonly task: "bare-records"
}

export type GroupTask =
  | HeartbeatTask
  | SettleTask
  | CommitTask
  | StoreTask
  | ReadAllTask
  | SingleRecordsTask
  | BareRecordsTask

export type GroupEvent =
  | { readonly event: "steady" }
  | { readonly event: "settled"; readonly ms: number }
  /** `cores`: the CPU use of the load itself. */
  | { readonly event: "latencies"; readonly p50Ms: number; readonly p99Ms: number; readonly cores: number }
  /** `count`: heartbeats, commits or records since `steady`. */
  | { readonly event: "done"; readonly count: number; readonly seconds: number }

export const storedGroup = (index: number): string => `stored-${index}`
/** The offset that was stored for a partition. Loaded offsets are compared with it. */
export const storedOffset = (group: number, partition: number): number => group * 1000 + partition
