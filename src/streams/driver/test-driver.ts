/**
 * Runs a topology in the process, without a broker: the tasks of the application, with topics and stores in memory.
 *
 * It commits after each record, and processes the records of internal topics before the next input.
 */
import { configureTopics } from "../../core/assignment/streams-topology.js"
import { type Bytes, type ConsumerRecord, listOf } from "../../client/record.js"
import { type Duration, durationMs, optionMs } from "../../client/options/duration.js"
import { ConfigError } from "../../client/errors.js"
import { partitionOfKey } from "../../core/base/murmur2.js"
import type { Topic, TypedProducerRecord, TypedRecord } from "../../client/typed/topic.js"
import type { Timers } from "../../core/env/env.js"
import { checkOptions, wholeNumber } from "../dsl/options.js"
import type { Topology } from "../dsl/topology.js"
import type { OutputRecord, TaskHost, TaskOffset, TaskOptions } from "../engine/contract.js"
import { OperatorCounts } from "../engine/counts.js"
import { GlobalTableWriter } from "../engine/global-table.js"
import { Task } from "../engine/task.js"
import { type ErrorPolicy, StreamsError, TopologyError } from "../errors.js"
import { useNewFormats } from "../formats/formats.js"
import type { Plan, Subtopology } from "../plan/plan.js"
import type { ByteStore } from "../state/byte-store.js"
import { MemoryStore } from "../state/memory-store.js"
import { findStore, type Queryable, type ReaderOf, storeReader } from "../stores/queries.js"
import { problemOf } from "../../client/producer/record-problems.js"
import { timeMs } from "../../client/options/time.js"

export interface TestDriverOptions {
  /** Of each topic, or by the name of the topic. With several, a test shows errors of partitioning. Default: 1. */
  readonly partitions?: number | Readonly<Record<string, number>> | undefined
  /** The start of the wall clock. Default: 0. */
  readonly now?: number | Date | undefined
  /** Default: "app". */
  readonly group?: string | undefined
  /** With a cache, a table sends one update per key and input. Default: 0. */
  readonly cacheBytes?: number | undefined
  readonly onError?: ErrorPolicy | undefined
  readonly deadLetterTopic?: string | undefined
  /** In real time. Default: 2 s. */
  readonly timeout?: Duration | undefined
  readonly idleTimeout?: Duration | undefined
  /** Default: no limit. */
  readonly maxFuture?: Duration | undefined
}

const names = [
  "partitions",
  "now",
  "group",
  "cacheBytes",
  "onError",
  "deadLetterTopic",
  "timeout",
  "idleTimeout",
  "maxFuture",
]

/** More records than this after one input mean that the topology writes to its own source without an end. */
const recordsPerInputMax = 1_000_000

interface Running {
  readonly subtopology: Subtopology
  readonly partition: number
  readonly stores: Map<string, ByteStore>
  task: Task
  committed: TaskOffset[]
}

const bufferOf = (bytes: Bytes): Buffer | null => (bytes === null || bytes === undefined ? null : Buffer.from(bytes))

export class TestDriver {
  readonly #plan: Plan
  readonly #options: TaskOptions
  readonly #partitions: (topic: string) => number
  readonly #topics = new Map<string, { readonly records: ConsumerRecord[]; readonly ends: number[]; read: number }>()
  readonly #counts = new Map<string, OperatorCounts>()
  readonly #globalStores = new Map<string, ByteStore>()
  readonly #globalWriters: { readonly topic: string; readonly writer: GlobalTableWriter }[] = []
  readonly #running: Running[] = []
  /** Records of topics that the topology reads, in the order in which they were written. */
  #unprocessed: ConsumerRecord[] = []
  #now: number
  #hasFormats = false
  #wake: () => void = () => {}
  /** Calls run one after the other. After an error that stops the application, each rejects with it. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly timers: Timers,
    topology: Topology,
    options: TestDriverOptions = {},
  ) {
    checkOptions("testTopology", options, names)
    const { partitions = 1, cacheBytes = 0, onError = "stop", deadLetterTopic, idleTimeout } = options
    this.#plan = topology.plan(options.group ?? "app")
    this.#options = {
      cacheBytes: () => cacheBytes,
      observed: this.#plan.observed.always,
      onError,
      deadLetterTopic,
      functionTimeoutMs: optionMs("timeout", options.timeout ?? 2000),
      idleTimeoutMs: idleTimeout === undefined ? undefined : optionMs("idleTimeout", idleTimeout),
      futureMsMax: optionMs("maxFuture", options.maxFuture ?? Number.POSITIVE_INFINITY),
    }
    if (onError === "deadLetter" && deadLetterTopic === undefined)
      throw new ConfigError('onError: "deadLetter" needs the option deadLetterTopic')
    this.#now = Number(options.now ?? 0)
    const given = (topic: string): number =>
      wholeNumber("partitions", typeof partitions === "number" ? partitions : (partitions[topic] ?? 1), 1, 10_000)
    const sources = new Set(this.#plan.subtopologies.flatMap(({ sourceTopics }) => sourceTopics))
    const topics = configureTopics(this.#plan.subtopologies, (topic) => (sources.has(topic) ? given(topic) : undefined))
    if ("detail" in topics)
      throw new TopologyError(
        `${topics.detail} Topics that are joined need the same number of partitions, or repartition()`,
      )
    this.#partitions = (topic) => topics.partitions.get(topic) ?? given(topic)

    for (const table of this.#plan.globalTables) {
      const bytes = new MemoryStore()
      this.#globalStores.set(table.store.name, bytes)
      const writer = new GlobalTableWriter(table, bytes, { onError, counts: this.#countsOf(table.source.name) })
      this.#globalWriters.push({ topic: table.topic, writer })
    }
    for (const subtopology of this.#plan.subtopologies)
      for (let partition = 0; partition < topics.taskCounts.get(subtopology.id)!; partition++) {
        const parts = { subtopology, partition, stores: new Map<string, ByteStore>(), committed: [] }
        this.#running.push({ ...parts, task: this.#start(parts) })
      }
  }

  /** The time of the wall clock. */
  get now(): number {
    return this.#now
  }

