/** Lists the functions of SQL for DATE, TIME and TIMESTAMP. */
import { type CalendarDate, Timestamp } from "../../../core/schema/typed/times.js"
import { badInput } from "../no-result.js"
import { parsedTime, timeText } from "../time-patterns.js"
import { zoneOf } from "../time-zones.js"
import { dateOf, timestampOf } from "../times.js"
import { type Type, types } from "../types.js"
import { quoted } from "../undeclared.js"
import type { Time, Value } from "../values.js"
import { type Functions, scalar, type ScalarFunction } from "./scalar.js"

const { string, int, bigint, date, time, timestamp } = types

const instantOf = (value: Time): Timestamp => ("nanos" in value ? new Timestamp(value.nanos) : timestampOf(value)!)
const later = (value: Time, ms: bigint): Timestamp => new Timestamp(instantOf(value).nanos + ms * 1_000_000n)

/** The result has as many digits as the argument. */
const like =
  (index: number, type: Type) =>
  (args: readonly Type[]): Type =>
    args[index]!.kind === type.kind ? args[index]! : type

/** The parser gives the unit as its milliseconds. */
const adding = (letter: string, type: Type, sign: bigint): ScalarFunction =>
  scalar(`ll${letter}`, like(2, type), (unitMs: number, count: number | bigint, value: Time) =>
    later(value, sign * BigInt(unitMs) * BigInt(count)),
  )

function formatted(value: Time, pattern: string, zone?: string): string {
  const { ms, nanos } = instantOf(value)
  return (
    timeText(ms, pattern, zone, Number(nanos - BigInt(ms) * 1_000_000n)) ??
    badInput("the time is not in the years 1 to 9999")
  )
}

function inOtherZone(value: Timestamp, from: string, to: string): Timestamp {
  const ms = zoneOf(from).instantMs(value.ms)
  return later(value, BigInt(ms + zoneOf(to).offsetMs(ms) - value.ms))
}

const parsed = (...[text, ...rest]: Parameters<typeof parsedTime>): NonNullable<ReturnType<typeof parsedTime>> =>
  parsedTime(text, ...rest) ?? badInput(`${quoted(text)} is no time of this pattern`)

const parsedMs = (text: string, pattern: string, zone?: string): number => parsed(text, pattern, zone).ms

/** A zone in the text does not change its day or its time of day. */
const parsedLocal = (text: string, pattern: string, allowsRest = false): Timestamp =>
  Timestamp.fromMs(parsed(text, pattern, "UTC", allowsRest).localMs)

const formatTimestamp = scalar("is?s", string, formatted, 1)
const formatDate = scalar("ds", string, formatted, 1)

/** A Timestamp that these functions return is converted to the type of their result. */
export const timeFunctions: Functions = {
  FROM_UNIXTIME: scalar("t", timestamp, (ms: Value) => ms),
  UNIX_TIMESTAMP: scalar("t", bigint, (ms: number) => ms),
  FROM_DAYS: scalar("n", date, (days: number) => dateOf(days) ?? badInput(`${days} is no number of a day`)),
  UNIX_DATE: scalar("d", int, ({ days }: CalendarDate) => days),
  FORMAT_TIMESTAMP: formatTimestamp,
  TIMESTAMPTOSTRING: formatTimestamp,
  FORMAT_DATE: formatDate,
  DATETOSTRING: formatDate,
  FORMAT_TIME: scalar("os", string, formatted, 1),
  PARSE_TIMESTAMP: scalar("ss?s", timestamp, parsedMs, 1),
  STRINGTOTIMESTAMP: scalar("ss?s", bigint, parsedMs, 1),
  PARSE_DATE: scalar("ss", date, (text: string, pattern: string) => parsedLocal(text, pattern, true), 1),
  STRINGTODATE: scalar("ss", int, (text: string, pattern: string) => dateOf(parsedLocal(text, pattern))?.days, 1),
  PARSE_TIME: scalar("ss", time, parsedLocal, 1),
  CONVERT_TZ: scalar("iss", like(0, timestamp), inOtherZone, 1),
  TIMESTAMPADD: adding("i", timestamp, 1n),
  TIMESTAMPSUB: adding("i", timestamp, -1n),
  DATEADD: adding("d", date, 1n),
  DATESUB: adding("d", date, -1n),
  TIMEADD: adding("o", time, 1n),
  TIMESUB: adding("o", time, -1n),
}
