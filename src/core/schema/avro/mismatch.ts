/** Reports the place at which a value or a payload does not match its Avro type. */
import { SchemaValueError } from "../format.js"
import { JsonNumber } from "../json-value.js"
import { Decimal } from "../typed/decimal.js"
import { TimeValue } from "../typed/times.js"
import { type AvroType, branchName, excerpt, type RecordType, typeDepthMax } from "./model.js"

/** It is thrown without a stack, and collects its path on the way out. So a valid value pays nothing for paths. */
export class Mismatch {
  path = ""
  constructor(
    readonly reason: string,
    /** No other branch of a union is tried. */
    readonly isLimit = false,
  ) {}
}

/** The input could mean two values. No other branch of a union is tried. */
export class Ambiguity extends Mismatch {}

export function within(error: unknown, key: string | number): unknown {
  if (error instanceof Mismatch && !error.isLimit)
    error.path = `/${String(key).replaceAll("~", "~0").replaceAll("/", "~1")}${error.path}`
  return error
}

export const publicError = (error: unknown): unknown =>
  error instanceof Mismatch ? new SchemaValueError(error.path, error.reason) : error

export const tooDeep = (): Mismatch => new Mismatch(`the value has more than ${typeDepthMax} levels`, true)

export const logicalTypesOption = "logical_types=true, --logical-types or logicalTypes: true"

const hintStart = "; a value of the logical type "

/** Removes the hint to this option from a message, for a caller that always sets it. */
export const withoutLogicalTypeHint = (message: string): string => message.split(hintStart)[0]!

function logicalTypeHint(type: AvroType, value: unknown): string {
  const branches = type.kind === "union" ? type.branches.slice(0, listedNamesMax) : [type]
  const name = branches.map((each) => each.kind !== "union" && each.properties.get("logicalType")).find(Boolean)
  if (typeof name !== "string" || value === undefined || value === null) return ""
  return `${hintStart}${excerpt(name)} needs ${logicalTypesOption}`
}

/** `form` says how a value of the type is written. */
export function unexpected(type: AvroType, value: unknown, form?: string): Mismatch {
  const expected = typeText(type) + (form === undefined ? "" : ` (${form})`)
  return new Mismatch(`expected ${expected}, found ${valueText(value)}${logicalTypeHint(type, value)}`)
}

export const unknownField = (type: RecordType, name: string): unknown =>
  within(new Mismatch(`record ${type.fullName} has no such field`), name)

const listedNamesMax = 10

function listed(names: Iterable<string>): string {
  const first: string[] = []
  for (const name of names) if (first.push(name) > listedNamesMax) return first.with(-1, "...").join(" | ")
  return first.join(" | ")
}

export function typeText(type: AvroType): string {
  if (type.kind === "union") return listed(type.branches.slice(0, listedNamesMax + 1).map(branchName)) || "no value"
  if (type.kind === "enum") return `enum ${type.fullName} (${listed(type.symbols)})`
  if (type.kind === "fixed") return `fixed ${type.fullName} of ${type.size} bytes`
  return type.kind === "record" ? `record ${type.fullName}` : type.kind
}

export function valueText(value: unknown): string {
  if (value === undefined) return "nothing"
  if (typeof value === "string") return excerpt(value)
  if (value instanceof JsonNumber) return excerpt(value.text).slice(1, -1)
  if (value instanceof Uint8Array) return `${value.length} bytes`
  if (typeof value === "function") return "a function"
  if (typeof value === "bigint") return `${value}n`
  if (typeof value !== "object" || value === null) return String(value)
  if (value instanceof Date) return "a Date"
  if (value instanceof Decimal || value instanceof TimeValue) return excerpt(String(value)).slice(1, -1)
  return Array.isArray(value) ? "an array" : "an object"
}
