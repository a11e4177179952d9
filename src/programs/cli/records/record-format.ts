/** Formats records as text, with letters like those of kcat and rpk, or as JSON. */
import type { ConsumerRecord } from "../../../client/record.js"
import { UsageError } from "../../command/errors.js"
import { jsonText } from "../output.js"

export type RecordFormat = (record: ConsumerRecord) => Buffer

const escapes: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", "0": "\0", "\\": "\\" }

/** The largest time of a Date. */
const dateMsMax = 8.64e15

const letters: Readonly<Record<string, (record: ConsumerRecord) => Uint8Array | string>> = {
  t: ({ topic }) => topic,
  p: ({ partition }) => String(partition),
  o: ({ offset }) => String(offset),
  k: ({ key }) => key ?? "",
  v: ({ value }) => value ?? "",
  s: ({ value }) => value ?? "",
  K: ({ key }) => String(key?.length ?? -1),
  S: ({ value }) => String(value?.length ?? -1),
  T: ({ timestamp }) => String(timestamp),
  // A timestamp can be any number, also one that is not a date.
  d: ({ timestamp }) =>
    timestamp < 0 ? "" : timestamp > dateMsMax ? String(timestamp) : new Date(timestamp).toISOString(),
  h: ({ headers }) => headers.map(({ key, value }) => `${key}=${value?.toString() ?? ""}`).join(","),
  "%": () => "%",
}

/** The parts of records that are JSON texts. */
export interface JsonParts {
  readonly key?: boolean | undefined
  readonly value?: boolean | undefined
}

/** The JSON texts are not parsed, because large numbers would lose digits. */
function withJsonParts(record: ConsumerRecord, json: JsonParts): string {
  const texts = new Map(Object.entries(recordData(record)).map(([name, data]) => [name, jsonText(data)]))
  for (const part of ["key", "value"] as const)
    if (json[part] && record[part] !== null) texts.set(part, String(record[part])).set(`${part}Encoding`, '"json"')
  return `{${[...texts].map(([name, text]) => `"${name}":${text}`).join(",")}}`
}

/** Errors: UsageError, naming the unknown letter. */
export function parseFormat(format: string, json: JsonParts = {}): RecordFormat {
  if (format === "json" && (json.key || json.value)) return (record) => Buffer.from(`${withJsonParts(record, json)}\n`)
  if (format === "json") return (record) => Buffer.from(`${jsonText(recordData(record))}\n`)
  const parts: (Buffer | ((record: ConsumerRecord) => Uint8Array | string))[] = []
  for (const [, plain, letter, escaped] of format.matchAll(/([^%\\]+)|%([\s\S]?)|\\([\s\S]?)/g)) {
    if (plain !== undefined) parts.push(Buffer.from(plain))
    else if (escaped !== undefined) {
      const text = escapes[escaped]
      if (text === undefined) throw new UsageError(`--format: \\${escaped} is unknown; use \\n, \\t, \\r, \\0 or \\\\`)
      parts.push(Buffer.from(text))
    } else {
      const part = letters[letter!]
      if (part === undefined)
        throw new UsageError(
          `--format: %${letter} is unknown; use ${Object.keys(letters)
            .map((each) => `%${each}`)
            .join(" ")}`,
        )
      parts.push(part)
    }
  }
  return (record) =>
    Buffer.concat(
      parts.map((part) => {
        if (Buffer.isBuffer(part)) return part
        const text = part(record)
        return typeof text === "string" ? Buffer.from(text) : text
      }),
    )
}

/** Text if the bytes are valid UTF-8, otherwise base64. */
export function bytesData(bytes: Buffer | null): { text: string | null; encoding: "utf8" | "base64" | null } {
  if (bytes === null) return { text: null, encoding: null }
  const text = bytes.toString("utf8")
  // Other bytes would change when they are encoded again.
  return Buffer.from(text, "utf8").equals(bytes)
    ? { text, encoding: "utf8" }
    : { text: bytes.toString("base64"), encoding: "base64" }
}

export function recordData({ topic, partition, offset, timestamp, key, value, headers }: ConsumerRecord): object {
  const [keyData, valueData] = [bytesData(key), bytesData(value)]
  return {
    topic,
    partition,
    offset,
    timestamp: timestamp < 0 ? null : timestamp,
    key: keyData.text,
    keyEncoding: keyData.encoding,
    value: valueData.text,
    valueEncoding: valueData.encoding,
    headers: headers.map((header) => {
      const { text, encoding } = bytesData(header.value)
      return { key: header.key, value: text, valueEncoding: encoding }
    }),
  }
}
