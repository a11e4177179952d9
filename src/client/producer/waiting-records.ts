/**
 * Keeps records that cannot be added to a batch yet, because their topic is not known or there is no memory for
 * batches.
 *
 * Records of a topic keep their order, and topics do not wait for each other. A record is given up if it waits too long
 * and no other record of its topic gets into a batch. Their total size is limited if they are very many, or if none
 * advances: `isFull` then tells the producer to refuse further calls.
 */
import type { QueuedDelivery } from "./deliveries.js"
import type { ProducerRecord } from "../producer-record.js"

interface Waiting {
  readonly record: ProducerRecord
  readonly delivery: QueuedDelivery
  readonly sinceMs: number
}

interface WaitingTopic {
  records: Waiting[]
  /** Index of the first waiting record. */
  head: number
  /** When a record of this topic was last added to a batch. */
  progressMs: number
}

/** Approximate memory of a waiting record in addition to its key and value. */
const overheadBytes = 300
const bytesOf = ({ key, value }: ProducerRecord): number => overheadBytes + (key?.length ?? 0) + (value?.length ?? 0)
/** With more records than this, their total size is limited to a multiple of `bytesMax`. */
const alwaysAllowed = 100_000
const crowdedFactor = 8
/**
 * The brokers count as hanging after this many ticks without progress, which is longer than a fail-over. A long turn of
 * the event loop, as for a large `Promise.all`, is only one tick.
 */
const hangingTicks = 5
export const tickMs = 1000
/** The limit is then this multiple of `bytesMax`, but no less than a service's awaited calls may need. */
const hangingFactor = 4
const hangingBytesMin = 16 << 20

export class WaitingRecords {
  readonly #topics = new Map<string, WaitingTopic>()
  #count = 0
  #bytes = 0
  #givenUpMax = 0
  #ticksWithoutProgress = 0

  constructor(
    /** Limit for the waiting records, in addition to the memory of batches. */
    private readonly bytesMax: number,
    /** Longest time since the record was added, or since the last record of its topic was added to a batch. */
    private readonly waitMsMax: number,
    /** Longest time since the record was added. */
    private readonly totalMsMax: number,
  ) {}

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /**
   * Further calls are refused. A single call may add any number of records, because its caller has them in memory
   * anyway.
   */
  get isFull(): boolean {
    if (this.#count >= alwaysAllowed && this.#bytes >= crowdedFactor * this.bytesMax) return true
    return this.isHanging && this.#bytes >= Math.max(hangingFactor * this.bytesMax, hangingBytesMin)
  }

  get isHanging(): boolean {
    return this.#ticksWithoutProgress >= hangingTicks
  }

  tick(): void {
    this.#ticksWithoutProgress++
  }

  get topics(): Iterable<string> {
    return this.#topics.keys()
  }

  hasOf(topic: string): boolean {
    return this.#topics.has(topic)
  }

  add(record: ProducerRecord, delivery: QueuedDelivery, nowMs: number): void {
    let topic = this.#topics.get(record.topic)
    if (topic === undefined) this.#topics.set(record.topic, (topic = { records: [], head: 0, progressMs: nowMs }))
    topic.records.push({ record, delivery, sinceMs: nowMs })
    if (this.#count++ === 0) this.#ticksWithoutProgress = 0
    this.#bytes += bytesOf(record)
  }

  /**
   * Removes the records that `put` accepts and those that have waited too long. The topic that was served first is
   * served last the next time.
   */
  offer(
    nowMs: number,
    put: (record: ProducerRecord, delivery: QueuedDelivery, sinceMs: number) => boolean,
    late: (record: ProducerRecord, delivery: QueuedDelivery, isTotalOver: boolean) => void,
  ): void {
    for (const [name, topic] of [...this.#topics]) {
      let hasProgress = false
      for (let first = topic.records[topic.head]; first !== undefined; first = topic.records[topic.head]) {
        const { record, delivery, sinceMs } = first
        if (delivery.isGivenUp !== true) {
          if (nowMs >= this.#deadlineMs(topic)) late(record, delivery, nowMs >= sinceMs + this.totalMsMax)
          else if (put(record, delivery, sinceMs)) hasProgress = true
          else break
        }
        topic.head++
        this.#count--
        this.#bytes -= bytesOf(record)
      }
      if (hasProgress) topic.progressMs = nowMs
      if (hasProgress) this.#ticksWithoutProgress = 0
      if (hasProgress || topic.head === topic.records.length) this.#topics.delete(name)
      if (topic.head === topic.records.length) continue
      if (hasProgress) this.#topics.set(name, topic)
      // Not after each record, because copying the list would be slow.
      if (2 * topic.head < topic.records.length) continue
      topic.records = topic.records.slice(topic.head)
      topic.head = 0
    }
  }

  /** Up to `count` further records were given up. They are removed when they may be half of all records. */
  givenUp(count: number): void {
    this.#givenUpMax += count
    if (2 * this.#givenUpMax < this.#count) return
    this.#givenUpMax = 0
    for (const [name, topic] of [...this.#topics]) {
      const all = topic.records.slice(topic.head)
      topic.records = all.filter(({ delivery }) => delivery.isGivenUp !== true)
      topic.head = 0
      this.#count -= all.length - topic.records.length
      for (const { record, delivery } of all) if (delivery.isGivenUp === true) this.#bytes -= bytesOf(record)
      if (topic.records.length === 0) this.#topics.delete(name)
    }
  }

  #deadlineMs({ records, head, progressMs }: WaitingTopic): number {
    const { sinceMs } = records[head]!
    return Math.min(Math.max(sinceMs, progressMs) + this.waitMsMax, sinceMs + this.totalMsMax)
  }

  /** When the next record will have waited too long. Undefined: there are no records. */
  get nextDeadlineMs(): number | undefined {
    let next: number | undefined
    for (const topic of this.#topics.values())
      next = Math.min(next ?? Number.POSITIVE_INFINITY, this.#deadlineMs(topic))
    return next
  }

  takeAll(): QueuedDelivery[] {
    const all = [...this.#topics.values()].flatMap(({ records, head }) => records.slice(head))
    this.#topics.clear()
    this.#count = this.#bytes = 0
    return all.map(({ delivery }) => delivery)
  }
}
