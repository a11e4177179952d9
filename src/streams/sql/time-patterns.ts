/** Writes and reads times with the patterns of Java's DateTimeFormatter, in English. */
import { memoized } from "./patterns.js"
import { type Zone, zoneInText, zoneOf } from "./time-zones.js"

type Field =
  "year" | "month" | "day" | "dayOfYear" | "weekday" | "hour" | "hourOfHalf" | "half" | "minute" | "second" | "nanos"
type Parts = Record<Field, number> & { zone: Zone; offset?: Zone; ms: number }

interface Piece {
  /** Sticky. */
  readonly shape: RegExp
  /** The number of its digits, if that is fixed. */
  readonly width?: number | undefined
  write(parts: Parts): string
  /** Undefined: the text is no value of this piece. */
  read(text: string): Partial<Parts> | undefined
}

const patternCharactersMax = 1000
const dayMs = 86_400_000
const months = "January February March April May June July August September October November December".split(" ")
const weekdays = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ")

const padded = (value: number, length: number): string => String(value).padStart(length, "0")
const digits = (min: number, max: number): Pick<Piece, "shape" | "width"> => ({
  shape: new RegExp(`\\d{${min},${Math.max(min, max)}}`, "y"),
  width: min >= max ? min : undefined,
})

const numeric = (field: Field, count: number, digitsMax = 2): Piece => ({
  ...digits(count, digitsMax),
  write: (parts) => padded(parts[field], count),
  read: (text) => ({ [field]: Number(text) }),
})

/** Counts from 1 to `last`, which stands for 0. */
const clockHour = (field: Field, count: number, last: number): Piece => ({
  ...digits(count, 2),
  write: (parts) => padded(parts[field] || last, count),
  read: (text) => ({ [field]: Number(text) === last ? 0 : Number(text) }),
})

function named(field: Field, count: number, fullNames: readonly string[], first: number): Piece {
  const names = fullNames.map((name) => (count === 4 ? name : name.slice(0, count < 4 ? 3 : 1)))
  return {
    shape: new RegExp(names.join("|"), "iy"),
    write: (parts) => names[parts[field] - first]!,
    read: (text) => ({ [field]: first + names.findIndex((name) => name.toLowerCase() === text.toLowerCase()) }),
  }
}

const shortYear: Piece = {
  ...digits(2, 2),
  write: ({ year }) => padded(year % 100, 2),
  read: (text) => ({ year: 2000 + Number(text) }),
}
const year = (count: number): Piece => (count === 2 ? shortYear : numeric("year", count, 4))

const fraction = (count: number): Piece => ({
  ...digits(count, count),
  write: ({ nanos }) => padded(nanos, 9).slice(0, count),
  read: (text) => ({ nanos: Number(text.padEnd(9, "0").slice(0, 9)) }),
})

const ofZone = (write: Piece["write"]): Piece => ({
  shape: /(?:UTC|GMT)?[+-]\d\d?(?::?\d\d)?|[a-z]{1,12}(?:\/[\w+/-]{1,40})?/iy,
  write,
  read: (text) => {
    const zone = zoneInText(text)
    return zone && { zone }
  },
})

/** +01, +0100 or +01:00 for one, two or three letters. Four and five letters add seconds, if there are any. */
const offset = (count: number, forUtc?: string): Piece => ({
  shape: new RegExp(`Z|[+-](?:0\\d|1[0-8])(?::?[0-5]\\d){0,${count > 3 ? 2 : 1}}`, "iy"),
  write: ({ zone, ms }) => {
    const signed = zone.offsetMs(ms)
    if (signed === 0 && forUtc !== undefined) return forUtc
    const { hour, minute, second } = fieldsAt(Math.abs(signed), 0)
    const shown = [hour, minute, second].slice(0, count > 3 && second > 0 ? 3 : count === 1 && minute === 0 ? 1 : 2)
    return (signed < 0 ? "-" : "+") + shown.map((each) => padded(each, 2)).join(count === 3 || count === 5 ? ":" : "")
  },
  read: (text) => ({ offset: zoneOf(text) }),
})

const letters: Readonly<Record<string, (count: number) => Piece | undefined>> = {
  y: year,
  u: year,
  M: (count) => (count < 3 ? numeric("month", count) : named("month", count, months, 1)),
  d: (count) => numeric("day", count),
  D: (count) => numeric("dayOfYear", count, 3),
  E: (count) => named("weekday", count, weekdays, 0),
  H: (count) => numeric("hour", count),
  k: (count) => clockHour("hour", count, 24),
  K: (count) => numeric("hourOfHalf", count),
  h: (count) => clockHour("hourOfHalf", count, 12),
  a: (count) => named("half", count, ["AM", "PM"], 0),
  m: (count) => numeric("minute", count),
  s: (count) => numeric("second", count),
  S: fraction,
  X: (count) => offset(count, "Z"),
  x: (count) => offset(count),
  Z: (count) => (count < 4 ? offset(2) : count === 5 ? offset(5, "Z") : undefined),
  z: (count) => (count < 4 ? ofZone(({ zone, ms }) => zone.shortName(ms)) : undefined),
  V: () => ofZone(({ zone }) => zone.id),
}

const literal = (text: string): Piece => ({
  shape: new RegExp(text.replace(/\W/g, "\\$&"), "iy"),
  write: () => text,
  read: () => ({}),
})

/** In a text that is read, the pieces between these two are optional. */
const [opening, closing] = [literal("["), literal("]")]

