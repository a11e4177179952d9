/** Reads the topic of the workload `batches` in each way, and compares the results with what was acknowledged. */
import type { ClientCore } from "../../../src/client/core.js"
import { UnreadableError } from "../../../src/client/index.js"
import { batchBaseOffset, batchLastOffset } from "../../../src/core/protocol/batch-header.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import { listOffsets } from "../../../src/core/protocol/messages/list-offsets.js"
import { type MirrorSite, topic } from "../../../src/programs/node/fixtures/mirror-site.js"
import { expect } from "../mirror/model.js"
import { idOf, type SentBatches } from "./sent-batches.js"

/** A broker sets only the fields before the checksum. */
const keptFrom = 17
/** With it, ListOffsets returns the newest record. */
const largestTimestamp = -3

export class Readers {
  readonly counts = { unreadable: 0, searches: 0, letters: 0, replaced: 0 }

  constructor(
    private readonly site: MirrorSite,
    private readonly client: ClientCore,
    private readonly sent: SentBatches,
  ) {}

  /** The first and last offsets of the stored batches that are malformed. Each acknowledged one is there unchanged. */
  async #malformed(partition: number): Promise<(readonly [number, number])[]> {
    const { batches } = await this.site.read(partition)
    const malformed = this.sent.all.filter((each) => each.isMalformed && each.partition === partition)
    return malformed.flatMap(({ id, bytes, baseOffset }) => {
      const stored = batches.find((batch) => batch.subarray(keptFrom).equals(bytes.subarray(keptFrom)))
      expect(baseOffset === undefined || stored !== undefined, `the malformed batch ${id} is gone or changed`)
      return stored === undefined ? [] : [[batchBaseOffset(stored), batchLastOffset(stored)] as const]
    })
  }

  /** A consumer names each malformed batch, and gets every valid record if it continues where the error says. */
  async consume(partition: number, isCompacted: boolean): Promise<void> {
    const malformed = await this.#malformed(partition)
    const end = await this.site.offset(partition, -1)
    const consumer = this.client.consumer({ partitions: [{ topic, partition }], from: "earliest" })
    const ids = new Map<number, number>()
    let errors = 0
    await this.site.until(`a consumer reaches offset ${end} of partition ${partition}`, async () => {
      try {
        for (const { offset, value } of await consumer.poll({ timeout: 200 })) {
          expect(!ids.has(Number(offset)), `offset ${offset} is read twice`)
          ids.set(Number(offset), idOf(value))
        }
      } catch (error) {
        if (!(error instanceof UnreadableError)) throw error
        errors++
        expect(
          malformed.some(([, last]) => last + 1 === Number(error.nextOffset)) || isCompacted,
          `${error.message}, but no malformed batch ends before ${error.nextOffset}`,
        )
        consumer.seek(topic, partition, error.nextOffset)
      }
      return (consumer.position(topic, partition) ?? 0n) >= end
    })
    await consumer.close()
    expect(errors === malformed.length, `${malformed.length} batches are malformed, and a consumer has named ${errors}`)
    this.counts.unreadable += errors
    const valid = this.sent.all.filter((each) => !each.isMalformed && each.partition === partition)
    for (const { id, keys, baseOffset, isMalformed } of this.sent.acknowledged(partition))
      for (const [index, key] of isMalformed ? [] : keys.entries()) {
        if (ids.get(baseOffset + index) === id) continue
        const isReplaced =
          keys.includes(key, index + 1) ||
          valid.some((other) => other.id !== id && (other.baseOffset ?? end) > baseOffset && other.keys.includes(key))
        expect(isCompacted && isReplaced, `offset ${baseOffset + index} of partition ${partition} is not read`)
        this.counts.replaced++
      }
  }

  /** A search by time has an answer, and that is not after a record of this time. */
  async search(partition: number): Promise<void> {
    for (const { timestamp, baseOffset } of this.sent.acknowledged(partition)) {
      const offset = await this.#offsetAt(partition, timestamp)
      expect(offset >= 0 && offset <= baseOffset, `the search for the batch at ${baseOffset} has found ${offset}`)
      this.counts.searches++
    }
    await this.#offsetAt(partition, largestTimestamp)
  }

  async #offsetAt(index: number, timestamp: number): Promise<number> {
    const topics = [{ name: topic, partitions: [{ partitionIndex: index, timestamp }] }]
    const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 3000 }
    const found = await this.site.until(`a search for ${timestamp} in partition ${index} has an answer`, async () => {
      const answer = (await this.site.ask(this.site.partition(index).leader, listOffsets, request))?.topics[0]
      return answer?.partitions[0]?.errorCode === Errors.NONE && answer.partitions[0]
    })
    return found.offset
  }

  /** A queue runs each valid job, and gives each other offset of a malformed batch to the dead letters. */
  async work(partitions: readonly number[], isUnique: boolean): Promise<void> {
    const queue = this.client.queue({
      group: "q",
      topics: [topic],
      from: "earliest",
      ...(isUnique && { unique: "last" }),
    })
    const done = new Map<string, number>()
    let failure: unknown
    const running = queue
      .run(({ partition, offset, value }) => void done.set(`${partition}-${offset}`, idOf(value)))
      .catch((error: unknown) => (failure = error))
    const ends = await Promise.all(partitions.map((partition) => this.site.offset(partition, -1)))
    const admin = this.client.admin()
    await this.site.until("the queue has finished all jobs", async () => {
      if (failure !== undefined) throw failure
      const places =
        done.size === 0 && ends.every((end) => end === 0) ? [] : await admin.listShareGroupOffsets("q").catch(() => [])
      const startOf = (index: number) => Number(places.find(({ partition }) => partition === index)?.offset ?? 0)
      return ends.every((end, index) => startOf(index) >= end)
    })
    await queue.close()
    await running
    const letters = await this.client.deadLetters({ group: "q" }).peek({ max: 10_000 })
    const dead = new Set(letters.map(({ origin }) => `${origin?.partition}-${origin?.offset}`))
    this.counts.letters += dead.size
    for (const partition of partitions) {
      const acknowledged = this.sent.acknowledged(partition)
      for (const { id, keys, baseOffset, isMalformed } of acknowledged)
        for (const [index, key] of keys.entries()) {
          const place = `${partition}-${baseOffset + index}`
          const later = this.sent.all.filter(
            (each) => each.partition === partition && (each.baseOffset ?? Infinity) > baseOffset,
          )
          const isReplaced =
            isUnique && (keys.includes(key, index + 1) || later.some((each) => each.keys.includes(key)))
          const isHandled = done.get(place) === id || (isMalformed && dead.has(place))
          expect(isHandled || isReplaced, `the job ${place} has neither run nor a dead letter`)
        }
    }
  }
}
