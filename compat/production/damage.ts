/** Fills a topic, changes one bit in an old segment of one replica, and finds out what readers and workers get. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Client, ConsumerRecord } from "../../src/client/index.js"
import { expect } from "../work.js"
import { numbersBelow } from "./work.js"
import { isInPlace, placedValue } from "./works/placed-value.js"

export const damagedTopic = "damaged"
/** The records fill two segments and begin a third. */
export const damagedTopicConfigs = { "segment.bytes": String(1 << 20) }
const recordCount = 600
const valueBytes = 4_000
const batchBytes = 16 * 1024
const damagedOffset = 100

type ReaderKind = "readers" | "jobs"

export class Damage {
  readonly #received = { readers: new Set<number>(), jobs: new Set<number>() }
  readonly #violations: string[] = []
  readonly #right = placedValue(0, damagedOffset, valueBytes)
  readonly #wrong = Buffer.from(this.#right)
  readonly #folder: string

  /** `dataDirectory` is that of the replica that gets the damage. The topic has one partition, and is empty. */
  constructor(
    private readonly client: Client,
    dataDirectory: string,
  ) {
    this.#folder = join(dataDirectory, `${damagedTopic}-0`)
    this.#wrong[valueBytes / 2]! ^= 8
  }

  async fill(): Promise<void> {
    await using producer = this.client.producer({ batchBytes })
    const values = numbersBelow(recordCount).map((offset) => placedValue(0, offset, valueBytes))
    await producer.sendAll(values.map((value) => ({ topic: damagedTopic, partition: 0, value })))
  }

  /** A node trusts what its process has just written. So it must be stopped for this. */
  changeBit(): void {
    const file = this.#segmentWith(this.#right)
    expect(file !== undefined, `no segment in ${this.#folder} has the record at offset ${damagedOffset}`)
    const bytes = readFileSync(file)
    this.#wrong.copy(bytes, bytes.indexOf(this.#right))
    writeFileSync(file, bytes, { flag: "r+" })
  }

  /** The replica has the right record again, and not the changed one. */
  get isRepaired(): boolean {
    try {
      return this.#segmentWith(this.#wrong) === undefined && this.#segmentWith(this.#right) !== undefined
    } catch (error) {
      // The node is replacing the files.
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return false
      throw error
    }
  }

  /** Runs a consumer and a worker until the signal. `received` is called once for each record and kind of reader. */
  async read(signal: AbortSignal, received?: (kind: ReaderKind, isLast: boolean) => void): Promise<void> {
    const note = (kind: ReaderKind) => (record: ConsumerRecord) => {
      const [offsets, offset] = [this.#received[kind], Number(record.offset)]
      if (!isInPlace(record, valueBytes)) this.#violations.push(`${kind} got a changed record at offset ${offset}`)
      if (!offsets.has(offset)) received?.(kind, offsets.add(offset).size === recordCount)
      offsets.add(offset)
    }
    const failed = (kind: ReaderKind) => (error: unknown) => void this.#violations.push(`${kind} failed: ${error}`)
    const from = { topics: [damagedTopic], from: "earliest" } as const
    await using consumer = this.client.consumer({ group: `${damagedTopic}-readers`, ...from })
    await using queue = this.client.queue({ group: damagedTopic, ...from })
    await Promise.all([
      consumer.run(note("readers"), { signal }).catch(failed("readers")),
      queue.run(note("jobs"), { signal }).catch(failed("jobs")),
    ])
  }

  async violations(): Promise<string[]> {
    const letters = await this.client.deadLetters({ group: damagedTopic }).count()
    return [
      ...this.#violations,
      ...Object.entries(this.#received).flatMap(([kind, { size }]) =>
        size === recordCount ? [] : [`${kind} got ${size} of the ${recordCount} records of the damaged partition`],
      ),
      ...(letters > 0 ? [`${letters} jobs have become dead letters`] : []),
      ...(this.isRepaired ? [] : ["the damaged segment is not repaired"]),
    ]
  }

  #segmentWith(value: Buffer): string | undefined {
    const names = existsSync(this.#folder) ? readdirSync(this.#folder) : []
    const segments = names.filter((name) => name.endsWith(".log")).map((name) => join(this.#folder, name))
    return segments.find((file) => readFileSync(file).includes(value))
  }
}
