/**
 * Reads what has happened to the keys of dead letters in the topic of their jobs.
 *
 * A letter has no topic id. Its offset counts only if the record there has its content. If that record is deleted, a
 * record of the key at a higher offset is newer than the job, also in a topic that was created again.
 */
import { groupBy } from "../../../core/base/group-by.js"
import { isNotFound } from "../../cluster/routing.js"
import { untraced, withoutWaiting } from "../../options/options.js"
import { appendedHeader } from "./appends.js"
import { type DeadLetter, type LetterTopic, lettersAfter, resultOf } from "./letters.js"
import { contentDigestOf } from "./omitted-content.js"
import { digestOf } from "./sent-jobs.js"

export interface KeyHistory {
  /** The topic has the record of the letter, so it has all later records of the key or newer ones. */
  readonly isComplete: boolean
  /** The newest record of the key, if it is after that of the letter. */
  readonly newest?: "value" | "tombstone" | undefined
  /** A tombstone follows, or compaction has removed one. */
  readonly wasDeleted?: boolean
  /** A later record of the key is one of `Reading.waiting`. */
  readonly hasWaiting?: boolean
}

export interface Reading {
  /** A queue counts neither aborted records, nor those that a redrive has appended. */
  readonly isForQueue: boolean
  /** Returns the offsets of the waiting jobs from this one on. */
  readonly waiting?: ((topic: string, partition: number, from: bigint) => Promise<ReadonlySet<number>>) | undefined
}

/** The highest offsets of one key. -1: there is none. */
interface Last {
  any: bigint
  tombstone: bigint
  waiting: bigint
  counted?: { readonly offset: bigint; readonly digest: string }
}

const unknown: KeyHistory = { isComplete: false }
/** Letters whose keys are followed in one pass through their topics. */
const lettersAheadMax = 200_000
/** A longer key is remembered by its digest. */
const plainKeyBytesMax = 64

const placeOf = ({ origin }: DeadLetter): string => `${origin.partition} ${origin.topic}`
const nameOf = (key: Buffer): string =>
  key.length <= plainKeyBytesMax ? `=${key.toString("latin1")}` : digestOf("", [key])

/** Serves one call. A pass through a topic also serves the next batches, which then read only the new records. */
export class KeyHistories {
  /** By the partition of the letters, and by the place of their jobs. */
  readonly #scans = new Map<number, Map<string, Scan>>()

  constructor(
    private readonly letters: LetterTopic,
    private readonly reading: Reading,
  ) {}

  /** `found`: letters with keys, from one topic and one batch. Errors: those of the admin client and a consumer. */
  async of(found: readonly DeadLetter[]): Promise<Map<DeadLetter, KeyHistory>> {
    const scans = await this.#scansFor(found)
    const histories = new Map(found.map((letter) => [letter, unknown]))
    for (const [place, own] of groupBy(found, placeOf)) {
      const planned = scans.get(place)!
      // The letter of a large job has no key until its content is read.
      const scan = own.every((letter) => planned.hasKeyOf(letter)) ? planned : new Scan().add(own)
      const { topic, partition } = own[0]!.origin
      if (!(await scan.readOn(this.letters, topic, partition, this.reading))) continue
      const isCompacted = await compactionCheck(this.letters, topic, partition)
      for (const letter of own) histories.set(letter, scan.historyOf(letter, isCompacted))
    }
    return histories
  }

  async #scansFor(found: readonly DeadLetter[]): Promise<Map<string, Scan>> {
    const { partition } = found[0]!.record
    const before = this.#scans.get(partition)
    if (before !== undefined && found.every((each) => before.get(placeOf(each))?.hasOffsetOf(each))) return before
    const scans = new Map<string, Scan>()
    const add = (some: readonly DeadLetter[]): void => {
      for (const [place, own] of groupBy(some, placeOf)) scans.set(place, (scans.get(place) ?? new Scan()).add(own))
    }
    add(found)
    // A call for a few letters does not read the others.
    const max = before === undefined ? 0 : Math.ceil(lettersAheadMax / this.letters.ends.length)
    for await (const batch of lettersAfter(this.letters, found[0]!, max)) add(batch.letters)
    this.#scans.set(partition, scans)
    return scans
  }
}

