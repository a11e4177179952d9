/** One operator in one task: passes records on, and gives the operator its stores, times and timers. */
import type { ConsumerRecord, Header } from "../../client/record.js"
import { type Failure, lateText } from "../errors.js"
import type { GraphNode } from "../plan/graph.js"
import type { DropReason, OperatorCounts } from "./counts.js"
import { deadLetter, wantsLetter } from "./failures.js"
import { RefusedChange } from "./refusals.js"
import type { TaskContext } from "./task-context.js"

/** A record of a stream, or an update of a table. */
export interface Message {
  readonly key: unknown
  readonly value: unknown
  readonly timestamp: number
  readonly headers: readonly Header[]
  /** For tables: the value before the update, if a later operator needs it. Otherwise null. */
  readonly old: unknown
  /** False for an update of a versioned table that is older than the current row. */
  readonly isLatest: boolean
}

export const message = (
  key: unknown,
  value: unknown,
  timestamp: number,
  headers: readonly Header[],
  old: unknown = null,
  isLatest = true,
): Message => ({ key: key ?? null, value: value ?? null, timestamp, headers, old, isLatest })

export type Processor = (message: Message) => void

export class Step {
  readonly counts: OperatorCounts
  /** The next operators, each with the processor for the records of this one. */
  readonly edges: { readonly step: Step; readonly process: Processor }[] = []

  constructor(
    readonly task: TaskContext,
    readonly node: GraphNode,
  ) {
    this.counts = task.host.counts(node.name)
  }

  /**
   * Sends to all next operators, or to the one with the index `only`. An error of a later operator is handled there.
   * Only an error that stops the application reaches the caller.
   */
  forward(sent: Message, only?: number): void {
    const { task } = this
    this.counts.sent++
    for (const { step, process } of only === undefined ? this.edges : [this.edges[only]!]) {
      step.counts.received++
      step.counts.lastTimestamp = sent.timestamp
      task.step = step
      try {
        process(sent)
      } catch (error) {
        step.failed(error)
      }
    }
    task.step = this
  }

  /** Runs work that was delayed, such as a cached update, on behalf of the record that caused it. */
  resume(record: ConsumerRecord | undefined, work: () => void): void {
    const { task } = this
    const { record: outerRecord, step: outerStep } = task
    task.record = record
    task.step = this
    try {
      if (task.tracing === undefined) work()
      else task.tracing.resume(record, work)
    } catch (error) {
      this.failed(error)
    }
    task.record = outerRecord
    task.step = outerStep
  }

  /** The operator does not use the record in work. */
  drop(reason: DropReason): void {
    this.counts.drop(reason, { operator: this.node.name, record: this.task.record })
  }

  /** The record in work is too old for this number of its windows, or for the operator. */
  late(windows = 1): void {
    const { task, counts } = this
    const { record, options } = task
    const { onError, deadLetterTopic } = options
    for (let more = 1; more < windows; more++) counts.drop("late")
    if (record === undefined || deadLetterTopic === undefined || onError === "stop" || onError === "skip")
      return void this.drop("late")
    const failure: Failure = { kind: "late", operator: this.node.name, record, error: new Error(lateText) }
    if (!wantsLetter(onError, failure)) return void this.drop("late")
    task.host.send(deadLetter(deadLetterTopic, failure, task.host.wallMs()))
    counts.drop("late", failure)
  }

  /** Returns if the application continues without the record in work. */
  failed(error: unknown): void {
    const kind: Failure["kind"] =
      this.node.sink === undefined && !(error instanceof RefusedChange) ? "process" : "produce"
    this.task.failed({ kind, operator: this.node.name, record: this.task.record, error }, this.counts)
  }
}
