/** Defines Avro's logical types. As the specification demands, an unknown or invalid one is its base type. */
import { JsonNumber } from "../json-value.js"
import { Decimal, decimalDigitsMax } from "../typed/decimal.js"
import { bytesOfDecimal, decimalOfBytes } from "../typed/decimal-bytes.js"
import { dateFrom, decimalFrom, timeFrom, timestampFrom } from "../typed/inputs.js"
import { CalendarDate, type TimeDigits, TimeOfDay, Timestamp } from "../typed/times.js"
import { recordType, type ValueType } from "../typed/types.js"
import { Mismatch, valueText } from "./mismatch.js"
import type { AvroType, FixedType, PrimitiveType } from "./model.js"
import { integerOf } from "./numbers.js"
import { isPlainObject } from "./objects.js"
import { isLong, narrowed, readBytes, readInt, Tap } from "./wire.js"

export interface LogicalType {
  readonly type: ValueType
  /** For messages. Types with the same text have the same values. */
  readonly expected: string
  /** Throws a Mismatch. */
  toTyped(base: unknown): unknown
  /** Also for a JsonValue. Undefined: the type cannot hold exactly this value. */
  toBase(value: unknown): unknown
}

/** Throws a Mismatch. */
export function baseOf(logical: LogicalType, value: unknown): unknown {
  const base = logical.toBase(value)
  if (base === undefined) throw new Mismatch(`expected ${logical.expected}, found ${valueText(value)}`)
  return base
}

function storedDecimal(bytes: Buffer, scale: number): Decimal {
  const found = decimalOfBytes(bytes, scale)
  if (found === undefined) throw new Mismatch(`the data has a decimal of more than ${decimalDigitsMax} digits`)
  return found
}

function decimal(base: PrimitiveType | FixedType): LogicalType | undefined {
  const { properties } = base
  const precision = Number(integerOf(properties.get("precision"), 32))
  const scale = properties.has("scale") ? Number(integerOf(properties.get("scale"), 32)) : 0
  const size = base.kind === "fixed" ? base.size : undefined
  const fits = size === undefined || precision <= (8 * size - 1) * Math.log10(2)
  if (!(fits && precision > 0 && scale >= 0 && scale <= Math.min(precision, decimalDigitsMax))) return undefined
  return {
    type: { kind: "decimal", precision, scale },
    expected: `a decimal with at most ${precision - scale} digits before the point and ${scale} after it`,
    toTyped: (bytes) => storedDecimal(bytes as Buffer, scale),
    toBase(value) {
      const scaled = decimalFrom(value)?.withScale(scale)
      return scaled === undefined || scaled.precision > precision ? undefined : bytesOfDecimal(scaled, size)
    },
  }
}

const intBytesMax = 5

/** Its bytes hold the unscaled value as Avro's bytes, and then the scale as an int. */
const bigDecimal: LogicalType = {
  type: { kind: "decimal" },
  expected: "a decimal",
  toTyped(bytes) {
    const tap = new Tap(bytes as Buffer, 0)
    return storedDecimal(readBytes(tap), readInt(tap))
  },
  toBase(value) {
    const given = decimalFrom(value)
    const unscaled = given && bytesOfDecimal(given)
    if (given === undefined || unscaled === undefined) return undefined
    const tap = new Tap(Buffer.alloc(unscaled.length + 2 * intBytesMax), 0)
    tap.writeBytes(unscaled)
    tap.writeLong(given.scale)
    return tap.buf.subarray(0, tap.pos)
  },
}

/** As in other libraries, an integer is the count of the type's own unit. */
const countOf = (value: unknown): bigint | undefined =>
  value instanceof JsonNumber ? integerOf(value, 64) : isLong(value) ? BigInt(value) : undefined

const nanosOf = (count: unknown, digits: TimeDigits): bigint => BigInt(count as number) * 10n ** BigInt(9 - digits)

function unitsOf(value: { readonly nanos: bigint } | undefined, digits: TimeDigits): number | bigint | undefined {
  const count = value && new Decimal(value.nanos, 9).withScale(digits)?.unscaled
  return isLong(count) ? narrowed(count) : undefined
}

const date: LogicalType = {
  type: { kind: "date" },
  expected: 'a date such as "2026-01-31"',
  toTyped: (days) => new CalendarDate(days as number),
  toBase(value) {
    const days = Number(countOf(value) ?? dateFrom(value)?.days)
    return days === (days | 0) ? days : undefined
  },
}

const time = (digits: TimeDigits): LogicalType => ({
  type: { kind: "time", digits },
  expected: `a time of day such as "10:00:00", with at most ${digits} digits after the second`,
  toTyped: (count) => new TimeOfDay(nanosOf(count, digits), digits),
  toBase(value) {
    const count = countOf(value)
    return unitsOf(timeFrom(count === undefined ? value : this.toTyped(count)), digits)
  },
})

