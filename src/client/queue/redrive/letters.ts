/** Reads the dead letters of a group that are neither sent back nor dropped. */
import { kafkaLetterReasons } from "../../../core/config/kafka-letters.js"
import type { Admin } from "../../admin/admin.js"
import { headerPrefix } from "../../consumer/group/failed-records.js"
import type { ConsumerRecord } from "../../record.js"
import type { ClientCore } from "../../core.js"
import { ClientError, ConfigError } from "../../errors.js"
import { originOf } from "../retry-topics.js"
import { OffsetSet } from "./offset-set.js"
import { untraced } from "../../options/options.js"

export interface DeadLetter {
  /** Names the letter in `ids`: its partition and its offset in the dead-letter topic, such as "0:17". */
  readonly id: string
  /**
   * The record in the dead-letter topic. It has the key, the value and the headers of the record that has failed. A
   * letter for `errors.deadletterqueue.topic.name` has at most its key and value.
   */
  readonly record: ConsumerRecord
  /** Where the record that has failed is stored. */
  readonly origin: { readonly topic: string; readonly partition: number; readonly offset: bigint }
  readonly deliveryCount: number
  /** The text of the last error. */
  readonly message: string
  /** The stack of that error, if it has one. */
  readonly stack?: string
  /** The `cause` of that error and the causes behind it, one in each line. */
  readonly cause?: string
  /** The letter has no content. A redrive reads the record at `origin`, unless it was damaged. */
  readonly isUnreadable: boolean
}

/** A group and its dead-letter topic, during one call. */
export interface LetterTopic {
  readonly client: ClientCore
  readonly admin: Admin
  readonly group: string
  readonly topic: string
  readonly topicId: string
  /** By partition: the end offset when the call began. So a job that fails again is not sent back again. */
  readonly ends: readonly number[]
}

/** Keeps a redrive to what its preview has shown. */
export interface Confines {
  /** By partition: only the letters before this offset. */
  readonly below?: readonly number[] | undefined
  /** Records are appended to no other topic. */
  readonly appendedTo?: readonly string[] | undefined
}

export interface Selection extends Confines {
  readonly max: number
  /** Undefined: all letters. */
  readonly ids: ReadonlySet<string> | undefined
  readonly signal: AbortSignal | undefined
  /** Records are appended although other groups may get them. */
  readonly includeOtherGroups?: boolean
}

export interface LetterBatch {
  /** Of one partition. */
  readonly letters: readonly DeadLetter[]
  /** The last record that was passed in this partition. */
  readonly last: ConsumerRecord
}

export const unreadableHeader = "ottla-unreadable"

type Succeeded<R> = Exclude<R, { readonly error: ClientError }>

export function resultOf<R extends { readonly error?: ClientError | undefined }>(result: R | undefined): Succeeded<R> {
  if (result!.error !== undefined) throw result!.error
  return result as Succeeded<R>
}

export const isForbidden = (error: unknown): error is ClientError =>
  error instanceof ClientError && (error.code.endsWith("AUTHORIZATION_FAILED") || error.code === "POLICY_VIOLATION")

export const letterHeader = ({ headers }: ConsumerRecord, name: string): string | undefined =>
  headers.findLast(({ key }) => key === headerPrefix + name)?.value?.toString()

const kafkaReasons: ReadonlySet<string | undefined> = new Set(Object.values(kafkaLetterReasons))

/** Whether a broker has written it for `errors.deadletterqueue.topic.name`. */
export const isKafkaLetter = (record: ConsumerRecord): boolean => kafkaReasons.has(letterHeader(record, "message"))

/** Errors: ConfigError. */
export function placeOfId(id: string): [partition: number, offset: number] {
  const match = typeof id === "string" ? /^(0|[1-9]\d{0,8}):(0|[1-9]\d{0,15})$/.exec(id) : null
  if (match === null) throw new ConfigError(`ids: ${String(id)} is not the id of a dead letter, such as "0:17"`)
  return [Number(match[1]), Number(match[2])]
}

/** The oldest letters of each partition come first. Errors: those of a consumer. */
export async function* openLetters(
  { client, group, topic, ends: allEnds }: LetterTopic,
  closed: readonly OffsetSet[],
  { max, ids, signal, below = allEnds }: Selection,
): AsyncGenerator<LetterBatch> {
  const ends = allEnds.map((end, partition) => Math.min(end, below[partition] ?? 0))
  const spans = new Map<number, { first: number; end: number }>()
  const places = ids === undefined ? closed.map(({ firstMissing }, at) => [at, firstMissing]) : [...ids].map(placeOfId)
  for (const [partition = 0, offset = 0] of places) {
    if (offset >= (ends[partition] ?? 0) || closed[partition]!.has(offset)) continue
    const { first = offset, end = ids === undefined ? ends[partition]! : 0 } = spans.get(partition) ?? {}
    spans.set(partition, { first: Math.min(first, offset), end: Math.max(end, offset + 1) })
  }
  if (spans.size === 0 || max <= 0) return
  const partitions = [...spans.keys()].map((partition) => ({ topic, partition }))
  await using consumer = client.consumer(
    untraced({ partitions, from: "earliest", until: "latest", isolationLevel: "read_uncommitted" }),
  )
  for (const [partition, { first }] of spans) if (first > 0) consumer.seek(topic, partition, BigInt(first))
  let left = max
  for await (const all of consumer.batches(signal === undefined ? {} : { signal })) {
    const { partition, offset: lastOffset } = all.at(-1)!
    const end = spans.get(partition)?.end ?? 0
    const records = all.filter(({ offset }) => offset < end)
    const letters = records
      .filter(({ offset }) => !closed[partition]!.has(Number(offset)))
      .flatMap((record) => letterOf(group, record) ?? [])
      .filter(({ id }) => ids?.has(id) ?? true)
      .slice(0, left)
    left -= letters.length
    if (records.length > 0) yield { letters, last: left === 0 ? letters.at(-1)!.record : records.at(-1)! }
    if (lastOffset >= end - 1) spans.delete(partition)
    if (left === 0 || spans.size === 0) return
  }
}

/** Reads the letters that follow in the same partition, also closed ones. Errors: those of a consumer. */
export function lettersAfter(letters: LetterTopic, { record }: DeadLetter, max: number): AsyncGenerator<LetterBatch> {
  const ends = letters.ends.map((end, at) => (at === record.partition ? end : 0))
  const passed = ends.map(() => new OffsetSet([[0, Number(record.offset) + 1]]))
  return openLetters({ ...letters, ends }, passed, { max, ids: undefined, signal: undefined })
}

/** Undefined: the record is not a dead letter of this group. */
function letterOf(group: string, record: ConsumerRecord): DeadLetter | undefined {
  const text = (name: string): string | undefined => letterHeader(record, name)
  const [topic, partition = "", offset = ""] = [text("topic"), text("partition"), text("offset")]
  if (text("group") !== group || !topic || !/^\d{1,9}$/.test(partition) || !/^\d+$/.test(offset)) return undefined
  const [stack, cause] = [text("stack"), text("cause")]
  const isBare = record.key === null && record.value === null && isKafkaLetter(record)
  return {
    id: `${record.partition}:${record.offset}`,
    record,
    // A broker names the place from which it has delivered the job.
    origin: originOf(group, { topic, partition: Number(partition), offset: BigInt(offset) }, record),
    deliveryCount: Number(text("delivery.count")) || 0,
    message: text("message") ?? "",
    ...(stack !== undefined && { stack }),
    ...(cause !== undefined && { cause }),
    isUnreadable: isBare || record.headers.some(({ key }) => key === unreadableHeader),
  }
}
