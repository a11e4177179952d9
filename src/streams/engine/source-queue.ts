/** Buffers the fetched records of one topic of a task, and decodes the next one. */
import type { ConsumerRecord } from "../../client/record.js"
import { type RecordDecoder, Refused } from "./record-decoder.js"
import type { Message, Step } from "./step.js"

/** With an asynchronous codec, this number of records is decoded together. */
const decodedAheadMax = 256

export class SourceQueue {
  /** The offset that was committed before the task started. */
  offset: bigint | undefined
  /** The highest time of a processed record. */
  time = -1
  /** A record with a later time must wait for slower partitions. */
  pausesAfter = Number.POSITIVE_INFINITY
  /** Set while an asynchronous codec works. */
  isDecoding = false
  #records: readonly ConsumerRecord[] = []
  #next = 0
  readonly #later: (readonly ConsumerRecord[])[] = []
  #size = 0
  #head: Message | undefined
  /** Decoded records from `#next` on, the next one last. */
  #ahead: (Message | Refused)[] = []
  #last: ConsumerRecord | undefined

  constructor(
    readonly topic: string,
    readonly step: Step,
    private readonly decoder: RecordDecoder,
  ) {}

  get size(): number {
    return this.#size
  }

  /** What `time` will be after the next record, as far as that is known. */
  get nextTime(): number {
    return Math.max(this.time, this.#head?.timestamp ?? -1)
  }

  /** Where a restart continues. Undefined: at the position of the consumer. */
  get firstBufferedOffset(): bigint | undefined {
    return this.#record()?.offset
  }

  /** The offset after the last processed or skipped record, also before a restart. */
  get offsetAfterLast(): bigint | undefined {
    return this.#last === undefined ? this.offset : this.#last.offset + 1n
  }

  add(records: readonly ConsumerRecord[]): void {
    if (records.length > 0) this.#later.push(records)
    this.#size += records.length
  }

  #record(): ConsumerRecord | undefined {
    if (this.#next === this.#records.length) {
      this.#records = this.#later.shift() ?? []
      this.#next = 0
    }
    return this.#records[this.#next]
  }

  /** Returns the next record that can be processed. Errors: StreamsError. */
  head(timeMax: number): Message | undefined {
    while (this.#head === undefined && this.#size > 0 && !this.isDecoding) {
      const { step } = this
      const record = this.#record()!
      step.task.record = record
      step.task.step = step
      const decoded = this.#ahead.pop() ?? this.decoder.decode(record)
      if (decoded instanceof Promise) return void this.#decodeAhead(decoded)
      const timed = decoded instanceof Refused ? decoded : this.decoder.timed(record, decoded, this.time, timeMax)
      step.counts.received++
      if (timed === undefined) step.drop("negative timestamp")
      else if (timed instanceof Refused) step.task.failed({ ...timed, operator: step.node.name, record }, step.counts)
      else return (this.#head = timed)
      this.#remove()
    }
    return this.#head
  }

  #decodeAhead(first: Promise<Message | Refused>): void {
    const others = this.#records.slice(this.#next + 1, this.#next + decodedAheadMax)
    const { host, options } = this.step.task
    const { functionTimeoutMs } = options
    let expire = (): void => {}
    const tooLate = new Promise<Refused>((resolve) => {
      expire = () =>
        resolve(new Refused("decode", new Error(`the codec has not finished within ${functionTimeoutMs} ms`)))
    })
    const timer = Number.isFinite(functionTimeoutMs) ? host.after(functionTimeoutMs, expire) : undefined
    const running = [first, ...others.map((record) => this.decoder.decode(record))]
    this.isDecoding = true
    void Promise.all(running.map((each) => Promise.race([each, tooLate]))).then((decoded) => {
      timer?.cancel()
      this.#ahead = decoded.reverse()
      this.isDecoding = false
      this.step.task.settled()
    })
  }

  #remove(): ConsumerRecord {
    this.#size--
    this.#last = this.#records[this.#next++]!
    return this.#last
  }

  /** Removes the head, and returns its record. */
  take(): ConsumerRecord {
    if (this.#head!.timestamp > this.time) this.time = this.#head!.timestamp
    this.#head = undefined
    return this.#remove()
  }
}
