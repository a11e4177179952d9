/** Stores one record, and says whether it is stored if that fails. */
import { withoutLogicalTypeHint } from "../../../core/schema/avro/mismatch.js"
import { ClientError } from "../../../client/errors.js"
import { SchemaMismatchError } from "../../../client/schema-errors.js"
import { badField, Problem } from "../../../core/http/problem.js"
import { InvalidSchemaError } from "../../../core/schema/format.js"
import { exampleOf } from "../../../core/schema/typed/example.js"
import { printJson } from "../../../core/schema/typed/json.js"
import type { UserClients } from "../handler.js"
import type { NewRecord, Payload, Produced, SchemaChoice } from "../shared/records.js"
import { schemasOf } from "./schemas.js"

class EncodingError extends Error {}

async function encoded(clients: UserClients, payload: Payload | null, what: string): Promise<Buffer | null> {
  if (payload === null) return null
  if (payload.form !== "schema") return Buffer.from(payload.text, payload.form === "text" ? "utf8" : "base64")
  const { subject, version, messageName, text } = payload
  try {
    return (await schemasOf(clients).serde.writer({ subject, version, messageName, logicalTypes: true })).encodeJson(
      text,
    )
  } catch (error) {
    if (!(error instanceof SchemaMismatchError || error instanceof InvalidSchemaError)) throw error
    throw new EncodingError(`${what}: ${withoutLogicalTypeHint(error.message)}`)
  }
}

/** If the schema refuses the example, it still shows the fields. Errors: Problem 400, SchemaRegistryError. */
export async function example(clients: UserClients, choice: SchemaChoice): Promise<{ readonly text: string }> {
  const { serde } = schemasOf(clients)
  let value: unknown
  try {
    const writer = await serde.writer({ ...choice, logicalTypes: true })
    value = exampleOf(writer.type)
    return {
      text: await serde.reader({ logicalTypes: true, subject: choice.subject }).decodeJson(writer.encode(value)),
    }
  } catch (error) {
    if (error instanceof SchemaMismatchError) return { text: printJson(value) }
    throw error instanceof InvalidSchemaError ? badField("subject", error.message, "choose another schema") : error
  }
}

/** It does not create a missing topic. */
export async function produce(clients: UserClients, input: NewRecord): Promise<Produced> {
  const { topic, partition } = input
  try {
    await clients.lookup.findPartition(topic, partition ?? 0)
    const key = await encoded(clients, input.key, "key")
    const value = await encoded(clients, input.value, "value")
    const headers = []
    for (const header of input.headers)
      headers.push({ key: header.name, value: await encoded(clients, header.value, `header ${header.name}`) })
    const stored = await clients.producer.send({ topic, key, value, headers, ...(partition !== null && { partition }) })
    return { stored: "yes", partition: stored.partition, offset: Number(stored.offset) }
  } catch (error) {
    if (error instanceof EncodingError || error instanceof Problem) return { stored: "no", reason: error.message }
    if (!(error instanceof ClientError)) throw error
    return { stored: (error.stored ?? "no") === "no" ? "no" : "maybe", reason: error.message }
  }
}
