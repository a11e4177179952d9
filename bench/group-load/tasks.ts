/**
 * Defines what the benchmark and `worker.ts` send to each other: the task, which is a JSON argument, and the events,
 * which are lines of JSON.
 *
 * A process that cannot carry out its task ends with an error, so events report only work that succeeded.
 */

interface Where {
  readonly port: number
  readonly topic: string
  readonly partitions: number
}

/** Each of these groups has one member that reads the whole topic, which is empty at the start. */
export interface ReadingTask extends Where {
  readonly groups: number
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

export type GroupTask = SingleRecordsTask | BareRecordsTask

export type GroupEvent =
  | { readonly event: "steady" }
  /** `cores`: the CPU use of the load itself. */
  | { readonly event: "latencies"; readonly p50Ms: number; readonly p99Ms: number; readonly cores: number }
  /** `count`: records since `steady`. */
  | { readonly event: "done"; readonly count: number; readonly seconds: number }
