/**
 * Completes letters from the records of their jobs: those that were too large for the dead-letter topic, and Kafka's
 * letters, which never have the headers of the job and by default no key and value either.
 *
 * Invariant: a letter takes nothing from another record at its offset, as in a topic that was created again.
 */
import { groupBy } from "../../../core/base/group-by.js"
import { isNotFound } from "../../cluster/routing.js"
import { headerPrefix } from "../../consumer/group/failed-records.js"
import type { ConsumerRecord } from "../../record.js"
import { untraced } from "../../options/options.js"
import { originOf } from "../retry-topics.js"
import { copiedLetters } from "./copied-letters.js"
import {
  type DeadLetter,
  isForbidden,
  isKafkaLetter,
  type LetterBatch,
  type LetterTopic,
  resultOf,
  unreadableHeader,
} from "./letters.js"
import { digestOf } from "./sent-jobs.js"

/** Of the records that are read for one batch. */
const bytesMax = 16 << 20
/** The clock of a producer may be so far ahead of the broker's. */
const aheadMsMax = 1000

type Warn = (line: string) => void

/** The value of the header `ottla-unreadable`. A topic that was created again has other records at the same offsets. */
export function contentDigestOf({ key, value }: Pick<ConsumerRecord, "key" | "value">): string {
  return digestOf("", [key, value])
}

/** Undefined: the job was damaged. Empty: it was beyond what its broker decodes. */
const storedDigest = ({ record }: DeadLetter): string | undefined =>
  record.headers.find(({ key }) => key === unreadableHeader)?.value?.toString()

/** Undefined: the letter does not tell the content of its job. */
const expectedDigest = (letter: DeadLetter): string | undefined =>
  letter.isUnreadable ? storedDigest(letter) || undefined : contentDigestOf(letter.record)

/** Whether a redrive looks for its job at `origin`. */
export const needsOrigin = (letter: DeadLetter): boolean =>
  isKafkaLetter(letter.record) || (letter.isUnreadable && storedDigest(letter) !== undefined)

function isJobOf(letter: DeadLetter, found: ConsumerRecord): boolean {
  const digest = expectedDigest(letter)
  if (digest !== undefined) return digest === contentDigestOf(found)
  return found.timestamp <= letter.record.timestamp + aheadMsMax
}

function completed(group: string, letter: DeadLetter, found: ConsumerRecord): DeadLetter {
  const isAdded = ({ key }: { key: string }): boolean => key.startsWith(headerPrefix)
  const headers = [...found.headers.filter((each) => !isAdded(each)), ...letter.record.headers.filter(isAdded)]
  // The copies do not keep the memory of whole responses.
  const copy = (bytes: Buffer | null): Buffer | null => bytes && Buffer.from(bytes)
  const record = {
    ...letter.record,
    key: copy(found.key),
    value: copy(found.value),
    headers: headers.map(({ key, value }) => ({ key, value: copy(value) })),
  }
  return { ...letter, record, origin: originOf(group, letter.origin, found), isUnreadable: false }
}

/** `letters`: of one origin partition. Yields those whose offset has a record. Errors: as `withContents`. */
async function* recordsOf(
  { client, admin }: LetterTopic,
  letters: readonly DeadLetter[],
): AsyncGenerator<[DeadLetter, ConsumerRecord]> {
  const { topic, partition } = letters[0]!.origin
  const [end] = await admin.listOffsets([{ topic, partition }])
  if (isNotFound(end!.error)) return
  // The next one is last.
  const left = letters
    .filter(({ origin }) => origin.offset < resultOf(end).offset)
    .sort((a, b) => Number(b.origin.offset - a.origin.offset))
  if (left.length === 0) return
  const until = { offset: left[0]!.origin.offset + 1n }
  await using consumer = client.consumer(
    untraced({ partitions: [{ topic, partition }], from: "earliest", until, isolationLevel: "read_uncommitted" }),
  )
  consumer.seek(topic, partition, left.at(-1)!.origin.offset)
  for await (const records of consumer.batches()) {
    for (const found of records)
      while (left.length > 0 && left.at(-1)!.origin.offset <= found.offset) {
        const letter = left.pop()!
        if (letter.origin.offset === found.offset) yield [letter, found]
      }
    if (left.length === 0) return
    const next = left.at(-1)!.origin.offset
    // The consumer has fetched ahead, so a seek is worthwhile only for a distant offset.
    if (next - records.at(-1)!.offset > 2 * records.length) consumer.seek(topic, partition, next)
  }
}

/** Returns the completed form of the letters that have one. Undefined: that is too much for more than one letter. */
async function complete(
  topic: LetterTopic,
  letters: readonly DeadLetter[],
): Promise<Map<DeadLetter, DeadLetter> | undefined> {
  const results = new Map<DeadLetter, DeadLetter>()
  let bytes = 0
  for (const own of groupBy(letters, ({ origin }) => `${origin.topic} ${origin.partition}`).values())
    try {
      for await (const [letter, found] of recordsOf(topic, own)) {
        if (!isJobOf(letter, found)) continue
        results.set(letter, completed(topic.group, letter, found))
        for (const part of [found.key, found.value, ...found.headers.map(({ value }) => value)])
          bytes += part?.length ?? 0
        if (bytes > bytesMax && letters.length > 1) return undefined
      }
    } catch (error) {
      // Only headers are missing, which `withContents` reports.
      if (!isForbidden(error) || own.some(({ isUnreadable }) => isUnreadable)) throw error
    }
  return results
}

/**
 * Gives the letters of a batch their content, and splits it if that is much. A letter stays as it is if its record is
 * deleted. Errors: those of the admin client and of a consumer.
 */
export async function* withContents(
  topic: LetterTopic,
  { letters, last }: LetterBatch,
  warn: Warn,
): AsyncGenerator<LetterBatch> {
  const wanted = new Set(letters.filter(needsOrigin))
  const unproven = [...wanted].filter((letter) => expectedDigest(letter) === undefined)
  for (const letter of await copiedLetters(topic, unproven)) {
    wanted.delete(letter)
    warn(`dead letters without content in ${topic.topic} are copies, so their offsets may be those of another cluster`)
  }
  for (let at = 0, count = letters.length; ;) {
    const part = letters.slice(at, at + count)
    const asked = part.filter((letter) => wanted.has(letter))
    const results = await complete(topic, asked)
    if (results === undefined) {
      count = Math.ceil(part.length / 2)
      continue
    }
    for (const { isUnreadable, origin } of asked.filter((letter) => !results.has(letter)))
      if (!isUnreadable)
        warn(`jobs are sent back without their headers, because ${origin.topic} has lost them or may not be read`)
    at += part.length
    const isLast = at === letters.length
    yield { letters: part.map((letter) => results.get(letter) ?? letter), last: isLast ? last : part.at(-1)!.record }
    if (isLast) return
  }
}
