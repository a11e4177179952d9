/**
 * Runs a SELECT in the process, without a group and without internal topics.
 *
 * Each sub-topology has one task, which gets the records of all partitions. Repartition topics are a list in memory,
 * and changelogs are not written.
 */
import { advising } from "../../client/errors.js"
import type { ConsumerRecord } from "../../client/record.js"
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import { Topology } from "../dsl/topology.js"
import type { OutputRecord, TaskHost, TaskOptions } from "../engine/contract.js"
import { type DropReason, OperatorCounts } from "../engine/counts.js"
import { decide } from "../engine/failures.js"
import { type RecordDecoder, Refused } from "../engine/record-decoder.js"
import { Task } from "../engine/task.js"
import { type ErrorPolicy, type Failure, StreamsError } from "../errors.js"
import { MemoryStore } from "../state/memory-store.js"
import { historyShape } from "../stores/history-store.js"
import { allSettled } from "../stores/logged-store.js"
import { jsonText } from "./json.js"
import type { ShownQuery, SqlRow } from "./queries.js"
import { type SchemaAccess, Sources } from "./sources.js"
import { endRecordsOf, futureMsMaxOf } from "./windows.js"

export interface LocalOptions {
  readonly onError: ErrorPolicy
  readonly access: SchemaAccess
  /** For the stores, and the result of a pull query. */
  readonly memoryBytesMax: number
  /** On a shared thread: the query passes large results on early, counts their memory, and lets others work. */
  readonly spill?: ((rows: SqlRow[]) => Promise<void>) | undefined
  /** Runs the work between two pauses. It may end that work with an error. */
  readonly limited?: (<T>(work: () => T) => T) | undefined
}

const decodeTimeoutMs = 30_000
/** An estimate of the memory of a row, in addition to twice the length of its JSON. */
const rowOverheadBytes = 200
/** An estimate for an error with its stack. */
const failureBytes = 2000
const spillBytes = 1 << 20
const turnMsMax = 20

const bufferOf = (bytes: OutputRecord["key"]): Buffer | null => (bytes === null ? null : Buffer.from(bytes))

export class LocalQuery {
  /** The records of the streams before this time are processed. The others can need old rows. */
  joinedMs = Number.POSITIVE_INFINITY
  readonly #tasks = new Map<string, Task>()
  readonly #stores = new Map<string, MemoryStore>()
  readonly #histories: MemoryStore[] = []
  readonly #timeDecoders: ReadonlyMap<string, RecordDecoder>
  readonly #ends: readonly ConsumerRecord[]
  readonly #counts = new OperatorCounts()
  /** The present rows of a pull query whose result is a table. A failed one counts only if no record replaces it. */
  readonly #table: Map<string, { readonly row: SqlRow | Failure; readonly bytes: number }> | undefined
  #tableBytes = 0
  #rows: SqlRow[] = []
  #rowBytes = 0
  #left: number
  #repartitioned: ConsumerRecord[] = []
  /** The record of a source that is in work, also while its results pass through repartition topics. */
  #record: ConsumerRecord | undefined
  #wake = (): void => {}

