/** Declares what a task needs from the application or the test driver that runs it. */
import type { ConsumerRecord, Header } from "../../client/record.js"
import type { RecordInWork } from "../../client/progress/stuck-records.js"
import type { ClientError } from "../../client/errors.js"
import type { Logger, Timer } from "../../core/env/env.js"
import type { ErrorPolicy } from "../errors.js"
import type { Binary } from "../binary.js"
import type { GraphNode } from "../plan/graph.js"
import type { ByteStore } from "../state/byte-store.js"
import type { Settled } from "../stores/logged-store.js"
import type { OperatorCounts } from "./counts.js"
import type { InputWaits } from "./input-waits.js"
import type { TaskProgress } from "./task-progress.js"
import type { Tracing } from "../../client/tracing/tracing.js"

export interface OutputRecord {
  readonly topic: string
  /** Undefined: chosen by the producer from the key. */
  readonly partition: number | undefined
  readonly key: string | Uint8Array | null
  readonly value: string | Uint8Array | null
  readonly timestamp: number
  readonly headers: readonly Header[]
  /** A change of a store. Without a transaction, it may be stored only after the results of its input record. */
  readonly followsResults?: boolean
}

export interface TaskHost {
  /**
   * Takes a record of a sink, a changelog or a dead-letter topic, and does not throw. `origin` is set for sinks, so
   * that a record that the broker refuses can be reported with the operator and the record that caused it.
   */
  send(record: OutputRecord, origin?: { readonly operator: string; readonly record: ConsumerRecord | undefined }): void
  /** Why a changelog would refuse a record of this size and time. */
  problemOfChange?(
    topic: string,
    bytes: number,
    timestamp: number,
    id: Binary,
    value: Binary | null,
  ): ClientError | undefined
  /** Known for all topics of the plan. Undefined for other topics. */
  partitionCount(topic: string): number | undefined
  /** The restored bytes of a store of this task, or of a global table. */
  bytes(store: string): ByteStore
  /** For the warnings of codecs. Without it, they are warnings of the process. */
  readonly log?: Logger
  wallMs(): number
  /** With it, the task limits the time of `process` and of a flush. */
  monotonicMs?(): number
  /** For the time limit of asynchronous functions. */
  after(delayMs: number, run: () => void): Timer
  /** Resolves after the pause before a function is called again. */
  pause(delayMs: number): Promise<void>
  /** An asynchronous function has finished, so `process` has work or throws. */
  wake(): void
  /** As `Timers.expectWork`. */
  readonly expectWork?: ((inMs: number) => void) | undefined
  /** An asynchronous function has been called. */
  called?(ended: PromiseLike<unknown>, timeoutMs: number, attempt: number): void
  /** The task needs to know how far other tasks are. */
  awaitsOthers?(): void
  /** For a host that decides the order of the records itself. Default: no record waits. */
  settled?(): Settled
  /** Shared by all tasks of a thread. */
  counts(operator: string): OperatorCounts
  readonly tracing?: Tracing | undefined
}

export interface TaskOptions {
  /** For the updates of all stores of this task that wait for `flush`. 0: each update is sent at once. */
  cacheBytes(): number
  /** Tables that send each update to their next operators at once. Only their changelogs wait for `flush`. */
  readonly observed?: ReadonlySet<GraphNode> | undefined
  readonly onError: ErrorPolicy
  /** Needed if `onError` may choose "deadLetter". */
  readonly deadLetterTopic: string | undefined
  /** Default time limit of an asynchronous function. */
  readonly functionTimeoutMs: number
  /**
   * If set: when no record arrives for this time, stream time advances with the wall clock, so that windows close.
   * Records that arrive later may then be late.
   */
  readonly idleTimeoutMs: number | undefined
  /** A record whose time is further ahead of the wall clock is an error of the kind "timestamp". */
  readonly futureMsMax: number
}

/** Where a task continues in one of its topics. `metadata` has the format of Kafka Streams. */
export interface TaskOffset {
  readonly topic: string
  readonly offset: bigint
  readonly metadata: string
}

/**
 * One partition of a sub-topology. `new Task(plan, subtopology, partition, host, options, committed)` in `task.ts`.
 *
 * Its methods throw StreamsError if the application must stop. After that, and after an aborted transaction, the task
 * is closed. A new one continues at the committed offsets, with stores that were set back to that commit.
 */
export interface RunningTask {
  /** Source topics of both kinds. */
  readonly topics: readonly string[]
  /** Appends fetched records of one topic. */
  add(topic: string, records: readonly ConsumerRecord[]): void
  /** Records that were added and not processed. */
  buffered(topic: string): number
  /**
   * Processes up to `max` records in the order of their times, and returns their number. It stops early after some
   * milliseconds, if asynchronous functions are at their limit, or if a topic has no buffered record and
   * `waitsFor(topic)` is true. `hasHiddenInput`: an open transaction holds records back, so the task is not idle.
   */
  process(max: number, waitsFor: (topic: string) => boolean, hasHiddenInput?: boolean): number
  /** Runs the work that is due by the wall clock. Returns the wall time of the next such work, or Infinity. */
  punctuate(): number
  /**
   * Waits for asynchronous functions and sends all cached updates. Returns no promise if nothing had to be waited for.
   * `process` and `punctuate` must not be called until it has finished. Then the stores and the sent records are the
   * result of exactly the records before `offsets()`. `limited` runs the operators that continue after a wait.
   */
  flush(limited?: (run: () => void) => void): void | Promise<void>
  /**
   * Offsets of the topics from which a record was processed, now or before the restart. `position(topic)`: the next
   * offset of the consumer, which is committed if nothing is buffered, so that transaction markers do not count as lag.
   */
  offsets(position: (topic: string) => bigint | undefined): TaskOffset[]
  /** Call it after a commit. The timestamp from which the store needs its changelog. Undefined: it needs all of it. */
  changesNeededFrom(store: string): number | undefined
  /** Undefined: no window behind a repartition topic depends on this task. */
  readonly progress: TaskProgress | undefined
  /** Undefined: the task waits for no records that are on their way. */
  readonly waits: InputWaits | undefined
  /** -1 before the first record. */
  readonly streamTime: number
  /** The operator and the record in work, for the message about a function that does not return. */
  readonly activity: { readonly operator: string; readonly record: ConsumerRecord | undefined } | undefined
  /** For each operator with asynchronous functions, the record whose result it waits for. */
  readonly inWork: readonly RecordInWork[]
  /** Results of running functions are ignored afterwards. */
  close(): void
}
