/** Shows the records of a topic for PRINT, without a definition. */
import { isUtf8 } from "node:buffer"
import { ClientError } from "../client/errors.js"
import type { SchemaReader } from "../client/schema/reader.js"
import { advice, SqlError } from "../streams/sql/errors.js"
import type { Print } from "../streams/sql/script.js"
import type { Fields } from "../streams/sql/values.js"
import { mergedRecords } from "./merged-reader.js"
import type { Run } from "./run.js"

const columns = { ROWTIME: "BIGINT", PARTITION: "INT", OFFSET: "BIGINT", KEY: "STRING", VALUE: "STRING" }

/** Tries text, the format of the registry, and the integers of the format KAFKA. */
async function textOf(bytes: Buffer | null, reader: SchemaReader | undefined): Promise<string | null> {
  if (bytes === null) return null
  if (isUtf8(bytes) && !/[^\P{Cc}\s]/u.test(bytes.toString())) return bytes.toString()
  try {
    if (reader && bytes.length > 5 && bytes[0] === 0 && bytes.readInt32BE(1) > 0) return await reader.decodeJson(bytes)
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
  }
  if (bytes.length === 4) return String(bytes.readInt32BE())
  return bytes.length === 8 ? String(bytes.readBigInt64BE()) : `0x${bytes.toString("hex")}`
}

export async function print(run: Run, { name, isFromBeginning, interval, limit }: Print): Promise<void> {
  const { signal, emit, serde } = run.options
  if (!run.topics.has(name.text)) {
    const hint = advice(name.text, [...run.topics.keys()], 0)
    throw new SqlError(name, `there is no topic ${name.text}${hint}`, "UNKNOWN_SOURCE")
  }
  const reader = (await serde?.())?.reader()
  const kind = isFromBeginning || run.settings["auto.offset.reset"] === "earliest" ? "earliest" : "latest"
  let left = limit ?? Number.POSITIVE_INFINITY
  let seen: number | undefined
  for await (const { records } of mergedRecords(run.session, new Map([[name.text, { kind }]]), true, signal)) {
    if (seen === undefined) await run.begin(columns)
    const before: number = seen ?? 0
    const chosen = records.filter((_, index) => (before + index) % interval === 0).slice(0, left)
    const rows: Fields[] = []
    for (const { timestamp, partition, offset, key, value } of chosen) {
      const [KEY, VALUE] = [await textOf(key, reader), await textOf(value, reader)]
      rows.push({ ROWTIME: timestamp, PARTITION: partition, OFFSET: Number(offset), KEY, VALUE })
    }
    await run.rows(rows)
    seen = before + records.length
    left -= rows.length
    if (left === 0) break
  }
  if (seen !== undefined) await emit({ type: "end" })
}
