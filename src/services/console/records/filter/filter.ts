/** Decides whether a record matches the text and the expression of a search. */
import { isUtf8 } from "node:buffer"
import type { ConsumerRecord } from "../../../../client/record.js"
import { badField } from "../../../../core/http/problem.js"
import { SchemaValueError } from "../../../../core/schema/format.js"
import { parseJson, parseUnrounded } from "../../../../core/schema/typed/json.js"
import type { RecordQuery, Start } from "../../shared/records.js"
import { headersLine } from "../../shared/shown-text.js"
import { decodedBytesMax, headersMax } from "../bounds.js"
import { bytesOf } from "../chunk.js"
import { type Decoder, mayBeJson, plainContent, shownHeaders } from "../decoder.js"
import { Failure, type Part, TooLarge, tooLarge } from "../schemas.js"
import { MemberFinder } from "./members.js"
import { numberOf } from "./numbers.js"
import { compile } from "./program.js"
import { ShownSearch } from "./shown-search.js"
import { ExpressionError, fieldsOf, parse } from "./syntax.js"

/** It returns a promise only if the registry is asked. Wait for it before the next record. */
export type RecordFilter = (record: ConsumerRecord) => boolean | Failure | Promise<boolean | Failure>

/** The record that is tested. Its parts are decoded when a filter needs them, and only once. */
class Candidate {
  record!: ConsumerRecord
  /** A schema is being loaded, and the test must be repeated after that. */
  loading: Promise<unknown> | undefined
  #schemaTexts: Partial<Record<Part, string | Failure | undefined>> = {}
  /** It changes when the values of `once` are outdated. */
  #round = 0

  constructor(private readonly decoder: Decoder) {}

  set(record: ConsumerRecord): void {
    this.record = record
    this.#schemaTexts = {}
    this.forget()
  }

  forget(): void {
    this.loading = undefined
    this.#round++
  }

