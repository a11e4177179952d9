/** Reads one record completely, with its stored bytes and the subjects of its schemas. */
import type { ConsumerRecord } from "../../../client/record.js"
import { SchemaRegistryError } from "../../../client/schema-errors.js"
import { lastHeader, schemaHeaderNames, unframe } from "../../../client/schema/wire-format.js"
import { Problem } from "../../../core/http/problem.js"
import type { UserClients } from "../handler.js"
import type { RecordCalls, RecordDetail, SchemaPlace } from "../shared/records.js"
import { whyNotComplete } from "./bounds.js"
import { Decoder } from "./decoder.js"
import type { Part } from "./schemas.js"

const base64 = (bytes: Buffer | null): string | null => bytes?.toString("base64") ?? null

/** Errors: Problem 404 or 422, ClientError. */
export async function recordDetail(
  clients: UserClients,
  input: RecordCalls["records.get"]["input"],
): Promise<RecordDetail> {
  const { topic, partition, offset } = input
  const { records, isOutOfRange } = await clients.lookup.read(topic, partition, offset, { limit: 1, maxBytes: 1 })
  const [record] = records
  if (record === undefined || Number(record.offset) !== offset) {
    const why = isOutOfRange || record === undefined ? "it is deleted, not written yet," : "compaction has removed it,"
    const detail = `partition ${partition} has no record at offset ${offset}: ${why} or it marks the end of a transaction`
    throw new Problem({ status: 404, slug: "no-record", title: "The record does not exist", detail })
  }
  const excess = whyNotComplete(record)
  if (excess !== undefined) {
    const detail = `the console cannot open this record, because ${excess}`
    throw new Problem({ status: 422, slug: "large-record", title: "The record is too large", detail })
  }
  const shown = await new Decoder(clients, input).shown(record, "detail")
  const placeOf = (part: Part) => (shown[part]?.schema === undefined ? null : schemaPlace(clients, record, part))
  return {
    ...shown,
    isAppendTime: record.timestampType !== undefined,
    stored: {
      key: base64(record.key),
      value: base64(record.value),
      headers: record.headers.map(({ value }) => base64(value)),
    },
    schemas: { key: await placeOf("key"), value: await placeOf("value") },
  }
}

/** Null: the registry names no subject for the schema. The usual subject of the topic is preferred. */
async function schemaPlace({ registry }: UserClients, record: ConsumerRecord, part: Part): Promise<SchemaPlace | null> {
  const { schema, bytes, at } = unframe(record[part]!, lastHeader(record.headers, schemaHeaderNames[part]))!
  const usual = `${record.topic}-${part}`
  try {
    const text = await (typeof schema === "number" ? registry.byId(schema) : registry.byGuid(schema))
    const all =
      typeof schema === "number" ? await registry.versionsWithId(schema) : [await registry.lookUp(usual, text)]
    const found = all.find(({ subject }) => subject === usual) ?? all[0]
    const isOtherMessage = text.schemaType === "PROTOBUF" && bytes[at] !== 0
    return found === undefined ? null : { subject: found.subject, version: found.version, isOtherMessage }
  } catch (error) {
    if (error instanceof SchemaRegistryError) return null
    throw error
  }
}
