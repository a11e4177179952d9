/** What the operators of one task share: stores, times, caches, timers, and the record in work. */
import type { ConsumerRecord } from "../../client/record.js"
import { murmur2 } from "../../core/base/murmur2.js"
import { bytesOf } from "../binary.js"
import { type AtStop, type ErrorPolicy, type Failure, TopologyError } from "../errors.js"
import type { StoreSpec } from "../plan/graph.js"
import type { Subtopology } from "../plan/plan.js"
import { accessWithoutTask, allSettled, type LoggedStore, type StoreAccess } from "../stores/logged-store.js"
import type { TaskHost, TaskOptions } from "./contract.js"
import type { OperatorCounts } from "./counts.js"
import { deadLetter, decide } from "./failures.js"
import type { InputWaits } from "./input-waits.js"
import type { OperatorClock } from "./operator-clock.js"
import type { OrderedCalls } from "./ordered-calls.js"
import { RefusedChange } from "./refusals.js"
import type { Step } from "./step.js"
import type { TaskTracing } from "./task-tracing.js"

/** A time that is committed with the offsets. -1: none yet. */
export interface SavedTime {
  value: number
}

export interface Schedule {
  readonly step: Step
  readonly intervalMs: number
  readonly next: SavedTime
  run(time: number): void
}

/** As many as fit into the metadata of an offset. */
const requiredTimesMax = 140
const hashOf = (name: string): string => (murmur2(Buffer.from(name)) >>> 0).toString(36)

/**
 * The kinds of saved times, each with the key under which a commit stores a name. The keys are a stored format. Most
 * are hashes, because the metadata of an offset is small.
 */
const timeKeys = {
  /** Every commit has it. */
  required: (name: string): string => `${requiredMark}${hashOf(name)}`,
  /** A second time for the name of a required one. A commit leaves it out if there is no room. */
  optional: (name: string): string => `+${hashOf(name)}`,
  /** Kafka Streams saves it under the same name. A commit leaves it out if there is no room. */
  kafkaStreams: (name: string): string => name,
} as const
const requiredMark = "#"
const isRequired = (key: string): boolean => key.startsWith(requiredMark)

export type TimeKind = keyof typeof timeKeys

export class TaskContext {
  /** The record of the source topic and the operator that are in work. */
  record: ConsumerRecord | undefined
  step: Step | undefined
  /** Undefined until the program has registered an SDK. */
  tracing: TaskTracing | undefined
  /** By store: the time of the record that a processor with this store works on. */
  readonly writeTimes = new Map<string, number>()
  streamTime: number
  /** See `StoreAccess.timeLimit`. */
  timeLimit = Number.POSITIVE_INFINITY
  waits: InputWaits | undefined
  /** False between a flush and the next work, and after the task is closed. */
  isWritable = true
  /** The application or one of its operators has a dead-letter topic. */
  hasDeadLetters = false
  atStop: AtStop | undefined
  /** Estimated memory of the updates that `caches` hold. */
  cachedBytes = 0
  /** The lists are in the order of the operators, so an entry causes work only for later entries. */
  readonly caches: (() => void)[] = []
  readonly calls: OrderedCalls[] = []
  readonly clocks: OperatorClock[] = []
  /** Operators whose results can be this much older than their stream time. */
  readonly delays: { readonly step: Step; ms(): number }[] = []
  readonly schedules = { stream: [] as Schedule[], wall: [] as Schedule[] }
  /** Called with the stream time when it advances without records. */
  readonly idleListeners: { readonly step: Step; advance(time: number): void }[] = []
  readonly #times = new Map<string, SavedTime>()
  readonly stores = new Map<StoreSpec, LoggedStore>()
  /** Names of stores whose operator sends a result for a record also if the store already contains that record. */
  readonly repeatingStores = new Set<string>()
  /** Called when an asynchronous call has finished. */
  settled: () => void = () => {}

  constructor(
    readonly applicationId: string,
    readonly subtopology: Subtopology,
    readonly partition: number,
    readonly host: TaskHost,
    readonly options: TaskOptions,
    private readonly committed: { readonly streamTime: number; readonly times: ReadonlyMap<string, number> },
  ) {
    this.streamTime = committed.streamTime
  }

  /** Returns the time of this kind and name, at first with its committed value. Errors: TopologyError. */
  savedTime(kind: TimeKind, name: string): SavedTime {
    const key = timeKeys[kind](name)
    if (!this.#times.has(key)) this.#times.set(key, { value: this.committed.times.get(key) ?? -1 })
    if (kind === "required" && [...this.#times.keys()].filter(isRequired).length > requiredTimesMax)
      throw new TopologyError(
        `a sub-topology has more than ${requiredTimesMax} windows, joins, buffers and schedules. Divide it with repartition()`,
      )
    return this.#times.get(key)!
  }

  /** The times for a commit, the most important first. */
  get savedTimes(): Map<string, number> {
    const times = [...this.#times].flatMap(([name, { value }]) => (value < 0 ? [] : [[name, value] as const]))
    return new Map([...times.filter(([key]) => isRequired(key)), ...times.filter(([key]) => !isRequired(key))])
  }

  store<Store>(spec: StoreSpec<Store>): Store {
    if (!this.stores.has(spec)) this.stores.set(spec, spec.open(this.#accessTo(spec)) as LoggedStore)
    return this.stores.get(spec) as Store
  }

  #accessTo({ name }: StoreSpec): StoreAccess {
    const { host, partition } = this
    const plan = this.subtopology.stores.find((store) => store.name === name)
    if (plan === undefined) return accessWithoutTask(host.bytes(name))
    const topic = plan.changelog
    return {
      bytes: host.bytes(name),
      committedTime: this.committed.streamTime,
      timeLimit: () => this.timeLimit,
      settled: () => this.waits?.settled ?? host.settled?.() ?? allSettled,
      writeTime: () => {
        if (!this.isWritable) throw new Error(`the store ${name} can change only until its processor has finished`)
        return this.writeTimes.get(name) ?? host.wallMs()
      },
      check: (store, id, bytes, timestamp, value) => {
        if (topic === undefined) return
        const problem = host.problemOfChange?.(topic, bytes, timestamp, id, value)
        if (problem !== undefined) throw new RefusedChange(problem, topic, bytesOf(store.keyIn(id)))
      },
      log: (key, value, timestamp, headers) => {
        if (topic === undefined) return
        const bytes = value === null ? null : bytesOf(value)
        const followsResults = !this.repeatingStores.has(name)
        host.send({ topic, partition, key: bytesOf(key), value: bytes, timestamp, headers, followsResults })
      },
    }
  }

  /** Returns if the application continues without the record. Errors: StreamsError. */
  failed(
    failure: Failure,
    counts: OperatorCounts,
    policy: ErrorPolicy = this.options.onError,
    deadLetterTopic = this.options.deadLetterTopic,
  ): void {
    this.tracing?.fail(failure)
    if (decide(policy, failure, this.atStop) === "skip") return void counts.drop("skipped after an error", failure)
    this.host.send(deadLetter(deadLetterTopic, failure, this.host.wallMs()))
    counts.drop("dead letter", failure)
  }
}
