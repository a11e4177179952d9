/** Writes records as JSON lines, with the names of the HTTP API, and as CSV. */
import { csvOf } from "../../../shared/csv.js"
import type { Content, RecordQuery, ShownRecord } from "../../../shared/records.js"
import { binaryOfHex } from "./text.js"

const names = {
  key: { json: "keyJson", text: "key", hex: "keyBase64", error: "keyError" },
  value: { json: "valueJson", text: "valueText", hex: "value", error: "valueError" },
}

const base64Of = (hex: string): string => btoa(binaryOfHex(hex))

/** Only contents with a schema are JSON here. It is inserted as text, so that its numbers stay exact. */
function membersOf(part: "key" | "value", content: Content | null): string {
  if (content === null) return `"${part}":null`
  const { form, text, error } = content
  const json = form === "json" ? text : JSON.stringify(form === "hex" ? base64Of(text) : text)
  return `"${names[part][form]}":${json}${error === undefined ? "" : `,"${names[part].error}":${JSON.stringify(error)}`}`
}

const headersText = ({ headers }: ShownRecord): string =>
  JSON.stringify(
    headers.map(({ name, value }) =>
      value?.form === "hex" ? { name, valueBase64: base64Of(value.text) } : { name, value: value?.text ?? null },
    ),
  )

function jsonLine(topic: string, record: ShownRecord): string {
  const { partition, offset, timestamp, key, value } = record
  const start = JSON.stringify({ topic, partition, offset, timestamp }).slice(0, -1)
  return `${start},${membersOf("key", key)},${membersOf("value", value)},"headers":${headersText(record)}}\n`
}

const titles = ["Partition", "Offset", "Timestamp", "Time", "Key", "Key format", "Value", "Value format", "Headers"]

/** A text has no quotes, as in the list. */
const fieldCell = (json: string | null = null): string | null => (json?.startsWith('"') ? JSON.parse(json) : json)

function csvRow({ columns = [] }: RecordQuery, record: ShownRecord) {
  const { partition, offset, timestamp, key, value } = record
  const time = timestamp === null ? null : new Date(timestamp).toJSON()
  const contents = [key, value].flatMap((content) => [content?.text ?? null, content?.form ?? "null"])
  const fields = columns.map((_, index) => fieldCell(value?.fields?.[index]))
  return [partition, offset, timestamp, time, ...contents, headersText(record), ...fields]
}

export const exportForms = {
  jsonl: {
    startOf: () => "",
    textOf: ({ topic }: RecordQuery, records: readonly ShownRecord[]) =>
      records.map((each) => jsonLine(topic, each)).join(""),
  },
  csv: {
    startOf: ({ columns = [] }: RecordQuery) => csvOf([[...titles, ...columns.map((path) => `.${path}`)]]),
    // Only the start of the file has the byte order mark.
    textOf: (query: RecordQuery, records: readonly ShownRecord[]) =>
      csvOf(records.map((each) => csvRow(query, each))).slice(1),
  },
}