/** What one partition has for some letters. All are added before the first read. */
class Scan {
  readonly #keys = new Map<string, Last>()
  /** Of the records at the offsets of the letters. Undefined: there is none. */
  readonly #digests = new Map<bigint, string | undefined>()
  #least: bigint | undefined
  #lastRead = -1n

  add(letters: readonly DeadLetter[]): this {
    for (const { origin, record } of letters) {
      this.#digests.set(origin.offset, undefined)
      if (this.#least === undefined || origin.offset < this.#least) this.#least = origin.offset
      if (record.key !== null) this.#keys.set(nameOf(record.key), { any: -1n, tombstone: -1n, waiting: -1n })
    }
    return this
  }

  hasOffsetOf({ origin }: DeadLetter): boolean {
    return this.#digests.has(origin.offset)
  }

  hasKeyOf({ record }: DeadLetter): boolean {
    return this.#keys.has(nameOf(record.key!))
  }

  /** Reads up to the end. False: the topic is gone, or has no record from the first job on. */
  async readOn(
    { client, admin }: LetterTopic,
    topic: string,
    partition: number,
    { isForQueue, waiting }: Reading,
  ): Promise<boolean> {
    const [start] = await admin.listOffsets([{ topic, partition, at: "earliest" }])
    if (isNotFound(start!.error)) return false
    const firstStored = resultOf(start).offset
    const end = resultOf((await admin.listOffsets([{ topic, partition }]))[0]).offset
    const next = this.#lastRead < 0n ? this.#least! : this.#lastRead + 1n
    const from = next > firstStored ? next : firstStored
    if (from >= end) return this.#lastRead >= 0n
    const waitingOffsets = await waiting?.(topic, partition, from)
    const isolationLevel = isForQueue ? "read_committed" : "read_uncommitted"
    await using consumer = client.consumer(
      untraced(
        withoutWaiting({ partitions: [{ topic, partition }], from: "earliest", until: "latest", isolationLevel }),
      ),
    )
    consumer.seek(topic, partition, from)
    for await (const records of consumer.batches())
      for (const record of records) {
        const { key, value, offset, headers } = record
        this.#lastRead = offset
        if (this.#digests.has(offset)) this.#digests.set(offset, contentDigestOf(record))
        const last = key === null ? undefined : this.#keys.get(nameOf(key))
        if (last === undefined) continue
        last.any = offset
        if (waitingOffsets?.has(Number(offset))) last.waiting = offset
        if (isForQueue && headers.some((each) => each.key === appendedHeader)) continue
        last.counted = { offset, digest: this.#digests.get(offset) ?? contentDigestOf(record) }
        if (value === null) last.tombstone = offset
      }
    return true
  }

  historyOf(letter: DeadLetter, isCompacted: (letter: DeadLetter) => boolean): KeyHistory {
    const { offset } = letter.origin
    const [own, stored] = [contentDigestOf(letter.record), this.#digests.get(offset)]
    const { any, counted, tombstone, waiting } = this.#keys.get(nameOf(letter.record.key!))!
    // The topic was created again, or it is a copy with other offsets, where the newest record can be the job itself.
    if (stored === undefined ? offset > this.#lastRead || counted?.digest === own : stored !== own) return unknown
    if (any < offset)
      return isCompacted(letter) ? { isComplete: false, newest: "tombstone", wasDeleted: true } : unknown
    const isNewer = counted !== undefined && counted.offset > offset
    return {
      isComplete: stored !== undefined,
      newest: !isNewer ? undefined : counted.offset === tombstone ? "tombstone" : "value",
      wasDeleted: tombstone > offset,
      hasWaiting: waiting > offset,
    }
  }
}

/**
 * Returns a check for a letter whose key has no record. Retention has not removed the job if the log starts before it,
 * and the topic is not a new one if its first record is older than the letter. Call it after the records are read.
 */
async function compactionCheck(
  { admin }: LetterTopic,
  topic: string,
  partition: number,
): Promise<(letter: DeadLetter) => boolean> {
  const first = resultOf((await admin.listOffsets([{ topic, partition, at: { timestamp: 0 } }]))[0])
  const start = resultOf((await admin.listOffsets([{ topic, partition, at: "earliest" }]))[0]).offset
  return ({ origin, record }) => start <= origin.offset && first.offset >= 0n && first.timestamp <= record.timestamp
}
