/**
 * Recognises a position that would move to the end, although its number can also be a recent time.
 *
 * A command that deletes or skips records must refuse it. Other large numbers mean the end, as scripts expect.
 */
import { dateTimeMs } from "../../core/base/times.js"
import type { Bounds, Position } from "./positions.js"

export interface Ambiguity {
  /** Names both meanings. */
  readonly problem: string
  /** The time that the number can be, in milliseconds since 1970. */
  readonly timeMs: number
}

const firstYear = 2000
/** Seconds, milliseconds, microseconds and nanoseconds. */
const unitsPerSecond = [1, 1e3, 1e6, 1e9]
/** From the year alone to a time with milliseconds. */
const dateLengths = [4, 6, 8, 10, 12, 14, 17]

/** Reads digits such as 20261231 or 202612311030 as UTC. */
function yearFirstMs(digits: string): number | undefined {
  // 2000 is a round number rather than a year.
  if (!dateLengths.includes(digits.length) || digits === "2000") return undefined
  const full = digits + "00000101000000".slice(digits.length)
  return dateTimeMs(full.replace(/^(....)(..)(..)(..)(..)(..).*/, "$1-$2-$3T$4:$5:$6"), "utc")
}

/** Returns the times that a number can be: as 20261231, 261231, 31122026 or 12312026, or as a Unix time. */
function timesOf(number: bigint): number[] {
  const digits = String(number)
  const dates = [digits]
  if (digits.length === 6) dates.push(`20${digits}`)
  // The number has lost a leading zero of the day or month.
  const [, one, two, year] = /^(\d\d?)(\d\d)(\d{4})$/.exec(digits) ?? []
  if (year !== undefined) dates.push(year + two + one!.padStart(2, "0"), year + one!.padStart(2, "0") + two)
  return [
    ...dates.flatMap((date) => yearFirstMs(date) ?? []),
    ...unitsPerSecond.map((units) => Number((number * 1000n) / BigInt(units))),
  ]
}

/** The clock of the user's machine may be ahead by this much. */
const clockSkewMsMax = 60_000

/** Says that a time has not come yet, as 18:00 at noon. Undefined: it is not such a time. */
export function futureOf(position: Position, nowMs: number): string | undefined {
  if (position.kind !== "time" || position.timestamp <= nowMs + clockSkewMsMax) return undefined
  const time = new Date(position.timestamp).toJSON() ?? position.timestamp
  return `the time ${time} is in the future, so it means the end unless records have such timestamps`
}

/** `partitions`: all that the position applies to. `nowMs` is wall time. Undefined: the position has one meaning. */
export function ambiguityOf(position: Position, partitions: readonly Bounds[], nowMs: number): Ambiguity | undefined {
  const nextYear = new Date(nowMs).getUTCFullYear() + 1
  const [fromMs, untilMs] = [Date.UTC(firstYear, 0), Date.UTC(nextYear + 1, 0)]
  const asTime = (number: bigint, meaning: string): Ambiguity | undefined => {
    const timeMs = timesOf(number).find((ms) => ms >= fromMs && ms < untilMs)
    if (timeMs === undefined) return undefined
    return { problem: `${number} ${meaning}, but it can also be the time ${new Date(timeMs).toISOString()}`, timeMs }
  }
  if (position.kind === "offset" && partitions.length > 0 && partitions.every(({ end }) => position.count > end))
    return asTime(position.count, "as an offset is after the end of every chosen partition")
  if (position.kind === "time" && Number.isInteger(position.timestamp) && position.timestamp >= untilMs)
    return asTime(BigInt(position.timestamp), `as milliseconds since 1970 is after the year ${nextYear}`)
  return undefined
}
