/** Keeps the span of an input record open until its asynchronous functions have ended, and runs delayed work in it. */
import { Buffer } from "node:buffer"
import type { ConsumerRecord } from "../../client/record.js"
import type { Operation } from "../../client/tracing/operation.js"
import { contextOf, inContext } from "../../client/tracing/registered.js"
import type { Tracing } from "../../client/tracing/tracing.js"
import type { Failure } from "../errors.js"

interface Work {
  readonly operation: Operation
  holds: number
}

/** Gives the trace of an input record to the record that a cache creates in its place. */
export type KeptTrace = (substitute: ConsumerRecord) => ConsumerRecord
/** Estimated memory of a kept trace, with its span. */
export const keptTraceBytes = 1500

export class TaskTracing {
  readonly #works = new WeakMap<ConsumerRecord, Work>()

  constructor(
    private readonly tracing: Tracing,
    private readonly applicationId: string,
  ) {}

  process<M>(record: ConsumerRecord, source: { forward(message: M): void }, message: M): void {
    const operation = this.tracing.begin([record], this.applicationId)
    this.#works.set(record, { operation, holds: 1 })
    try {
      operation.run(() => source.forward(message))
    } finally {
      this.release(record)
    }
  }

  /** A cache is flushed while another record is in work, so the context is always replaced. */
  resume(record: ConsumerRecord | undefined, work: () => void): void {
    inContext(this.#workOf(record)?.operation.context ?? contextOf(record?.headers ?? []), work)
  }

  keep(record: ConsumerRecord | undefined): KeptTrace | undefined {
    const work = this.#workOf(record)
    if (work === undefined) return undefined
    const headers = record!.headers.map(({ key, value }) => ({ key, value: value && Buffer.from(value) }))
    return (substitute) => {
      const traced = { ...substitute, headers }
      this.#works.set(traced, work)
      return traced
    }
  }

  hold(record: ConsumerRecord | undefined): void {
    const work = this.#workOf(record)
    if (work !== undefined) work.holds++
  }

  release(record: ConsumerRecord | undefined): void {
    const work = this.#workOf(record)
    if (work === undefined) return
    work.holds--
    if (work.holds === 0) work.operation.end()
  }

  /** Also ends the span, because the error may stop the application. */
  fail({ kind, record, error }: Failure): void {
    const isBeforeWork = record !== undefined && (kind === "decode" || kind === "timestamp")
    const operation = isBeforeWork ? this.tracing.begin([record], this.applicationId) : this.#workOf(record)?.operation
    if (kind === "process") operation?.fail(error)
    else operation?.fail(error, true)
    operation?.end()
  }

  #workOf(record: ConsumerRecord | undefined): Work | undefined {
    return record && this.#works.get(record)
  }
}