  once(name: string, compute: () => unknown): [string, () => unknown] {
    let [round, value]: [number, unknown] = [-1, undefined]
    const get = () => {
      if (round !== this.#round) value = compute()
      round = this.#round
      return value
    }
    return [name, get]
  }

  schemaText(part: Part): string | Failure | undefined {
    if (this.loading !== undefined) return waiting
    const found = this.#schemaTexts[part] ?? this.decoder.withSchema(this.record, part)
    if (!(found instanceof Promise)) return (this.#schemaTexts[part] = found)
    this.loading = found.then((text) => (this.#schemaTexts[part] = text))
    return waiting
  }

  text(part: Part): string | null | Failure {
    const bytes = this.record[part]
    if (bytes === null) return null
    if (bytes.length > decodedBytesMax) return tooLarge
    if (this.decoder.formats[part] === "hex") return bytes.toString("hex")
    return this.schemaText(part) ?? (isUtf8(bytes) ? bytes.toString() : new Failure(`the ${part} is not UTF-8`))
  }

  /** As a list shows it: JSON has no spaces, and only the escapes that it needs. */
  shownText(part: Part): string | null | Failure {
    const text = this.text(part)
    if (typeof text !== "string" || !/[\s\\]/.test(text) || !this.#isPlain(part)) return text
    const content = plainContent(this.record[part]!, this.decoder.formats[part], whole, false)
    return content.form === "json" ? content.text : text
  }

  /** The part is JSON or text, without a schema or a binary format. */
  #isPlain(part: Part): boolean {
    const format = this.decoder.formats[part]
    return (format === "auto" || format === "json") && this.schemaText(part) === undefined
  }

  /** Returns a function like `value`, whose objects may lack the fields that are not in `names`. */
  withFields(part: Part, names: readonly string[] | undefined): () => unknown {
    // An assignment to this name would set the prototype.
    if (names === undefined || names.includes("__proto__")) return () => this.value(part)
    const finder = new MemberFinder(names)
    return () => {
      const bytes = this.record[part]
      if (bytes === null || bytes.length > decodedBytesMax || !this.#isPlain(part) || !finder.read(bytes))
        return this.value(part)
      const fields: Record<string, unknown> = {}
      for (let index = 0; index < names.length; index++) {
        const text = finder.textOf(bytes, index)
        if (text !== undefined) fields[names[index]!] = shortNumber.test(text) ? Number(text) : parseExactly(text)
      }
      return fields
    }
  }

  value(part: Part): unknown {
    const text = this.text(part)
    const format = this.decoder.formats[part]
    if (typeof text !== "string" || format === "text" || format === "hex") return text
    const parsed = mayBeJson(text) ? parseExactly(text) : undefined
    return parsed !== undefined ? parsed : format === "json" ? new Failure(`the ${part} is not JSON`) : text
  }
}

const waiting = new Failure("the schema is not loaded yet")
const largeHeaders = new Failure(
  `it has more than ${headersMax} headers, or more than ${decodedBytesMax} bytes in them`,
)
const parts = ["value", "key"] as const
const whole = Number.POSITIVE_INFINITY
/** In valid JSON, a number that is not rounded. */
const shortNumber = /^[-\d.]{1,15}$/

/** Undefined: it is not JSON, or too deep. */
function parseExactly(text: string): unknown {
  try {
    return parseUnrounded(text) ?? parseJson(text, numberOf)
  } catch (error) {
    if (error instanceof SchemaValueError) return undefined
    throw error
  }
}

/** The stored bytes are searched at any size. It fails if a part was too large to search its decoded text too. */
function textTest(text: string, candidate: Candidate, { formats }: Decoder): () => boolean | Failure {
  const search = new ShownSearch(text)
  const isInPart = (part: Part): boolean | Failure => {
    const bytes = candidate.record[part]
    if (bytes === null) return false
    const stored = search.inBytes(bytes)
    if (stored === "yes") return true
    const decoded = candidate.schemaText(part)
    if (typeof decoded === "string") return search.isInJson(decoded)
    if (decoded instanceof TooLarge) return decoded
    if (!search.mayBeHex && stored === "no") return false
    // Such a part is not shown as JSON, and its start tells whether it is shown as hex.
    if (bytes.length > decodedBytesMax)
      return search.mayBeHex && plainContent(bytes, formats[part], 400, false).form === "hex" && tooLarge
    return search.isIn(plainContent(bytes, formats[part], whole, stored === "no"))
  }
  return () => {
    const { record } = candidate
    let otherwise: false | Failure = false
    for (const part of parts) {
      const found = isInPart(part)
      if (found === true) return true
      otherwise ||= found
    }
    if (record.headers.length === 0) return otherwise
    if (record.headers.length > headersMax) return largeHeaders
    if (
      record.headers.some(
        ({ key, value }) => search.isInText(key) || (value !== null && search.inBytes(value) === "yes"),
      )
    )
      return true
    if (hasLargeHeaders(record)) return largeHeaders
    return search.isInLine(headersLine(shownHeaders(record.headers, whole))) || otherwise
  }
}

const hasLargeHeaders = (record: ConsumerRecord): boolean =>
  record.headers.length > headersMax || bytesOf({ ...record, key: null, value: null }) > decodedBytesMax

/** Of a repeated header, the last value counts. */
function headersOf(record: ConsumerRecord): object {
  if (hasLargeHeaders(record)) return largeHeaders
  return Object.fromEntries(record.headers.map(({ key, value }) => [key, value?.toString() ?? null]))
}

function expressionTest(source: string, candidate: Candidate): () => boolean | Failure {
  const expression = parse(source)
  const names = new Map<string, () => unknown>([
    candidate.once("key", candidate.withFields("key", fieldsOf(expression, "key"))),
    candidate.once("value", candidate.withFields("value", fieldsOf(expression, "value"))),
    candidate.once("headers", () => headersOf(candidate.record)),
    ["partition", () => candidate.record.partition],
    ["offset", () => Number(candidate.record.offset)],
    ["timestamp", () => candidate.record.timestamp],
    ["timestampMs", () => candidate.record.timestamp],
    candidate.once("keyAsText", () => candidate.shownText("key")),
    candidate.once("valueAsText", () => candidate.shownText("value")),
  ])
  return compile(expression, names)
}

function whereTest(source: string, candidate: Candidate): () => boolean | Failure {
  try {
    return expressionTest(source, candidate)
  } catch (error) {
    throw error instanceof ExpressionError ? badField("where", error.message, "correct the expression") : error
  }
}

/** Undefined: all records match. Errors: Problem if the expression is invalid. */
export function filterOf({ contains, where }: RecordQuery, decoder: Decoder): RecordFilter | undefined {
  const candidate = new Candidate(decoder)
  const hasText = contains === "" ? undefined : textTest(contains, candidate, decoder)
  const holds = where.trim() === "" ? undefined : whereTest(where, candidate)
  if (hasText === undefined && holds === undefined) return undefined
  const test = (): ReturnType<RecordFilter> => {
    const found = hasText?.() ?? true
    const result = found === true ? (holds?.() ?? true) : found
    if (candidate.loading === undefined) return result
    return candidate.loading.then(() => {
      candidate.forget()
      return test()
    })
  }
  return (record) => {
    candidate.set(record)
    return test()
  }
}

/** Producers set the times, so a record that is stored after the first one of a range can be outside it. */
export const inTimeRange =
  ({ time, until = Number.POSITIVE_INFINITY }: Extract<Start, { from: "time" }>, filter?: RecordFilter): RecordFilter =>
  (record) =>
    record.timestamp >= time && record.timestamp < until && (filter?.(record) ?? true)
