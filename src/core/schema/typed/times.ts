/** Represents dates, times of day and timestamps exactly, and converts them to and from the texts of ISO 8601. */
import { Decimal } from "./decimal.js"

/** The digits after the second: milliseconds, microseconds or nanoseconds. */
export type TimeDigits = 3 | 6 | 9

const dayMs = 86_400_000
export const dayNanos = 86_400_000_000_000n
/** The calendar repeats after 400 years. A `Date` alone has too few years for 64 bits. */
const cycle = { years: 400, days: 146_097 }

const padded = (value: number | bigint, length: number): string => String(value).padStart(length, "0")

export abstract class TimeValue {
  abstract toString(): string

  /** Returns the same text as `toString`. */
  toJSON(): string {
    return this.toString()
  }

  get [Symbol.toStringTag](): string {
    return "time value"
  }
}

/** A day without a time and a zone. */
export class CalendarDate extends TimeValue {
  /** Days since 1970-01-01. */
  constructor(readonly days: number) {
    super()
  }

  /** Reads "2026-01-31". Undefined: another text, or there is no such day. */
  static parse(text: string): CalendarDate | undefined {
    const match = /^(\d{4}|[+-]\d{4,12})-(\d\d)-(\d\d)$/.exec(text)
    if (match === null) return undefined
    const [year, month, day] = match.slice(1).map(Number) as [number, number, number]
    const cycles = Math.floor((year - 2000) / cycle.years)
    const date = new Date(Date.UTC(year - cycles * cycle.years, month - 1, day))
    return date.getUTCMonth() === month - 1 ? new CalendarDate(date.getTime() / dayMs + cycles * cycle.days) : undefined
  }

  /** Returns -1 if this one is earlier than `other`, 1 if it is later, and otherwise 0. */
  compare(other: CalendarDate): number {
    return Math.sign(this.days - other.days)
  }

  /** Returns the date in the format of ISO 8601. */
  toString(): string {
    const cycles = Math.floor(this.days / cycle.days)
    const date = new Date((this.days - cycles * cycle.days) * dayMs)
    const year = date.getUTCFullYear() + cycles * cycle.years
    const yearText = year < 0 ? `-${padded(-year, 6)}` : year > 9999 ? `+${padded(year, 6)}` : padded(year, 4)
    return yearText + date.toISOString().slice(4, 10)
  }
}

/** A time without a day and a zone. */
export class TimeOfDay extends TimeValue {
  /** Nanoseconds since midnight. The text has at least `digits` digits after the second. */
  constructor(
    readonly nanos: bigint,
    readonly digits: TimeDigits = 3,
  ) {
    super()
  }

  /** Reads "10:00", "10:00:00" or "10:00:00.123456". As in PostgreSQL, "24:00" is the end of the day. */
  static parse(text: string): TimeOfDay | undefined {
    const match = /^(\d\d):([0-5]\d)(?::([0-5]\d)(?:\.(\d{1,9}))?)?$/.exec(text)
    if (match === null) return undefined
    const [, hours, minutes, seconds = "0", fraction = ""] = match
    const nanos = BigInt(`${Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds)}${fraction.padEnd(9, "0")}`)
    return nanos > dayNanos ? undefined : new TimeOfDay(nanos, fraction.length > 6 ? 9 : fraction.length > 3 ? 6 : 3)
  }

  /** Returns -1 if this one is earlier than `other`, 1 if it is later, and otherwise 0. */
  compare(other: TimeOfDay): number {
    return Math.sign(Number(this.nanos - other.nanos))
  }

  /** Returns a text like "10:00:00". Other writers also store times outside of a day, such as MySQL's "-100:00:00". */
  toString(): string {
    if (this.nanos < 0n) return `-${new TimeOfDay(-this.nanos, this.digits)}`
    const seconds = this.nanos / 1_000_000_000n
    const fraction = padded(this.nanos % 1_000_000_000n, 9).replace(/(?:000)+$/, "")
    const parts = [seconds / 3600n, (seconds / 60n) % 60n, seconds % 60n]
    return `${parts.map((part) => padded(part, 2)).join(":")}.${fraction.padEnd(this.digits, "0")}`
  }
}

/** A point in time, or with `isLocal` a date and a time without a zone. */
export class Timestamp extends TimeValue {
  /** Nanoseconds since 1970-01-01T00:00:00. The text has at least `digits` digits after the second. */
  constructor(
    readonly nanos: bigint,
    readonly digits: TimeDigits = 3,
    readonly isLocal: boolean = false,
  ) {
    super()
  }

  /** Reads "2026-01-31T10:00:00.123+01:00". A text without a zone is local. */
  static parse(text: string): Timestamp | undefined {
    const [, dateText = "", timeText = "", zone, sign, hours = "0", minutes = "0"] =
      /^([\d+-]+)[T ]([\d:.]+)(Z|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)?$/i.exec(text) ?? []
    const date = CalendarDate.parse(dateText)
    const time = TimeOfDay.parse(timeText)
    if (date === undefined || time === undefined) return undefined
    const offset = BigInt((Number(hours) * 60 + Number(minutes)) * (sign === "-" ? -60e9 : 60e9))
    return new Timestamp(BigInt(date.days) * dayNanos + time.nanos - offset, time.digits, zone === undefined)
  }

  /** Converts milliseconds since 1970. Errors: RangeError, unless `ms` is an integer. */
  static fromMs(ms: number | bigint): Timestamp {
    return new Timestamp(BigInt(ms) * 1_000_000n)
  }

  /** Milliseconds since 1970, rounded down. */
  get ms(): number {
    return Number(new Decimal(this.nanos, 6).round(0, "floor").unscaled)
  }

  /** Returns a `Date`, which has only whole milliseconds. */
  toDate(): Date {
    return new Date(this.ms)
  }

  /** Returns -1 if this one is earlier than `other`, 1 if it is later, and otherwise 0. */
  compare(other: Timestamp): number {
    return Math.sign(Number(this.nanos - other.nanos))
  }

  /** Returns the time in the format of ISO 8601. */
  toString(): string {
    const ofDay = ((this.nanos % dayNanos) + dayNanos) % dayNanos
    const date = new CalendarDate(Number((this.nanos - ofDay) / dayNanos))
    return `${date}T${new TimeOfDay(ofDay, this.digits)}${this.isLocal ? "" : "Z"}`
  }
}
