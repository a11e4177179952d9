/** What the operators of one task share: stores, times, caches, timers, and the record in work. */
import type { ConsumerRecord } from "../../client/consumer/record.js"
import { bytesOf } from "../binary.js"
import type { ErrorPolicy, Failure } from "../errors.js"
import type { StoreSpec } from "../plan/graph.js"
import type { Subtopology } from "../plan/plan.js"
import { accessWithoutTask, type LoggedStore, type StoreAccess } from "../stores/logged-store.js"
import type { TaskHost, TaskOptions } from "./contract.js"
import type { OperatorCounts } from "./counts.js"
import { deadLetter, decide } from "./failures.js"
import type { OrderedCalls } from "./ordered-calls.js"
import type { Step } from "./step.js"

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

export class TaskContext {
  /** The record of the source topic, the operator and the time of the message that are in work. */
  record: ConsumerRecord | undefined
  step: Step | undefined
  timestamp = -1
  streamTime: number
  /** False between a flush and the next work, and after the task is closed. */
  isWritable = true
  /** Estimated memory of the updates that `caches` hold. */
  cachedBytes = 0
  /** The lists are in the order of the operators, so an entry causes work only for later entries. */
  readonly caches: (() => void)[] = []
  readonly calls: OrderedCalls[] = []
  readonly schedules = { stream: [] as Schedule[], wall: [] as Schedule[] }
  /** Called with the stream time when it advances without records. */
  readonly idleListeners: { readonly step: Step; advance(time: number): void }[] = []
  readonly times = new Map<string, SavedTime>()
  readonly stores = new Map<StoreSpec, LoggedStore>()
  /** Names of stores whose operator sends a result for a record also if the store already contains that record. */
  readonly repeatingStores = new Set<string>()
  /** Called when an asynchronous call has finished. */
  settled: () => void = () => {}

  constructor(
    readonly applicationId: string,
    private readonly subtopology: Subtopology,
    readonly partition: number,
    readonly host: TaskHost,
    readonly options: TaskOptions,
    private readonly committed: { readonly streamTime: number; readonly times: ReadonlyMap<string, number> },
  ) {
    this.streamTime = committed.streamTime
  }

  time(name: string): SavedTime {
    if (!this.times.has(name)) this.times.set(name, { value: this.committed.times.get(name) ?? -1 })
    return this.times.get(name)!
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
      writeTime: () => {
        if (!this.isWritable) throw new Error(`the store ${name} can change only until its processor has finished`)
        return this.timestamp < 0 ? host.wallMs() : this.timestamp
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
    if (decide(policy, failure) === "skip") return void counts.drop("skipped after an error", failure)
    this.host.send(deadLetter(deadLetterTopic, failure, this.host.wallMs()))
    counts.drop("dead letter", failure)
  }
}
