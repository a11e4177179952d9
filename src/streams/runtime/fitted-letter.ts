/** Changes a dead letter that its topic would refuse. A value that is too large follows the letter in parts. */
import { Buffer } from "node:buffer"
import type { OutputRecord } from "../engine/contract.js"
import type { TopicLimits } from "./topic-limits.js"

const prefix = "__streams.errors."
const omittedHeader = `${prefix}omitted`
/** "FIRST-END/ALL", in bytes of the value. */
const partHeader = `${prefix}part`
const placeHeaders = ["topic", "partition", "offset"].map((name) => prefix + name)
/** The longest name of a topic. */
const shortHeaderCharacters = 249
/** Smaller parts would be mostly headers. */
const partBytesMin = 64

const headerOf = ({ headers }: OutputRecord, name: string): string | undefined =>
  headers.findLast(({ key }) => key === name)?.value?.toString()

const placeOf = (letter: OutputRecord): string => placeHeaders.map((name) => headerOf(letter, name)).join("-")

function partOf(letter: OutputRecord, value: Uint8Array, first: number, all: number): OutputRecord {
  const range = `${first}-${first + value.length}/${all}`
  const place = placeHeaders.map((key) => ({ key, value: headerOf(letter, key) ?? null }))
  // With its own key, compaction keeps each part.
  return {
    ...letter,
    // One reader gets all parts.
    partition: 0,
    key: `${placeOf(letter)} ${range}`,
    value,
    headers: [...place, { key: partHeader, value: range }],
  }
}

function withoutValue(letter: OutputRecord): OutputRecord[] | undefined {
  const value = typeof letter.value === "string" ? Buffer.from(letter.value) : letter.value
  if (value === null || value.length === 0) return undefined
  const headers = [...letter.headers, { key: omittedHeader, value: "value" }]
  // In a compacted topic, null would delete the letter.
  return [{ ...letter, value: "", headers }, partOf(letter, value, 0, value.length)]
}

function withShortHeaders(letter: OutputRecord): OutputRecord[] | undefined {
  const isLong = ({ key, value }: OutputRecord["headers"][number]): boolean =>
    key.startsWith(prefix) && (value?.length ?? 0) > shortHeaderCharacters
  if (!letter.headers.some(isLong)) return undefined
  const headers = letter.headers.map((header) =>
    isLong(header) ? { key: header.key, value: header.value!.slice(0, shortHeaderCharacters) } : header,
  )
  return [{ ...letter, headers }]
}

function halves(part: OutputRecord): OutputRecord[] | undefined {
  const value = part.value as Uint8Array
  if (value.length < 2 * partBytesMin) return undefined
  const [first = 0, , all = 0] = headerOf(part, partHeader)!.split(/[-/]/).map(Number)
  const half = value.length >> 1
  return [partOf(part, value.subarray(0, half), first, all), partOf(part, value.subarray(half), first + half, all)]
}

/** Undefined: nothing helps against this problem. */
function changed(letter: OutputRecord, code: string, wallMs: number): OutputRecord[] | undefined {
  if (code === "INVALID_RECORD" && letter.key === null) return [{ ...letter, key: placeOf(letter) }]
  if (code === "INVALID_TIMESTAMP" && letter.timestamp !== wallMs) return [{ ...letter, timestamp: wallMs }]
  if (!code.endsWith("TOO_LARGE")) return undefined
  return letter.headers.at(-1)?.key === partHeader ? halves(letter) : (withoutValue(letter) ?? withShortHeaders(letter))
}

/** `letter` can also be a record that this function has returned. The topic can still refuse the results. */
export function fittedLetter(letter: OutputRecord, limits: TopicLimits, wallMs: number): OutputRecord[] {
  const problem = limits.problemOf(letter)
  const records = problem && changed(letter, problem.code, wallMs)
  return records?.flatMap((record) => fittedLetter(record, limits, wallMs)) ?? [letter]
}
