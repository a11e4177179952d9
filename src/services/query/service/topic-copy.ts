/**
 * Keeps the last committed record of each key of a topic in a store.
 *
 * The stores of a query's tasks have uncommitted writes, and move between instances. This copy has neither problem.
 */
import type { ConsumerRecord } from "../../../client/record.js"
import { ClientError } from "../../../client/errors.js"
import { earliestTimestamp, latestTimestamp, type Lookup } from "../../../client/cluster/lookup.js"
import {
  type Binary,
  binaryOfBytes,
  bytesOf,
  int32,
  int32At,
  int64,
  int64At,
  prefixEnd,
  sized,
} from "../../../streams/binary.js"
import { MemoryStore } from "../../../streams/state/memory-store.js"
import { offsetsOf } from "./offsets.js"

export interface CopiedTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: number
}

/** Other requests wait while a response is applied. */
const readBytes = 256 << 10
/** After a longer time without an update, compaction may have removed tombstones that the copy has not read. */
const gapMsMax = 60_000
/** Where the parts of an entry start. The value follows the headers. */
const at = { partition: 0, offset: 4, timestamp: 12, headersLength: 20, headers: 24 }

function entryOf({ partition, offset, timestamp, headers, value }: ConsumerRecord): Binary {
  const pairs = headers.map((header) => [header.key, header.value?.toString("base64")])
  const json = pairs.length === 0 ? "" : binaryOfBytes(Buffer.from(JSON.stringify(pairs)))
  return int32(partition) + int64(Number(offset)) + int64(timestamp) + sized(json) + binaryOfBytes(value!)
}

function recordOf(topic: string, id: Binary, entry: Binary): ConsumerRecord {
  const valueAt = at.headers + int32At(entry, at.headersLength)
  const pairs: [string, string | null][] =
    valueAt === at.headers ? [] : JSON.parse(bytesOf(entry.slice(at.headers, valueAt)).toString())
  return {
    topic,
    partition: int32At(entry, at.partition),
    offset: BigInt(int64At(entry, at.offset)),
    timestamp: int64At(entry, at.timestamp),
    key: bytesOf(id.slice(4)),
    value: bytesOf(entry.slice(valueAt)),
    headers: pairs.map(([key, value]) => ({ key, value: value === null ? null : Buffer.from(value, "base64") })),
  }
}

/** Returns the records of these keys, or of all. Each is at least as new as the update that gave this function. */
export type CopyReader = (keys?: readonly Buffer[]) => Iterable<ConsumerRecord>

export class TopicCopy {
  /** At the last update. The copy ends before them if a transaction was open. */
  highWatermarks: readonly number[] = []
  #store = new MemoryStore()
  #positions: { offset: number; epoch: number; start: number }[] = []
  #readMs = 0
  #last: Promise<unknown> = Promise.resolve()
  #next: Promise<CopyReader> | undefined

  constructor(
    private readonly lookup: Lookup,
    readonly topic: CopiedTopic,
    /** The bytes of the window at the end of each key. */
    private readonly windowBytes: number,
    private readonly isTooLarge: () => boolean,
  ) {}

  get bytes(): number {
    return this.#store.bytes
  }

  isOf({ topicId, partitions }: CopiedTopic): boolean {
    return topicId === this.topic.topicId && partitions === this.topic.partitions
  }

  hasReached(ends: readonly number[]): boolean {
    return ends.every((end, partition) => end <= (this.#positions[partition]?.offset ?? 0))
  }

  /** Reads up to the first open transactions. Errors: ClientError, with STATE_TOO_LARGE beyond the limit. */
  update(): Promise<CopyReader> {
    // An update in progress may have asked for the ends too early. All later calls share the next one.
    if (this.#next !== undefined) return this.#next
    this.#next = this.#last.then(async () => {
      this.#next = undefined
      if (this.lookup.env.clock.monotonicMs() - this.#readMs > gapMsMax) this.#reset()
      if (!(await this.#catchUp())) {
        this.#reset()
        if (!(await this.#catchUp())) throw this.#notReady()
      }
      return this.#readerOf(this.#store)
    })
    this.#last = this.#next.catch(() => {})
    return this.#next
  }

  #notReady(): ClientError {
    return new ClientError("STORE_NOT_READY", `the topic ${this.topic.name} cannot be read to its end. Try again`, true)
  }

  /** Readers keep the earlier store. */
  #reset(): void {
    this.#store = new MemoryStore()
    this.#positions = []
  }

  #readerOf(store: MemoryStore): CopyReader {
    const { name } = this.topic
    return function* (keys) {
      for (const prefix of new Set(keys?.map((key) => sized(binaryOfBytes(key))) ?? [undefined]))
        for (const [id, entry] of store.range(prefix ?? "\0", prefix && prefixEnd(prefix)))
          yield recordOf(name, id, entry)
    }
  }

  /** False: the log has lost records that the copy has or needs. */
  async #catchUp(): Promise<boolean> {
    const { lookup } = this
    const { name, topicId, partitions } = this.topic
    // The lookup may still have the id of an earlier topic with this name.
    if ((await lookup.find(name)).topicId !== topicId) lookup.cluster.forget(name)
    const [starts, highWatermarks] = await Promise.all([
      offsetsOf(lookup, name, partitions, earliestTimestamp),
      offsetsOf(lookup, name, partitions, latestTimestamp),
    ])
    this.highWatermarks = highWatermarks
    const ends = this.hasReached(highWatermarks)
      ? highWatermarks
      : await offsetsOf(lookup, name, partitions, latestTimestamp, "read_committed")
    if (this.#positions.length === 0) this.#positions = starts.map((start) => ({ offset: start, epoch: -1, start }))
    if (this.#positions.some(({ start }, partition) => start < starts[partition]!)) await this.#purge(starts)
    for (const [partition, position] of this.#positions.entries()) {
      if (position.offset > ends[partition]!) return false
      while (position.offset < ends[partition]!) {
        const read = await lookup.read(name, partition, position.offset, {
          limit: Number.MAX_SAFE_INTEGER,
          maxBytes: readBytes,
          isolation: "read_committed",
          lastFetchedEpoch: position.epoch,
        })
        if (read.isOutOfRange) return false
        if (read.nextOffset <= position.offset) throw this.#notReady()
        for (const record of read.records) this.#apply(record)
        position.offset = read.nextOffset
        position.epoch = read.leaderEpoch
        if (!this.isTooLarge()) continue
        this.#reset()
        throw new ClientError("STATE_TOO_LARGE", `the topic ${name} is too large for the query service`, false)
      }
    }
    this.#readMs = lookup.env.clock.monotonicMs()
    return true
  }

  #apply(record: ConsumerRecord): void {
    const { key, partition, timestamp } = record
    if (key === null) return
    const id = int32(key.length - this.windowBytes) + binaryOfBytes(key)
    const old = this.#store.get(id)
    // After partitions were added, two of them have the key.
    if (old !== undefined && int32At(old, at.partition) !== partition && int64At(old, at.timestamp) > timestamp) return
    if (record.value === null) this.#store.delete(id)
    else this.#store.put(id, entryOf(record))
  }

  /** Removes what retention has removed from the topic. */
  async #purge(starts: readonly number[]): Promise<void> {
    const { longWork } = this.lookup.env
    for (const [id, entry] of this.#store.range("\0", undefined)) {
      if (int64At(entry, at.offset) < starts[int32At(entry, at.partition)]!) this.#store.delete(id)
      if (longWork.mustPause()) await longWork.pause()
    }
    for (const [partition, position] of this.#positions.entries()) position.start = starts[partition]!
  }
}
