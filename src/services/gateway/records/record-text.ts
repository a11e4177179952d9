/** Writes a stored record as one line of JSON, as in `outputRecordSchema`. */
import { type Buffer, isUtf8 } from "node:buffer"
import type { ConsumerRecord } from "../../../client/record.js"
import { type BodyWriter, isShortAndPlain } from "../../../core/http/body-bytes.js"
import { compactJson } from "../../../core/http/json-text.js"
import type { Decoded, ValueForm } from "./payload.js"

/** The parts of a record's text. It is written directly into its response, which takes half the time of a string. */
export interface RecordText {
  readonly record: ConsumerRecord
  readonly form: ValueForm
  readonly key?: Decoded | undefined
  readonly value?: Decoded | undefined
  /** Further fields as JSON, each with a comma after it. */
  readonly before?: string
}

export function writeRecord(body: BodyWriter, { record, form, key, value, before }: RecordText): void {
  body.ascii("{")
  if (before !== undefined) body.text(before)
  body.ascii('"topic":').quoted(record.topic)
  body.ascii(',"partition":').ascii(String(record.partition))
  body.ascii(',"offset":').ascii(String(Number(record.offset)))
  body.ascii(',"timestamp":').ascii(String(record.timestamp))
  if (key?.json === undefined) writeTextOrBase64(body, ',"key":', ',"keyBase64":', record.key)
  if (key !== undefined) writeDecoded(body, "key", key)
  if (value?.json === undefined) writeValue(body, record.value, form)
  if (value !== undefined) writeDecoded(body, "value", value)
  body.ascii(',"headers":[')
  for (let index = 0; index < record.headers.length; index++) {
    const header = record.headers[index]!
    body.ascii(index === 0 ? '{"name":' : ',{"name":').quoted(header.key)
    writeTextOrBase64(body, ',"value":', ',"valueBase64":', header.value)
    body.ascii("}")
  }
  body.ascii("]}")
}

function writeDecoded(body: BodyWriter, part: string, { json, error }: Decoded): void {
  body.text(json === undefined ? `,"${part}Error":${JSON.stringify(error)}` : `,"${part}Json":${compactJson(json)}`)
}

function writeTextOrBase64(body: BodyWriter, textField: string, base64Field: string, bytes: Buffer | null): void {
  if (bytes === null) body.ascii(textField).ascii("null")
  else if (isShortAndPlain(bytes)) body.ascii(textField).ascii('"').bytes(bytes).ascii('"')
  else if (isUtf8(bytes)) body.ascii(textField).quoted(bytes.toString())
  else body.ascii(base64Field).quotedBase64(bytes)
}

function writeValue(body: BodyWriter, value: Buffer | null, form: ValueForm): void {
  const text = value !== null && (form === "text" || form === "json") && isUtf8(value) ? value.toString() : undefined
  if (value === null) body.ascii(',"value":null')
  else if (text !== undefined && form === "text") body.ascii(',"valueText":').quoted(text)
  else if (text !== undefined && isJson(text)) body.ascii(',"valueJson":').text(compactJson(text))
  else body.ascii(',"value":').quotedBase64(value)
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
