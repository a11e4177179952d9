/**
 * The codec of stores and internal topics whose type has no codec, for example after `map`.
 *
 * A string is UTF-8, as with Java's default. Other values start with a byte that UTF-8 does not use: 0xFF and JSON, or
 * 0xFE and JSON in which `{"$": type, "v": value}` stands for what JSON lacks.
 */
import { isUtf8 } from "node:buffer"
import { types } from "node:util"
import { Decimal } from "../core/schema/typed/decimal.js"
import { CalendarDate, type TimeDigits, TimeOfDay, Timestamp } from "../core/schema/typed/times.js"
import { type Binary, binaryOf, bytesOf, textOf } from "./binary.js"
import { type DirectCodec, directCodec } from "./codecs.js"

/** Also true for objects of another realm, as under Jest. */
export function isPlainObject(value: object): value is Record<string, unknown> {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || prototype === Object.prototype || Object.getPrototypeOf(prototype) === null
}

/** Deeper values are refused. This also ends the walk through a value that contains itself. */
const depthMax = 200

export function isJson(value: unknown, depth: number): boolean {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return true
  if (typeof value !== "object") return Number.isFinite(value)
  if (depth > depthMax) throw new Error(`the value contains itself, or has more than ${depthMax} levels`)
  if (Array.isArray(value)) return value.every((item) => isJson(item, depth + 1))
  if (!isPlainObject(value)) return false
  for (const name in value) if (value[name] !== undefined && !isJson(value[name], depth + 1)) return false
  return true
}

function tagged(value: unknown, depth: number): unknown {
  if (typeof value === "string" || typeof value === "boolean" || value === null || Number.isFinite(value)) return value
  if (typeof value === "number" || typeof value === "bigint") return { $: typeof value, v: String(value) }
  if (value === undefined) return { $: "undefined" }
  if (typeof value !== "object") throw new Error(`a ${typeof value} cannot be stored`)
  if (depth > depthMax) throw new Error(`the value contains itself, or has more than ${depthMax} levels`)
  const inner = (item: unknown): unknown => tagged(item, depth + 1)
  if (Array.isArray(value)) return value.map(inner)
  if (value instanceof Decimal) return { $: "Decimal", v: [String(value.unscaled), value.scale] }
  if (value instanceof CalendarDate) return { $: "CalendarDate", v: value.days }
  if (value instanceof TimeOfDay) return { $: "TimeOfDay", v: [String(value.nanos), value.digits] }
  if (value instanceof Timestamp) return { $: "Timestamp", v: [String(value.nanos), value.digits, value.isLocal] }
  if (types.isDate(value)) return { $: "Date", v: inner(value.getTime()) }
  if (types.isUint8Array(value)) return { $: "bytes", v: Buffer.from(value).toString("base64") }
  if (types.isSet(value)) return { $: "Set", v: [...value].map(inner) }
  if (types.isMap(value)) return { $: "Map", v: [...value].map(inner) }
  if (isPlainObject(value)) return { $: "object", v: Object.entries(value).map(inner) }
  throw new Error(
    `an object of the class ${value.constructor?.name} cannot be stored without a codec. ` +
      "Use a plain object, or give the operator a codec with the option `key` or `value`",
  )
}

function untagged(json: unknown): unknown {
  if (typeof json !== "object" || json === null) return json
  if (Array.isArray(json)) return json.map(untagged)
  const { $: type, v } = json as { $: string; v: unknown }
  const value = untagged(v)
  const fields = value as [string, TimeDigits, boolean]
  switch (type) {
    case "undefined":
      return undefined
    case "number":
      return Number(value)
    case "bigint":
      return BigInt(value as string)
    case "Decimal":
      return new Decimal(BigInt(fields[0]), fields[1])
    case "CalendarDate":
      return new CalendarDate(value as number)
    case "TimeOfDay":
      return new TimeOfDay(BigInt(fields[0]), fields[1])
    case "Timestamp":
      return new Timestamp(BigInt(fields[0]), fields[1], fields[2])
    case "Date":
      return new Date(value as number)
    case "bytes":
      return Buffer.from(value as string, "base64")
    case "Set":
      return new Set(value as unknown[])
    case "Map":
      return new Map(value as [unknown, unknown][])
    case "object":
      return Object.fromEntries(value as [string, unknown][])
    default:
      throw new Error(`the type ${type} is unknown`)
  }
}

export const isMarked = (binary: Binary): boolean => binary.charCodeAt(0) >= 0xfe

/** Also a string gets a mark. */
export const marked = (value: unknown): Binary =>
  isJson(value, 0) ? `\xff${binaryOf(JSON.stringify(value))}` : `\xfe${binaryOf(JSON.stringify(tagged(value, 0)))}`

function checkedText(binary: Binary): string {
  const text = textOf(binary)
  if (text === binary || !text.includes("\ufffd") || isUtf8(bytesOf(binary))) return text
  throw new Error("the default codec has not written these bytes")
}

/** The codec of stores and internal topics after a function has changed the type. It also reads their dead letters. */
export const defaultCodec: DirectCodec<unknown> = directCodec<unknown>({
  encode: (value) => (typeof value === "string" ? binaryOf(value) : marked(value)),
  decode: (binary) => {
    if (!isMarked(binary)) return checkedText(binary)
    const json: unknown = JSON.parse(textOf(binary.slice(1)))
    return binary.charCodeAt(0) === 0xff ? json : untagged(json)
  },
})