  /** The numbers of received, sent and dropped records, by the name of the operator. */
  get counts(): ReadonlyMap<string, Readonly<OperatorCounts>> {
    return this.#counts
  }

  #countsOf(operator: string): OperatorCounts {
    if (!this.#counts.has(operator)) this.#counts.set(operator, new OperatorCounts())
    return this.#counts.get(operator)!
  }

  /** Restores the stores from their changelogs, and returns a task that continues at the last commit. */
  #start({ subtopology, partition, stores, committed }: Omit<Running, "task">): Task {
    for (const { name, changelog, restorer } of subtopology.stores) {
      const bytes = new MemoryStore()
      const restore = restorer(bytes)
      for (const record of this.#topics.get(changelog ?? "")?.records ?? [])
        if (record.partition === partition) restore(record)
      stores.set(name, bytes)
    }
    const host: TaskHost = {
      send: (record) => this.#append(record),
      partitionCount: this.#partitions,
      bytes: (store) => stores.get(store) ?? this.#globalStores.get(store)!,
      wallMs: () => this.#now,
      after: (delayMs, run) => this.timers.after(delayMs, run),
      // A test does not wait for the pauses between attempts.
      pause: async () => {},
      wake: () => this.#wake(),
      counts: (operator) => this.#countsOf(operator),
    }
    return new Task(this.#plan, subtopology, partition, host, this.#options, committed)
  }

  #isRead(topic: string): boolean {
    return (
      this.#running.some(({ task }) => task.topics.includes(topic)) ||
      this.#globalWriters.some((each) => each.topic === topic)
    )
  }

  #mayWrite(topic: string): boolean {
    const { subtopologies, deadLetterTopics } = this.#plan
    if (topic === this.#options.deadLetterTopic || deadLetterTopics.includes(topic)) return true
    return subtopologies.some(
      ({ sinkTopics, stores, nodes }) =>
        sinkTopics.includes(topic) ||
        stores.some(({ changelog }) => changelog === topic) ||
        nodes.some(({ sink }) => sink !== undefined && sink.topic === undefined),
    )
  }

  #append({ topic, partition: chosen, timestamp, headers, ...parts }: OutputRecord): void {
    if (!this.#topics.has(topic)) this.#topics.set(topic, { records: [], ends: [], read: 0 })
    const { records, ends } = this.#topics.get(topic)!
    const [key, value, count] = [bufferOf(parts.key), bufferOf(parts.value), this.#partitions(topic)]
    const partition = chosen ?? (key === null ? records.length % count : partitionOfKey(key, count))
    ends[partition] = (ends[partition] ?? 0) + 1
    const copies = headers.map((header) => ({ key: header.key, value: bufferOf(header.value) }))
    const record = { topic, partition, offset: BigInt(ends[partition] - 1), timestamp, key, value, headers: copies }
    records.push(record)
    if (this.#isRead(topic)) this.#unprocessed.push(record)
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(async () => {
      if (!this.#hasFormats) await useNewFormats(this.#plan)
      this.#hasFormats = true
      return work()
    })
    this.#last = result.catch((error: unknown) => {
      if (!(error instanceof StreamsError)) return
      for (const { task } of this.#running) task.close()
      throw error
    })
    this.#last.catch(() => {})
    return result
  }

  async #commit(running: Running): Promise<void> {
    running.task.punctuate()
    await running.task.flush()
    running.committed = running.task.offsets(() => undefined)
  }

  async #processAll(): Promise<void> {
    for (let count = 0; this.#unprocessed.length > 0;) {
      const records = this.#unprocessed
      this.#unprocessed = []
      count += records.length
      if (count > recordsPerInputMax)
        throw new StreamsError(
          "ENDLESS_TOPOLOGY",
          `one input has caused more than ${recordsPerInputMax} records in topics that the topology reads`,
        )
      for (const record of records) await this.#process(record)
    }
  }