/** A number leaves the digits that the numbers directly after it need: 930 fits Hmm. */
function leavingDigits(piece: Piece, index: number, pieces: readonly Piece[]): Piece {
  let needed = 0
  for (let next = index + 1; pieces[next]?.width !== undefined; next++) needed += pieces[next]!.width!
  return "width" in piece && needed > 0
    ? { ...piece, shape: new RegExp(`${piece.shape.source}(?=\\d{${needed}})`, "y") }
    : piece
}

export class InvalidPattern extends Error {}

/** Errors: InvalidPattern. */
export const timePattern = memoized((pattern): readonly Piece[] => {
  if (pattern.length > patternCharactersMax)
    throw new InvalidPattern(`a pattern has at most ${patternCharactersMax} characters`)
  const pieces = [...pattern.matchAll(/'((?:[^']|'')*)'|([a-zA-Z])\2*|./gs)].map(([word, quoted, letter]) => {
    if (quoted !== undefined) return literal(quoted.replaceAll("''", "'") || "'")
    if (letter === undefined) return word === "[" ? opening : word === "]" ? closing : literal(word)
    const piece = letters[letter]?.(word.length)
    if (piece !== undefined) return piece
    throw new InvalidPattern(
      `${word} is not supported in a pattern. Use the letters ${Object.keys(letters).join(", ")}`,
    )
  })
  return pieces.map(leavingDigits)
})

/** `Date.UTC` would add 1900 to a year below 100. */
const midnightMs = (year: number, month: number, day: number): number =>
  new Date(0).setUTCFullYear(year, month - 1, day)

function fieldsAt(localMs: number, extraNanos: number): Record<Field, number> {
  const date = new Date(localMs)
  const [year, hour] = [date.getUTCFullYear(), date.getUTCHours()]
  return {
    year,
    month: date.getUTCMonth() + 1,
    day: date.getUTCDate(),
    dayOfYear: Math.floor((localMs - midnightMs(year, 1, 0)) / dayMs),
    weekday: date.getUTCDay(),
    hour,
    hourOfHalf: hour % 12,
    half: Math.floor(hour / 12),
    minute: date.getUTCMinutes(),
    second: date.getUTCSeconds(),
    nanos: date.getUTCMilliseconds() * 1e6 + extraNanos,
  }
}

/** Null: the time is not in the years 1 to 9999. Errors: InvalidPattern; RangeError, for an unknown zone. */
export function timeText(ms: number, pattern: string, zoneId = "UTC", extraNanos = 0): string | null {
  if (!(ms >= midnightMs(1, 1, 1) && ms < midnightMs(10_000, 1, 1))) return null
  const zone = zoneOf(zoneId)
  const parts: Parts = { ...fieldsAt(ms + zone.offsetMs(ms), extraNanos), zone, ms }
  return timePattern(pattern)
    .map((piece) => piece.write(parts))
    .join("")
}

interface Reading {
  readonly parts: Partial<Parts>
  readonly end: number
}

function readPiece({ shape, read }: Piece, text: string, { parts, end }: Reading): Reading | undefined {
  shape.lastIndex = end
  const match = shape.exec(text)
  const found = match && read(match[0])
  const contradicts = ([field, value]: [string, unknown]): boolean =>
    typeof value === "number" && (parts[field as Field] ?? value) !== value
  return found && !Object.entries(found).some(contradicts)
    ? { parts: { ...parts, ...found }, end: shape.lastIndex }
    : undefined
}

function readPieces(text: string, pieces: readonly Piece[]): Reading | undefined {
  const beforeOptional: (Reading | undefined)[] = []
  let reading: Reading | undefined = { parts: {}, end: 0 }
  for (const piece of pieces) {
    if (piece === opening) beforeOptional.push(reading)
    else if (piece === closing) {
      const before = beforeOptional.pop()
      reading ??= before
    } else reading &&= readPiece(piece, text, reading)
  }
  return reading ?? beforeOptional.findLast((each) => each !== undefined)
}

/** Undefined: the text does not fit, or there is no such time. Errors: those of `timeText`. */
export function parsedTime(
  text: string,
  pattern: string,
  zoneId = "UTC",
  allowsRest = false,
): { readonly ms: number; readonly localMs: number } | undefined {
  const defaultZone = zoneOf(zoneId)
  const reading = readPieces(text, timePattern(pattern))
  if (reading === undefined || (reading.end < text.length && !allowsRest)) return undefined
  const { zone = defaultZone, offset = zone, nanos = 0, weekday, ...given } = reading.parts
  const { year = 1970, month = 1, day = 1, dayOfYear, half = 0, hourOfHalf = 0, minute = 0, second = 0 } = given
  const isEndOfDay = given.hour === 24 && minute + second + nanos === 0
  if (isEndOfDay) given.hour = 0
  const hour = given.hour ?? 12 * half + hourOfHalf
  const startMs = dayOfYear === undefined ? midnightMs(year, month, day) : midnightMs(year, 1, dayOfYear)
  const localMs = startMs + ((hour * 60 + minute) * 60 + second) * 1000 + Math.floor(nanos / 1e6)
  const found = fieldsAt(localMs, 0)
  const exists = Object.entries(given).every(([field, value]) => found[field as Field] === value)
  const hasDate = given.year !== undefined && (dayOfYear ?? (given.month && given.day)) !== undefined
  if (!exists || (hasDate && (weekday ?? found.weekday) !== found.weekday)) return undefined
  const resultMs = isEndOfDay ? localMs + dayMs : localMs
  return { ms: offset.instantMs(resultMs), localMs: resultMs }
}
