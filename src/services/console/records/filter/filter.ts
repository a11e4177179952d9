/** Decides whether a record matches the text and the expression of a search. */
import { isUtf8 } from "node:buffer"
import type { ConsumerRecord } from "../../../../client/consumer/record.js"
import { badField } from "../../../../core/http/problem.js"
import { SchemaValueError } from "../../../../core/schema/format.js"
import { parseJson, parseUnrounded } from "../../../../core/schema/typed/json.js"
import type { RecordQuery } from "../../shared/records.js"
import { decodedBytesMax, headersMax } from "../bounds.js"
import { bytesOf } from "../chunk.js"
import { type Decoder, mayBeJson } from "../decoder.js"
import { Failure, type Part, TooLarge, tooLarge } from "../schemas.js"
import { numberOf } from "./numbers.js"
import { compile } from "./program.js"
import { ExpressionError } from "./syntax.js"
import { bytesSearch, textSearch } from "./text-search.js"

/** It returns a promise only if the registry is asked. Wait for it before the next record. */
export type RecordFilter = (record: ConsumerRecord) => boolean | Failure | Promise<boolean | Failure>

/** The record that is tested. Its parts are decoded when a filter needs them, and only once. */
class Candidate {
  record!: ConsumerRecord
  /** A schema is being loaded, and the test must be repeated after that. */
  loading: Promise<unknown> | undefined
  #schemaTexts: Partial<Record<Part, string | Failure | undefined>> = {}
  #known = new Map<string, unknown>()

  constructor(private readonly decoder: Decoder) {}

  set(record: ConsumerRecord): void {
    this.record = record
    this.#schemaTexts = {}
    this.forget()
  }

  forget(): void {
    this.loading = undefined
    if (this.#known.size > 0) this.#known = new Map()
  }

  once(name: string, compute: () => unknown): [string, () => unknown] {
    return [name, () => (this.#known.has(name) ? this.#known : this.#known.set(name, compute())).get(name)]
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
  const [isInText, isInBytes] = [textSearch(text), bytesSearch(Buffer.from(text))]
  return () => {
    const { record } = candidate
    let otherwise: false | Failure = false
    for (const part of parts) {
      if (isInBytes(record[part])) return true
      const decoded = formats[part] === "hex" ? candidate.text(part) : candidate.schemaText(part)
      if (typeof decoded === "string" && isInText(decoded)) return true
      if (decoded instanceof TooLarge) otherwise = decoded
    }
    if (record.headers.length > headersMax) return largeHeaders
    return record.headers.some(({ key, value }) => isInText(key) || isInBytes(value)) || otherwise
  }
}

/** Of a repeated header, the last value counts. */
function headersOf(record: ConsumerRecord): object {
  const { headers } = record
  if (headers.length > headersMax || bytesOf({ ...record, key: null, value: null }) > decodedBytesMax)
    return largeHeaders
  return Object.fromEntries(headers.map(({ key, value }) => [key, value?.toString() ?? null]))
}

function expressionTest(source: string, candidate: Candidate): () => boolean | Failure {
  const names = new Map<string, () => unknown>([
    candidate.once("key", () => candidate.value("key")),
    candidate.once("value", () => candidate.value("value")),
    candidate.once("headers", () => headersOf(candidate.record)),
    ["partition", () => candidate.record.partition],
    ["offset", () => Number(candidate.record.offset)],
    ["timestamp", () => candidate.record.timestamp],
    ["timestampMs", () => candidate.record.timestamp],
    candidate.once("keyAsText", () => candidate.text("key")),
    candidate.once("valueAsText", () => candidate.text("value")),
  ])
  try {
    return compile(source, names)
  } catch (error) {
    throw error instanceof ExpressionError ? badField("where", error.message, "correct the expression") : error
  }
}

/** Undefined: all records match. Errors: Problem if the expression is invalid. */
export function filterOf({ contains, where }: RecordQuery, decoder: Decoder): RecordFilter | undefined {
  const candidate = new Candidate(decoder)
  const hasText = contains === "" ? undefined : textTest(contains, candidate, decoder)
  const holds = where.trim() === "" ? undefined : expressionTest(where, candidate)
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
