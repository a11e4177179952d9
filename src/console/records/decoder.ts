/** Converts keys, values and headers to text for the reader: with a schema, or as JSON, text or hex. */
import { isUtf8 } from "node:buffer"
import type { ConsumerRecord } from "../../client/consumer/record.js"
import { compactJson } from "../../http/json-text.js"
import type { UserClients } from "../handler.js"
import type { Content, Decoding, RecordFormat, ShownRecord } from "../shared/records.js"
import { bytesOf } from "./chunk.js"
import { Failure, type Part, SchemaDecoder, schemaIn } from "./schemas.js"

/** In lists: characters of a key or a value, and the number and the characters of headers. */
const listed = { lengthMax: 400, headersMax: 10, headerLengthMax: 100 } as const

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

function plainContent(bytes: Buffer, format: Exclude<RecordFormat, "schema">, lengthMax: number): Content {
  const hex = (): Content => ({ form: "hex", text: bytes.toString("hex", 0, Math.min(bytes.length, lengthMax)) })
  if (format === "hex") return hex()
  if (!isUtf8(bytes)) return format === "auto" ? hex() : { ...hex(), error: "it is not UTF-8" }
  const text = bytes.toString()
  if (format === "auto" && binary.test(text)) return hex()
  if (format === "text" || (format === "auto" && !mayBeJson(text))) return { form: "text", text }
  const error = jsonError(text)
  if (error === undefined) return { form: "json", text: compactJson(text) }
  return { form: "text", text, ...(format === "json" && { error }) }
}

/** It does not divide a surrogate pair. */
const cut = (content: Content, lengthMax: number): Content =>
  content.text.length <= lengthMax
    ? content
    : { ...content, text: content.text.slice(0, lengthMax).replace(/[\ud800-\udbff]$/, ""), isCut: true }

function headerContent(bytes: Buffer, lengthMax: number): Content {
  const isText = isUtf8(bytes) && !binary.test(bytes.toString())
  return cut(plainContent(bytes, isText ? "text" : "hex", lengthMax), lengthMax)
}

export class Decoder {
  readonly #schemas: Readonly<Record<Part, SchemaDecoder>>
  readonly formats: Readonly<Record<Part, RecordFormat>>

  constructor(clients: UserClients, { keyFormat, valueFormat }: Decoding) {
    this.#schemas = { key: new SchemaDecoder(clients, "key"), value: new SchemaDecoder(clients, "value") }
    this.formats = { key: keyFormat, value: valueFormat }
  }

  /** As `SchemaDecoder.decode`. Undefined: the part is null, or no schema is used for it. */
  withSchema(record: ConsumerRecord, part: Part): ReturnType<SchemaDecoder["decode"]> | undefined {
    const format = this.formats[part]
    if (record[part] === null || (format !== "auto" && format !== "schema")) return undefined
    const schema = schemaIn(record, part)
    if (schema !== undefined) return this.#schemas[part].decode(record, schema)
    return format === "schema" ? new Failure("it does not begin with the id of a schema") : undefined
  }

  async shown(record: ConsumerRecord, isComplete: boolean): Promise<ShownRecord> {
    const all = Number.POSITIVE_INFINITY
    const { lengthMax, headersMax, headerLengthMax } = isComplete
      ? { lengthMax: all, headersMax: all, headerLengthMax: all }
      : listed
    return {
      partition: record.partition,
      offset: Number(record.offset),
      timestamp: record.timestamp < 0 ? null : record.timestamp,
      bytes: bytesOf(record),
      key: await this.#content(record, "key", lengthMax),
      value: await this.#content(record, "value", lengthMax),
      headers: record.headers.slice(0, headersMax).map(({ key, value }) => ({
        name: key.slice(0, headerLengthMax),
        value: value && headerContent(value, headerLengthMax),
      })),
    }
  }

  async #content(record: ConsumerRecord, part: Part, lengthMax: number): Promise<Content | null> {
    const bytes = record[part]
    if (bytes === null) return null
    const json = await this.withSchema(record, part)
    if (typeof json === "string")
      return cut({ form: "json", text: compactJson(json), schema: schemaIn(record, part)! }, lengthMax)
    const format = this.formats[part]
    const content = plainContent(bytes, format === "schema" ? "auto" : format, lengthMax)
    return cut({ ...content, ...(json && { error: json.reason }) }, lengthMax)
  }
}