  constructor(
    private readonly env: Pick<Env, "clock" | "timers">,
    query: ShownQuery,
    private readonly options: LocalOptions,
  ) {
    const { clock, timers } = env
    const { emit, limit } = query.select
    this.#ends = endRecordsOf(query.select)
    this.#left = Number(limit?.text ?? Number.POSITIVE_INFINITY)
    this.#table = emit === undefined && query.isTable ? new Map() : undefined
    const topology = new Topology()
    const sources = new Sources(topology, { logged: false }, options.access, {
      meetsPresentRows: emit === undefined,
      isOneTask: true,
    })
    query.build(sources, (row) => this.#add(row), this.#table && ((id, error) => this.#addFailed(id, error)))
    this.#timeDecoders = sources.timeDecoders()
    const host: TaskHost = {
      send: ({ topic, key, value, timestamp }) => {
        // The subscriptions of a foreign-key join always have a changelog.
        if (!this.#tasks.has(topic)) return
        const record = { topic, partition: 0, offset: 0n, timestamp, headers: [] }
        this.#repartitioned.push({ ...record, key: bufferOf(key), value: bufferOf(value) })
      },
      partitionCount: () => 1,
      bytes: (name) => this.#stores.get(name)!,
      wallMs: () => clock.wallMs(),
      after: (delayMs, run) => timers.after(delayMs, run),
      pause: async () => {},
      wake: () => this.#wake(),
      settled: () => ({ ...allSettled, joinedMs: this.joinedMs, processedMs: this.joinedMs }),
      counts: () => this.#counts,
    }
    const { onError } = options
    const taskOptions: TaskOptions = {
      cacheBytes: () => 0,
      onError: typeof onError === "string" ? onError : (failure) => onError({ ...failure, record: this.#record }),
      deadLetterTopic: undefined,
      functionTimeoutMs: decodeTimeoutMs,
      idleTimeoutMs: undefined,
      futureMsMax: futureMsMaxOf(query.select),
    }
    const plan = topology.plan("query")
    for (const subtopology of plan.subtopologies) {
      for (const { name, spec } of subtopology.stores) {
        this.#stores.set(name, new MemoryStore())
        if (spec.shape === historyShape) this.#histories.push(this.#stores.get(name)!)
      }
      const task = new Task(plan, subtopology, 0, host, taskOptions, [])
      for (const topic of task.topics) this.#tasks.set(topic, task)
    }
  }

  /** The time by which partitions are merged. A record without one is first, so that it delays no other. */
  readonly timeOf = async (record: ConsumerRecord): Promise<number> => {
    const decoder = this.#timeDecoders.get(record.topic)
    if (decoder === undefined) return record.timestamp
    const decoded = await decoder.decode(record)
    if (decoded instanceof Refused || decoded.value === null) return 0
    const timed = decoder.timed(record, decoded, 0, Number.POSITIVE_INFINITY)
    return timed === undefined || timed instanceof Refused ? 0 : timed.timestamp
  }

  /** LIMIT is reached. */
  get isComplete(): boolean {
    return this.#left <= 0
  }

  /** How often an operator has dropped a record. */
  get dropped(): ReadonlyMap<DropReason, number> {
    return this.#counts.dropped
  }

  #add(row: SqlRow): void {
    if (this.#table === undefined) {
      if (this.isComplete || this.#rowBytes > this.options.memoryBytesMax) return
      if (this.options.spill) this.#rowBytes += 2 * jsonText(row.values).length + rowOverheadBytes
      this.#left--
      this.#rows.push(row)
      return
    }
    if (row.isDeleted) this.#set(row.id!, undefined, 0)
    else this.#set(row.id!, row, 2 * (jsonText(row.values).length + row.id!.length) + rowOverheadBytes)
  }

  #addFailed(id: string, error: unknown): void {
    // The content would keep the memory of a whole fetch response.
    const record = { ...this.#record!, key: null, value: null, headers: [] }
    this.#set(id, { kind: "process", operator: "select", record, error }, 2 * id.length + failureBytes)
  }

  #set(id: string, row: SqlRow | Failure | undefined, bytes: number): void {
    this.#tableBytes += bytes - (this.#table!.get(id)?.bytes ?? 0)
    if (row === undefined) this.#table!.delete(id)
    else this.#table!.set(id, { row, bytes })
  }

  /** Returns the new rows. Errors: StreamsError. */
  async process(records: readonly ConsumerRecord[]): Promise<SqlRow[]> {
    const { limited } = this.options
    const turns = this.#turns(records, this.options.spill)
    const next = (): IteratorResult<Promise<unknown>> =>
      limited && records.length > 0 ? limited(() => turns.next()) : turns.next()
    for (let turn = next(); !turn.done; turn = next()) await turn.value
    for (const task of this.#tasks.values()) await task.flush()
    this.#checkMemory()
    return this.takeRows()
  }

  /** Yields what it must wait for. */
  *#turns(records: readonly ConsumerRecord[], spill?: LocalOptions["spill"]): Generator<Promise<unknown>> {
    const { clock, timers } = this.env
    let turnMs = clock.monotonicMs()
    for (const source of records) {
      if (this.isComplete) break
      this.#record = source
      this.#repartitioned = [source]
      for (const record of this.#repartitioned) {
        const task = this.#tasks.get(record.topic)!
        task.add(record.topic, [record])
        for (task.process(1, () => false); task.buffered(record.topic) > 0; task.process(1, () => false))
          yield new Promise<void>((resolve) => {
            this.#wake = resolve
          })
      }
      if (spill === undefined) continue
      this.#checkMemory()
      if (this.#rowBytes > spillBytes) yield spill(this.takeRows())
      if (clock.monotonicMs() - turnMs < turnMsMax) continue
      yield pause(timers, 0)
      turnMs = clock.monotonicMs()
    }
  }

  /** The versions in the histories of its tables take a third of the memory that the query may use. */
  get isCrowded(): boolean {
    return this.#histories.reduce((sum, store) => sum + store.bytes, 0) > this.options.memoryBytesMax / 3
  }

  #checkMemory(): void {
    const bytes = [...this.#stores.values()].reduce(
      (sum, store) => sum + store.bytes,
      this.#tableBytes + this.#rowBytes,
    )
    if (bytes <= this.options.memoryBytesMax) return
    const advice = "Narrow it with WHERE, or raise the limit with NODE_OPTIONS=--max-old-space-size"
    const problem = `the query needs more than ${this.options.memoryBytesMax} bytes of memory`
    throw advising(advice, new StreamsError("STATE_TOO_LARGE", `${problem}. ${advice}`))
  }

  /** After an error of `process`, it returns the rows of the earlier records. */
  takeRows(): SqlRow[] {
    this.#rowBytes = 0
    return this.#rows.splice(0)
  }

  /** Returns the last rows of a pull query: a table, or records without a partner. Errors: StreamsError. */
  finish(): SqlRow[] {
    if (this.#ends.length > 0) {
      // Only `spill` and the codecs of sources wait, so one turn does all the work.
      const { limited = (work) => work() } = this.options
      if (!limited(() => this.#turns(this.#ends).next()).done) throw new Error("the end of a join cannot wait")
      this.#checkMemory()
    }
    if (this.#table === undefined) return this.takeRows()
    const rows: SqlRow[] = []
    for (const { row } of this.#table.values()) {
      if (rows.length === this.#left) break
      if ("error" in row) decide(this.options.onError, row)
      else rows.push(row)
    }
    return rows
  }
}
