/** Shows the records of a topic for PRINT, without a definition. */
import { isUtf8 } from "node:buffer"
import type { ConsumerRecord } from "../../client/record.js"
import { ClientError } from "../../client/errors.js"
import type { SchemaReader } from "../../client/schema/reader.js"
import { lastHeader, schemaHeaderNames } from "../../client/schema/wire-format.js"
import type { Part } from "../../streams/sql/definitions.js"
import { advice, SqlError } from "../../streams/sql/errors.js"
import type { Print } from "../../streams/sql/script.js"
import type { Fields } from "../../streams/sql/values.js"
import { mergedRecords } from "./merged-reader.js"
import type { Run } from "./run.js"

const columns = { ROWTIME: "BIGINT", PARTITION: "INT", OFFSET: "BIGINT", KEY: "STRING", VALUE: "STRING" }

/** Tries the format of the registry, text, and the integers of the format KAFKA. */
async function textOf(record: ConsumerRecord, part: Part, reader: SchemaReader | undefined): Promise<string | null> {
  const bytes = record[part]
  if (bytes === null) return null
  const hasPrefix = bytes.length > 5 && bytes[0] === 0 && bytes.readInt32BE(1) > 0
  const hasSchema = hasPrefix || lastHeader(record.headers, schemaHeaderNames[part]) !== null
  try {
    if (reader && hasSchema) return await reader.decodeJson(bytes, record.headers)
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
  }
  if (isUtf8(bytes) && !/[^\P{Cc}\s]/u.test(bytes.toString())) return bytes.toString()
  if (bytes.length === 4) return String(bytes.readInt32BE())
  return bytes.length === 8 ? String(bytes.readBigInt64BE()) : `0x${bytes.toString("hex")}`
}

export async function print(run: Run, { name, isFromBeginning, interval, limit }: Print): Promise<void> {
  const { signal, emit, serde } = run.options
  if (!run.topics.has(name.text)) {
    const hint = advice(name.text, [...run.topics.keys()], 0)
    throw new SqlError(name, `there is no topic ${name.text}${hint}`, "UNKNOWN_SOURCE")
  }
  const schemas = await serde?.()
  const keys = schemas?.reader({ part: "key", logicalTypes: true })
  const values = schemas?.reader({ part: "value", logicalTypes: true })
  const kind = isFromBeginning || run.settings["auto.offset.reset"] === "earliest" ? "earliest" : "latest"
  let left = limit ?? Number.POSITIVE_INFINITY
  let seen: number | undefined
  for await (const { records } of mergedRecords(run.session, new Map([[name.text, { kind }]]), "follow", signal)) {
    if (seen === undefined) await run.begin(columns)
    const before: number = seen ?? 0
    const chosen = records.filter((_, index) => (before + index) % interval === 0).slice(0, left)
    const rows: Fields[] = []
    for (const record of chosen) {
      const { timestamp, partition, offset } = record
      const [KEY, VALUE] = [await textOf(record, "key", keys), await textOf(record, "value", values)]
      rows.push({ ROWTIME: timestamp, PARTITION: partition, OFFSET: Number(offset), KEY, VALUE })
    }
    await run.rows(rows)
    seen = before + records.length
    left -= rows.length
    if (left === 0) break
  }
  if (seen !== undefined) await emit({ type: "end" })
}
