/**
 * Stores the updates of a table, and sends them to its changelog and to the next operators.
 *
 * The store changes at once, so streams always find the newest row. With a cache, changelog and next operators get only
 * the last update of each key, when the task flushes its caches. An observed table caches only for its changelog.
 */
import type { Header } from "../../client/record.js"
import type { Binary } from "../binary.js"
import { CopiedContent } from "../engine/copied-content.js"
import { type Message, message, type Step } from "../engine/step.js"
import type { StoreSpec } from "../plan/graph.js"
import { type LoggedStore, noHeaders, rowValue } from "../stores/logged-store.js"
import { type KeptTrace, keptTraceBytes } from "../engine/task-tracing.js"

export interface TableOutput {
  /** Later operators need the old value of each update. */
  readonly sendsOld: boolean
  /** The operator sends only final results, and does that itself. */
  readonly isSilent?: boolean
}

/** It keeps neither the record nor its key, because both may refer to the memory of a whole fetch response. */
interface CachedUpdate {
  /** The row at the last flush. */
  readonly before: Binary | undefined
  readonly value: Binary | null
  readonly timestamp: number
  /** Of the record that has caused the update. */
  readonly causeTime: number
  readonly topic: string | undefined
  readonly offset: bigint | undefined
  readonly headers: readonly Header[]
  readonly source: CopiedContent | undefined
  readonly trace: KeptTrace | undefined
  /** The flush that is in progress has reached it. */
  isSent: boolean
}

/** Memory of a cached update beside its bytes. */
const updateBytes = 200

const copied = ({ key, value }: Header): Header => ({
  key,
  value: value instanceof Uint8Array ? Buffer.from(value) : value,
})

export class TableWriter<Store extends LoggedStore = LoggedStore> {
  readonly store: Store
  readonly #cache: Map<Binary, CachedUpdate> | undefined
  /** The next operators get their updates from the cache. */
  readonly #sendsAtFlush: boolean = false
  /** Other changelogs have the time of the row. */
  readonly #logsRecordTime: boolean

  constructor(
    private readonly step: Step,
    spec: StoreSpec<Store>,
    private readonly output: TableOutput,
  ) {
    this.store = step.task.store(spec)
    this.#logsRecordTime = spec.kind === "session"
    if (spec.kind === "versioned" || step.task.options.cacheBytes() === 0) return
    this.#cache = new Map()
    // Final results are sent from the store, not from the cache.
    this.#sendsAtFlush = !output.isSilent && !step.task.options.observed?.has(step.node)
    this.store.cached = this.#sendsAtFlush ? this.#cache : new Map()
    step.task.caches.push(() => this.#flush())
  }

  /** Sets the row of the key of `cause`, with its time. */
  put(cause: Message, value: unknown): void {
    const id = this.store.idOf(cause.key)
    const needsOld = this.output.sendsOld || this.#cache !== undefined
    this.update(cause, cause.key, id, needsOld ? this.store.read(id) : undefined, value, cause.timestamp)
  }

  /** Throws if the value cannot be stored. */
  encode(id: Binary, value: unknown, timestamp: number): Binary | null {
    const encoded = value === null || value === undefined ? null : this.store.values.encode(value)
    this.store.check(id, encoded, timestamp)
    return encoded
  }

  /** `before`: the row that the store has for `id`. */
  update(
    cause: Message,
    key: unknown,
    id: Binary,
    before: Binary | undefined,
    value: unknown,
    timestamp: number,
    encoded: Binary | null = this.encode(id, value, timestamp),
  ): void {
    if (this.#sendsAtFlush || this.store.watchers.length === 0)
      this.#write(cause, key, id, before, value, timestamp, encoded)
    else this.store.watched(key, this.#write.bind(this, cause, key, id, before, value, timestamp, encoded))
  }

  #write(
    cause: Message,
    key: unknown,
    id: Binary,
    before: Binary | undefined,
    value: unknown,
    timestamp: number,
    encoded: Binary | null,
  ): void {
    const { store, step } = this
    const written = store.write(id, encoded, timestamp)
    if (written === "refused") return void step.late()
    if (this.#cache !== undefined) this.#hold(this.#cache, cause, id, before, encoded, timestamp)
    else store.log(id, encoded, encoded === null || this.#logsRecordTime ? cause.timestamp : timestamp)
    if (this.#sendsAtFlush || this.output.isSilent) return
    step.forward(message(key, value, timestamp, cause.headers, this.#old(before), written === "latest"))
  }

  /** It is decoded again, because an aggregator may have changed the object that it got. */
  #old(before: Binary | undefined): unknown {
    return this.output.sendsOld && before !== undefined ? this.store.values.decode(rowValue(before)) : null
  }

  #hold(
    cache: Map<Binary, CachedUpdate>,
    cause: Message,
    id: Binary,
    before: Binary | undefined,
    value: Binary | null,
    timestamp: number,
  ): void {
    const { task } = this.step
    const headers = this.#sendsAtFlush ? cause.headers : noHeaders
    const earlier = cache.get(id)
    if (earlier === undefined) task.cachedBytes += updateBytes + 2 * id.length + (before?.length ?? 0)
    // Updates are sent in the order of their last change.
    else cache.delete(id)
    task.cachedBytes += (value?.length ?? 0) - (earlier?.value?.length ?? 0)
    for (const header of headers) task.cachedBytes += updateBytes + (header.value?.length ?? 0)
    const trace = this.#sendsAtFlush ? task.tracing?.keep(task.record) : undefined
    if (trace !== undefined && earlier === undefined) task.cachedBytes += keptTraceBytes
    const mayBeLetter = task.hasDeadLetters && this.#sendsAtFlush && this.step.edges.length > 0
    const source = mayBeLetter && task.record !== undefined ? new CopiedContent(task.record) : undefined
    task.cachedBytes += (source?.bytes ?? 0) - (earlier?.source?.bytes ?? 0)
    cache.set(id, {
      source,
      trace,
      before: earlier === undefined ? before : earlier.before,
      value,
      timestamp,
      isSent: false,
      causeTime: cause.timestamp,
      topic: task.record?.topic,
      offset: task.record?.offset,
      headers: headers.length === 0 ? noHeaders : headers.map(copied),
    })
  }

  #flush(): void {
    const { store } = this
    const cache = this.#cache!
    if (cache.size === 0) return
    for (const [id, update] of cache)
      if (!this.#sendsAtFlush || store.watchers.length === 0) this.#send(id, update)
      else store.watched(store.keyOf(id), () => this.#send(id, update))
    cache.clear()
  }

  #send(id: Binary, update: CachedUpdate): void {
    const { store, step } = this
    const { partition } = step.task
    const { before, value, timestamp, causeTime, topic, offset, headers, source } = update
    update.isSent = true
    if (before === undefined && value === null) return
    store.log(id, value, value === null || this.#logsRecordTime ? causeTime : timestamp)
    if (!this.#sendsAtFlush || step.edges.length === 0) return
    const record =
      topic === undefined || offset === undefined
        ? undefined
        : {
            topic,
            partition,
            offset,
            timestamp: causeTime,
            key: null,
            value: null,
            headers: noHeaders,
            ...source?.content,
          }
    const decoded = value === null ? null : store.values.decode(value)
    const cause = record && update.trace ? update.trace(record) : record
    step.resume(cause, () => step.forward(message(store.keyOf(id), decoded, timestamp, headers, this.#old(before))))
  }
}
