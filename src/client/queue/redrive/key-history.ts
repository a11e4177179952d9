/**
 * Reads what has happened to the keys of dead letters in the topic of their jobs.
 *
 * A letter has no topic id. Its offset counts only if the record there has its content. If that record is deleted, a
 * record of the key at a higher offset is newer than the job, also in a topic that was created again.
 */
import { groupBy } from "../../../core/base/group-by.js"
import { isNotFound } from "../../admin/routing.js"
import { untraced } from "../../options/options.js"
import { appendedHeader } from "./appends.js"
import { type DeadLetter, type LetterTopic, resultOf } from "./letters.js"
import { contentDigestOf } from "./omitted-content.js"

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

/** `found`: letters from one topic, each with a key. Errors: those of the admin client and of a consumer. */
export async function keyHistories(
  letters: LetterTopic,
  found: readonly DeadLetter[],
  reading: Reading,
): Promise<Map<DeadLetter, KeyHistory>> {
  const histories = new Map(found.map((letter) => [letter, unknown]))
  for (const own of groupBy(found, ({ origin }) => origin.partition).values())
    for (const [letter, history] of await readPartition(letters, own, reading)) histories.set(letter, history)
  return histories
}

async function readPartition(
  letters: LetterTopic,
  found: readonly DeadLetter[],
  { isForQueue, waiting }: Reading,
): Promise<[DeadLetter, KeyHistory][]> {
  const { client, admin } = letters
  const { topic, partition, offset: some } = found[0]!.origin
  const [start] = await admin.listOffsets([{ topic, partition, at: "earliest" }])
  if (isNotFound(start!.error)) return []
  const [firstStored, end] = [
    resultOf(start).offset,
    resultOf((await admin.listOffsets([{ topic, partition }]))[0]).offset,
  ]
  const least = found.reduce((low, { origin }) => (origin.offset < low ? origin.offset : low), some)
  const from = least > firstStored ? least : firstStored
  if (from >= end) return []
  const waitingOffsets = await waiting?.(topic, partition, from)
  const nameOf = (key: Buffer | null): string | undefined => key?.toString("base64")
  const keys = new Map<string | undefined, Last>(
    found.map(({ record }) => [nameOf(record.key), { any: -1n, tombstone: -1n, waiting: -1n }]),
  )
  const digests = new Map<bigint, string | undefined>(found.map(({ origin }) => [origin.offset, undefined]))
  const isolationLevel = isForQueue ? "read_committed" : "read_uncommitted"
  await using consumer = client.consumer(
    untraced({ partitions: [{ topic, partition }], from: "earliest", until: "latest", isolationLevel }),
  )
  consumer.seek(topic, partition, from)
  let lastRead = -1n
  for await (const records of consumer.batches())
    for (const record of records) {
      const { key, value, offset, headers } = record
      lastRead = offset
      if (digests.has(offset)) digests.set(offset, contentDigestOf(record))
      const last = keys.get(nameOf(key))
      if (last === undefined) continue
      last.any = offset
      if (waitingOffsets?.has(Number(offset))) last.waiting = offset
      if (isForQueue && headers.some((each) => each.key === appendedHeader)) continue
      last.counted = { offset, digest: contentDigestOf(record) }
      if (value === null) last.tombstone = offset
    }
  const isCompacted = await compactionCheck(letters, topic, partition)
  return found.map((letter) => {
    const { offset } = letter.origin
    const [own, stored] = [contentDigestOf(letter.record), digests.get(offset)]
    const { any, counted, tombstone, waiting: lastWaiting } = keys.get(nameOf(letter.record.key))!
    // The topic was created again, or it is a copy with other offsets, where the newest record can be the job itself.
    if (stored === undefined ? offset > lastRead || counted?.digest === own : stored !== own) return [letter, unknown]
    if (any < offset)
      return [letter, isCompacted(letter) ? { isComplete: false, newest: "tombstone", wasDeleted: true } : unknown]
    const isNewer = counted !== undefined && counted.offset > offset
    return [
      letter,
      {
        isComplete: stored !== undefined,
        newest: !isNewer ? undefined : counted.offset === tombstone ? "tombstone" : "value",
        wasDeleted: tombstone > offset,
        hasWaiting: lastWaiting > offset,
      },
    ]
  })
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
