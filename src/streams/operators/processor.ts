/** Runs a processor that a user has written: a function per record, stores, and functions that run at intervals. */
import { type Duration, durationMs } from "../../client/options/duration.js"
import type { Header } from "../../client/record.js"
import { type CallSettings, OrderedCalls } from "../engine/ordered-calls.js"
import { type Message, message, type Processor, type Step } from "../engine/step.js"
import { TopologyError } from "../errors.js"
import type { StoreSpec } from "../plan/graph.js"
import { checkedTime } from "../stores/key-value-store.js"
import { noHeaders } from "../stores/logged-store.js"
import type { Time } from "../../client/options/time.js"

export interface StreamRecord<K, V> {
  readonly key: K
  readonly value: V
  readonly timestamp: number
  readonly headers: readonly Header[]
}

/** Timestamp and headers default to those of the record in work, or to the time of the schedule. */
export interface Output<K, V> {
  readonly key: K
  readonly value: V
  readonly timestamp?: Time | undefined
  readonly headers?: readonly Header[] | undefined
}

/** No record, one, or several. A generator is read while its records are passed on. */
// biome-ignore lint/suspicious/noConfusingVoidType: a function without `return` has this type.
export type Outputs<T> = T | Iterable<T> | undefined | void
export type MaybePromise<T> = T | PromiseLike<T>

export interface Punctuation<T> {
  readonly every: Duration
  /**
   * "stream": at the first record, and then when the stream time passes a multiple of `every`. "wall": by the clock,
   * also without records.
   */
  readonly clock: "stream" | "wall"
  /** Is called at each interval, and returns the records to pass on. */
  run(time: number): MaybePromise<Outputs<T>>
}

export interface ProcessorContext {
  readonly partition: number
  /** The highest time of a record of this task. -1 before the first one. */
  readonly streamTime: number
  /** Where the record in work was read. Undefined in a schedule. Read it before the first `await`. */
  readonly source: { readonly topic: string; readonly partition: number; readonly offset: bigint } | undefined
  /** Returns the time of the machine's clock, in milliseconds since 1970. */
  wallMs(): number
  /** Returns a store of this task. It must be in the option `stores`. */
  store<Store>(definition: StoreSpec<Store>): Store
}

export interface UserProcessor<K, V, T> {
  process(record: StreamRecord<K, V>): MaybePromise<Outputs<T>>
  readonly schedules?: readonly Punctuation<T>[]
}

export type ProcessorFactory<K, V, T> = (context: ProcessorContext) => UserProcessor<K, V, T>

/** A class, because getters in an object literal would keep each task alive until a full garbage collection. */
class Context implements ProcessorContext {
  readonly partition: number
  readonly #step: Step
  readonly #stores: readonly StoreSpec[]

  constructor(step: Step, stores: readonly StoreSpec[]) {
    this.partition = step.task.partition
    this.#step = step
    this.#stores = stores
  }

  get streamTime(): number {
    return this.#step.task.streamTime
  }

  get source(): ProcessorContext["source"] {
    return this.#step.task.record
  }

  readonly wallMs = (): number => this.#step.task.host.wallMs()

  readonly store = <Store>(definition: StoreSpec<Store>): Store => {
    const { task, node } = this.#step
    if (this.#stores.includes(definition)) return task.store(definition)
    throw new TopologyError(
      `the operator ${node.name} uses the store ${definition.name}. Add it to its option \`stores\``,
    )
  }
}

export function runProcessor(
  step: Step,
  factory: ProcessorFactory<unknown, unknown, Partial<Output<unknown, unknown>>>,
  settings: CallSettings & { readonly stores: readonly StoreSpec[]; readonly keepsKey: boolean },
): Processor {
  const { task } = step
  const { name } = step.node
  const processor = factory(new Context(step, settings.stores))
  const runs = new WeakMap<Message, Punctuation<unknown>>()
  const workOn = ({ timestamp }: Message): void => {
    for (const store of settings.stores) task.writeTimes.set(store.name, timestamp)
  }
  const call = (cause: Message): unknown => {
    workOn(cause)
    const punctuation = runs.get(cause)
    return punctuation === undefined ? processor.process(cause) : punctuation.run(cause.timestamp)
  }
  const emit = (cause: Message, result: unknown): void => {
    if (result === undefined || result === null) return
    if (typeof result !== "object") throw new TypeError(`a processor returns records, not a ${typeof result}`)
    const outputs = (Symbol.iterator in result ? result : [result]) as Iterable<Partial<Output<unknown, unknown>>>
    workOn(cause)
    for (const { key, value, timestamp = cause.timestamp, headers = cause.headers } of outputs) {
      step.forward(message(settings.keepsKey ? cause.key : key, value, checkedTime(timestamp), headers))
      workOn(cause)
    }
  }
  const calls = new OrderedCalls(step, settings, call, emit)

  for (const [index, punctuation] of (processor.schedules ?? []).entries()) {
    const { clock } = punctuation
    const intervalMs = Math.floor(durationMs(punctuation.every))
    if (intervalMs < 1 || (clock !== "stream" && clock !== "wall"))
      throw new TopologyError(
        `a schedule of the operator ${name} needs \`every\` of at least 1 ms, and the clock "stream" or "wall"`,
      )
    const next =
      clock === "stream"
        ? task.savedTime("required", `${name}#every${index}`)
        : { value: task.host.wallMs() + intervalMs }
    const run = (time: number): void => {
      const cause = message(null, null, Math.floor(time), noHeaders)
      runs.set(cause, punctuation)
      calls.process(cause)
    }
    task.schedules[clock].push({ step, intervalMs, next, run })
  }
  return calls.process
}
