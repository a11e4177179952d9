/** Decides whether a record matches the text and the expression of a search. */
import { isUtf8 } from "node:buffer"
import type { ConsumerRecord } from "../../../client/consumer/record.js"
import { endOfString } from "../../../http/json-text.js"
import { badField } from "../../../http/problem.js"
import type { RecordQuery } from "../../shared/records.js"
import { decodedBytesMax, headersMax } from "../bounds.js"
import { bytesOf } from "../chunk.js"
import { type Decoder, mayBeJson } from "../decoder.js"
import { Failure, type Part, TooLarge, tooLarge } from "../schemas.js"
import { digitsMax } from "./functions.js"
import { compile } from "./program.js"
import { ExpressionError, numberOf } from "./syntax.js"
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

/** UTF-8 cannot contain it. */
const bigMark = "\ud800"
const bigInteger = new RegExp(`^-?\\d{16,${digitsMax}}$`)

/** Large integers become bigints. Undefined: it is not JSON. */
function parseExactly(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text)
    if (!/(?:^|[\s:,[-])\d{16}/.test(text)) return value
    return JSON.parse(withMarkedIntegers(text), (_, each: unknown) =>
      typeof each === "string" && each.startsWith(bigMark) && bigInteger.test(each.slice(1))
        ? numberOf(each.slice(1))
        : each,
    )
  } catch {
    return undefined
  }
}

function withMarkedIntegers(json: string): string {
  const tokens = /"|[\d.eE+-]+/g
  let [marked, copied] = ["", 0]
  for (let found = tokens.exec(json); found !== null; found = tokens.exec(json)) {
    if (found[0] === '"') tokens.lastIndex = endOfString(json, found.index) + 1
    if (!bigInteger.test(found[0])) continue
    marked += `${json.slice(copied, found.index)}"${bigMark}${found[0]}"`
    copied = tokens.lastIndex
  }
  return marked + json.slice(copied)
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