const timestamp = (digits: TimeDigits, isLocal: boolean): LogicalType => ({
  type: { kind: "timestamp", digits, isLocal },
  expected:
    `a timestamp ${isLocal ? "without" : "with"} a zone such as "2026-01-31T10:00:00${isLocal ? "" : "Z"}", ` +
    (digits === 9 ? "from 1678 to 2261" : `with at most ${digits} digits after the second`),
  toTyped: (count) => new Timestamp(nanosOf(count, digits), digits, isLocal),
  toBase(value) {
    const count = countOf(value)
    return count === undefined ? unitsOf(timestampFrom(value, isLocal), digits) : narrowed(count)
  },
})

const isUuid = (value: unknown): value is string =>
  typeof value === "string" && /^[\da-f]{8}(-?)(?:[\da-f]{4}\1){3}[\da-f]{12}$/i.test(value)

const uuidText: LogicalType = {
  type: { kind: "uuid" },
  expected: 'a UUID such as "123e4567-e89b-42d3-a456-426614174000"',
  toTyped: (text) => text,
  toBase: (value) => (isUuid(value) ? value : undefined),
}

const uuidBytes: LogicalType = {
  ...uuidText,
  toTyped: (bytes) => (bytes as Buffer).toString("hex").replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"),
  toBase: (value) => (isUuid(value) ? Buffer.from(value.replaceAll("-", ""), "hex") : undefined),
}

const durationParts = ["months", "days", "milliseconds"]

const duration: LogicalType = {
  type: recordType(() => durationParts.map((name) => ({ name, type: { kind: "long" } }))),
  expected: "a duration with months, days and milliseconds as unsigned integers of 32 bits",
  toTyped: (bytes) =>
    Object.fromEntries(durationParts.map((name, index) => [name, (bytes as Buffer).readUInt32LE(4 * index)])),
  toBase(value) {
    const given = isPlainObject(value) ? new Map(Object.entries(value)) : value
    if (!(given instanceof Map) || given.size !== durationParts.length) return undefined
    const counts = durationParts.map((name) => Number(countOf(given.get(name))))
    if (counts.some((count) => count !== count >>> 0)) return undefined
    const bytes = Buffer.alloc(4 * counts.length)
    for (const [index, count] of counts.entries()) bytes.writeUInt32LE(count, 4 * index)
    return bytes
  },
}

/** By the name, and the base type or the size of a fixed. `infer.ts` applies the same table to types. */
const withoutParameters: ReadonlyMap<string, LogicalType> = new Map([
  ["big-decimal bytes", bigDecimal],
  ["uuid string", uuidText],
  ["uuid 16", uuidBytes],
  ["date int", date],
  ["time-millis int", time(3)],
  ["time-micros long", time(6)],
  ["timestamp-millis long", timestamp(3, false)],
  ["timestamp-micros long", timestamp(6, false)],
  ["timestamp-nanos long", timestamp(9, false)],
  ["local-timestamp-millis long", timestamp(3, true)],
  ["local-timestamp-micros long", timestamp(6, true)],
  ["local-timestamp-nanos long", timestamp(9, true)],
  ["duration 12", duration],
])

const known = new WeakMap<AvroType, LogicalType | undefined>()

export function logicalTypeOf(type: AvroType): LogicalType | undefined {
  const name = type.kind === "union" ? undefined : type.properties.get("logicalType")
  if (typeof name !== "string") return undefined
  if (known.has(type)) return known.get(type)
  const logical =
    name === "decimal" && (type.kind === "bytes" || type.kind === "fixed")
      ? decimal(type)
      : withoutParameters.get(`${name} ${type.kind === "fixed" ? type.size : type.kind}`)
  known.set(type, logical)
  return logical
}

/** Converts a base value to the reader's scale or unit, or throws a Mismatch. Undefined: it stays as it is. */
export function rescalingOf(reader: AvroType, writer: AvroType): ((base: unknown) => unknown) | undefined {
  const from = logicalTypeOf(writer)
  const to = logicalTypeOf(reader)
  if (from === undefined || to === undefined || from.expected === to.expected) return undefined
  // As in other libraries, the reader decides whether a timestamp is local.
  const written =
    from.type.kind === "timestamp" && to.type.kind === "timestamp" ? timestamp(from.type.digits, to.type.isLocal) : from
  return (base) => baseOf(to, written.toTyped(base))
}

const isNumeral = (text: string): boolean => /^[+-]?\.?\d[\d.,]*(?:e[+-]?\d+)?$/i.test(text)
/** Such as "$9.99" or "1 000,00 EUR". */
const isAmount = (text: string): boolean => /\d[.,]\d/.test(text) && /^[ -~\u00a0£¥]*$/.test(text)

/** Whether this JSON string could be a decimal's number as well as its bytes. */
export const isAmbiguousDecimal = (type: AvroType, text: string): boolean =>
  logicalTypeOf(type)?.type.kind === "decimal" && (isNumeral(text) || isAmount(text))
