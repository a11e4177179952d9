/**
 * Checks the arguments of methods, because the compiler does not check programs in JavaScript.
 *
 * Errors of all functions: KafkaJSNonRetriableError, as in kafkajs.
 */
import { KafkaJSNonRetriableError } from "./errors.js"

/** `what` completes the message "Invalid ...". */
export function check(isValid: boolean, what: string): void {
  if (!isValid) throw new KafkaJSNonRetriableError(`Invalid ${what}`)
}

export const isName = (name: unknown): boolean => typeof name === "string" && name !== ""

/** A group id may be empty, because a broker keeps offsets for that id too. */
export function checkName(what: "topic" | "groupId", name: unknown): void {
  check(isName(name) || (what === "groupId" && name === ""), `${what} ${String(name)}`)
}

export function checkArray(what: string, items: unknown): void {
  check(Array.isArray(items), `${what} array ${String(items)}`)
}

export function checkTopics(items: readonly { readonly topic: string }[], what = "topics"): void {
  checkArray(what, items)
  check(
    items.every((item) => typeof item?.topic === "string"),
    `${what} array, the topic names have to be a valid string`,
  )
}

/** Like `checkTopics`, for requests in which a broker refuses a topic that is named twice. */
export function checkDistinctTopics(items: readonly { readonly topic: string }[], what = "topics"): void {
  checkTopics(items, what)
  const names = new Set(items.map(({ topic }) => topic))
  check(names.size === items.length, `${what} array, it cannot have multiple entries for the same topic`)
}

/** The id of a partition or of a broker. */
export const isId = (id: unknown): boolean => /^\d+$/.test(String(id))

/** Also accepts a string of digits, which kafkajs returns in some places. */
export function partitionOf(partition: number): number {
  check(isId(partition), `partition, expected a number received ${String(partition)}`)
  return Number(partition)
}

export function offsetOf(offset: string): bigint {
  if (/^\d+$/.test(offset)) return BigInt(offset)
  throw new KafkaJSNonRetriableError(
    `offset: "${offset}" is not an offset. Use a string of digits, "-1" (latest) or "-2" (earliest)`,
  )
}

export interface Named {
  readonly topic: string
  readonly partitions?: readonly number[]
}

/** The topics and partitions of `pause` and `resume`. */
export function namedPartitions(topics: readonly Named[]): { topic: string; partitions?: number[] }[] {
  checkArray("topics", topics)
  return topics.map((each) => {
    checkName("topic", each?.topic)
    const { topic, partitions } = each
    if (partitions === undefined) return { topic }
    checkArray("partitions", partitions)
    return { topic, partitions: partitions.map(partitionOf) }
  })
}
