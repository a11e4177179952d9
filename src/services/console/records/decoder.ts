/** Converts keys, values and headers to text: with a schema, a binary format, or as JSON, text or hex. */
import { isUtf8 } from "node:buffer"
import type { ConsumerRecord } from "../../../client/record.js"
import { compactJson, endOfString } from "../../../core/http/json-text.js"
import type { UserClients } from "../handler.js"
import type { Content, Decoding, RecordFormat, RecordQuery, ShownRecord } from "../shared/records.js"
import { decodedBytesMax, tooLargeReason } from "./bounds.js"
import { bytesOf } from "./chunk.js"
import { Failure, type Part, SchemaDecoder, schemaIn } from "./schemas.js"
import { binaryDecoders, binaryFormatOf } from "./binary-formats.js"
import { fieldText } from "./field-text.js"

/** In lists: characters of a key or a value, and the number and the characters of headers. */
const listed = { lengthMax: 400, headersMax: 10, headerLengthMax: 100 } as const

/** Only a list cuts texts. An export keeps the exact text of JSON without a schema. */
export type Purpose = "list" | "detail" | "export"

/** Of one character in JSON (`\u00e9`) or in UTF-8. */
const characterBytesMax = 6

/** Text has no such bytes, but small binary numbers are valid UTF-8. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for them
const binary = /[\x00-\x08]/

const jsonStart = /^\s*(?:[[{"]|(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)\s*$)/

/** Undefined: it is JSON. */
function jsonError(text: string): string | undefined {
  try {
    JSON.parse(text)
    return undefined
  } catch (error) {
    return `it is not JSON: ${(error as Error).message}`
  }
}

/** A quick check. False: it is not JSON. */
export const mayBeJson = (text: string): boolean => jsonStart.test(text)

/** It is complete, or longer than `lengthMax`. */
function compactStart(json: string, lengthMax: number): string {
  if (json.length <= lengthMax) return compactJson(json)
  let at = 0
  for (let kept = 0; at < json.length && kept <= lengthMax * characterBytesMax; at++) {
    const start = at
    if (json[at] === '"') at = endOfString(json, at)
    if (json.charCodeAt(at) > 0x20) kept += at - start + 1
  }
  return compactJson(json.slice(0, at))
}

export function plainContent(bytes: Buffer, format: RecordFormat, lengthMax: number, isExact: boolean): Content {
  const hex = (): Content => ({ form: "hex", text: bytes.toString("hex", 0, Math.min(bytes.length, lengthMax)) })
  const isAuto = format === "auto" || format === "schema"
  if (format === "hex" || format === "integer" || format === "uuid") return hex()
  if (!isUtf8(bytes)) return isAuto ? hex() : { ...hex(), error: "it is not UTF-8" }
  const isLarge = bytes.length > decodedBytesMax
  const text = bytes.toString("utf8", 0, Math.min(bytes.length, isLarge ? lengthMax * characterBytesMax : Infinity))
  if (isAuto && binary.test(text)) return hex()
  if (isExact || format === "text" || (isAuto && !mayBeJson(text))) return { form: "text", text }
  const error = isLarge ? tooLargeReason : jsonError(text)
  if (error === undefined) return { form: "json", text: compactStart(text, lengthMax) }
  return { form: "text", text, ...((isLarge || format === "json") && { error }) }
}

/** It does not divide a surrogate pair. */
export const cut = (content: Content, lengthMax: number): Content =>
  content.text.length <= lengthMax
    ? content
    : { ...content, text: content.text.slice(0, lengthMax).replace(/[\ud800-\udbff]$/, ""), isCut: true }

export const shownHeaders = (headers: ConsumerRecord["headers"], lengthMax: number): ShownRecord["headers"] =>
  headers.map(({ key, value }) => ({
    name: key.slice(0, lengthMax),
    value: value && cut(plainContent(value, "auto", lengthMax, true), lengthMax),
  }))

export class Decoder {
  readonly #schemas: Readonly<Record<Part, SchemaDecoder>>
  readonly #columns: readonly string[]
  readonly formats: Readonly<Record<Part, RecordFormat>>

  constructor(clients: UserClients, { keyFormat, valueFormat, columns = [] }: Decoding & Pick<RecordQuery, "columns">) {
    this.#columns = columns
    this.#schemas = { key: new SchemaDecoder(clients, "key"), value: new SchemaDecoder(clients, "value") }
    this.formats = { key: keyFormat, value: valueFormat }
  }

  /** As `SchemaDecoder.decode`. Undefined: the part is null, or has no schema and no binary format. */
  withSchema(record: ConsumerRecord, part: Part): ReturnType<SchemaDecoder["decode"]> | undefined {
    const format = this.formats[part]
    if (record[part] === null) return undefined
    const binaryFormat = binaryFormatOf(record, part, format)
    if (binaryFormat !== undefined) return binaryDecoders[binaryFormat](record[part], record, part)
    if (format !== "auto" && format !== "schema") return undefined
    const schema = schemaIn(record, part)
    if (schema !== undefined) return this.#schemas[part].decode(record, schema)
    return format === "schema" ? new Failure("it does not begin with the id of a schema") : undefined
  }

  /** Except for a list, ask `whyNotComplete` first. */
  async shown(record: ConsumerRecord, purpose: Purpose): Promise<ShownRecord> {
    const all = Number.POSITIVE_INFINITY
    const { lengthMax, headersMax, headerLengthMax } =
      purpose !== "list" ? { lengthMax: all, headersMax: all, headerLengthMax: all } : listed
    return {
      partition: record.partition,
      offset: Number(record.offset),
      timestamp: record.timestamp < 0 ? null : record.timestamp,
      bytes: bytesOf(record),
      key: await this.#content(record, "key", lengthMax, purpose),
      value: await this.#content(record, "value", lengthMax, purpose),
      headers: shownHeaders(record.headers.slice(0, headersMax), headerLengthMax),
    }
  }

  listed(record: ConsumerRecord, part: Part): Promise<Content | null> {
    return this.#content(record, part, listed.lengthMax, "list")
  }

  exported(record: ConsumerRecord, part: Part): Promise<Content | null> {
    return this.#content(record, part, Number.POSITIVE_INFINITY, "export")
  }

  async #content(record: ConsumerRecord, part: Part, lengthMax: number, purpose: Purpose): Promise<Content | null> {
    const bytes = record[part]
    if (bytes === null) return null
    const format = this.formats[part]
    const binaryFormat = binaryFormatOf(record, part, format)
    // An export does not guess.
    const keepsBytes = purpose === "export" && format === "auto" && binaryFormat !== undefined
    const json = keepsBytes ? undefined : await this.withSchema(record, part)
    const source = binaryFormat === undefined ? { schema: schemaIn(record, part)! } : { binary: binaryFormat }
    const content: Content =
      typeof json === "string"
        ? { form: "json", text: compactStart(json, lengthMax), ...source }
        : { ...plainContent(bytes, format, lengthMax, purpose === "export"), ...(json && { error: json.reason }) }
    if (part === "key" || this.#columns.length === 0) return cut(content, lengthMax)
    // An export has JSON without a schema as text.
    const isExact = purpose === "export" && content.form === "text"
    const { form } = isExact ? plainContent(bytes, format, 0, false) : content
    if (form !== "json") return cut(content, lengthMax)
    const whole = typeof json === "string" ? json : bytes.toString()
    const fields = this.#columns.map((path) => {
      const text = fieldText(whole, path)
      return text === undefined ? null : compactStart(text, lengthMax).slice(0, lengthMax)
    })
    return cut({ ...content, fields }, lengthMax)
  }
}