  async #process(record: ConsumerRecord): Promise<void> {
    const { topic, partition } = record
    for (const each of this.#globalWriters) if (each.topic === topic) await each.writer.apply(record)
    const running = this.#running.find((each) => each.partition === partition && each.task.topics.includes(topic))
    if (running === undefined) return
    const { task } = running
    task.add(topic, [record])
    for (task.process(1, () => false); task.buffered(topic) > 0; task.process(1, () => false))
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    await this.#commit(running)
  }

  /**
   * Resolves when the records and all their results are processed. The default timestamp is `now`. Errors: StreamsError
   * if the application would stop.
   */
  send<K, V, SentK, SentV>(
    topic: Topic<K, V, SentK, SentV>,
    records: TypedProducerRecord<SentK, SentV> | readonly TypedProducerRecord<SentK, SentV>[],
  ): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.#isRead(topic.name)) throw new ConfigError(`the topology does not read the topic ${topic.name}`)
      for (const record of [records].flat() as TypedProducerRecord<SentK, SentV>[]) {
        const encoded = await topic.encode(record)
        // Other clients can write a negative time, so a test may send one.
        const problem = problemOf(timeMs(encoded.timestamp) < 0 ? { ...encoded, timestamp: 0 } : encoded)
        if (problem !== undefined) throw new ConfigError(problem)
        const { key = null, value, headers = [], partition } = encoded
        const timestamp = timeMs(encoded.timestamp ?? this.#now)
        if (partition !== undefined) wholeNumber("partition", partition, 0, this.#partitions(topic.name) - 1)
        this.#append({ topic: topic.name, partition, key, value, timestamp, headers: listOf(headers) })
        await this.#processAll()
      }
    })
  }

  /** Moves the wall clock in one step, and runs what is then due. Stream time moves only with records. */
  advance(duration: Duration): Promise<void> {
    return this.#inTurn(async () => {
      this.#now += durationMs(duration)
      for (const running of this.#running) {
        await this.#commit(running)
        // Schedules that had to wait for an asynchronous one.
        while (running.task.hasDueSchedule) await this.#commit(running)
        await this.#processAll()
      }
    })
  }

  /** Replaces all tasks, as after a crash: their stores are restored from the changelogs. */
  restart(): Promise<void> {
    return this.#inTurn(async () => {
      for (const running of this.#running) {
        running.task.close()
        running.task = this.#start(running)
      }
    })
  }

  /** Returns the records that were written to the topic since the last call. With a name, they are not decoded. */
  read<K, V, SentK, SentV>(topic: Topic<K, V, SentK, SentV>): Promise<TypedRecord<K, V>[]>
  read(topic: string): Promise<ConsumerRecord[]>
  async read(topic: Topic<unknown, unknown> | string): Promise<TypedRecord<unknown, unknown>[]> {
    await this.#last.catch(() => {})
    const name = typeof topic === "string" ? topic : topic.name
    if (!this.#mayWrite(name) && !this.#isRead(name))
      throw new ConfigError(`the topology does not write the topic ${name}`)
    const log = this.#topics.get(name)
    if (log === undefined) return []
    const records = log.records.slice(log.read)
    log.read = log.records.length
    return typeof topic === "string" ? records : Promise.all(records.map((record) => topic.decode(record)))
  }

  /** Reads a store in all its partitions. Errors: TopologyError. */
  store<T extends Queryable>(what: T): ReaderOf<T> {
    const { store, subtopology } = findStore(this.#plan, what)
    const running = this.#running.filter((each) => each.subtopology === subtopology)
    const partitions = (): ByteStore[] =>
      subtopology === undefined
        ? [this.#globalStores.get(store.name)!]
        : running.map(({ stores }) => stores.get(store.name)!)
    return storeReader(store, partitions) as ReaderOf<T>
  }
}
