/** Converts records between JSON and their schemas, for `ottla produce --schema` and `ottla consume --schema`. */
import { defaultRegistry } from "../../command/default-addresses.js"
import type { ConsumerRecord, ProducerRecord } from "../../../client/index.js"
import type { Bytes } from "../../../client/record.js"
import { SchemaMismatchError } from "../../../client/schema-errors.js"
import type { SchemaReader } from "../../../client/schema/reader.js"
import { Serde } from "../../../client/schema/serde.js"
import type { SchemaWriter } from "../../../client/schema/writer.js"
import { CommandError } from "../../command/errors.js"
import type { Session, SessionFlags } from "../../command/session.js"
import { chosenRegistry, parsing, type RegistryFlags, registryFor } from "../../command/connection/registry.js"

export interface DecodingFlags extends SessionFlags, RegistryFlags {
  readonly schema: boolean
  readonly keySchema: boolean
  readonly logicalTypes?: boolean
}

export interface EncodingFlags extends DecodingFlags {
  readonly subject?: string
  readonly keySubject?: string
  readonly schemaVersion?: number
  readonly messageName?: string
}

type Part = "key" | "value"

export async function serdeFor({ env, clientOptions, say, io }: Session, flags: RegistryFlags): Promise<Serde> {
  const isLocal = /^(127\.|localhost\b|\[::1\])/.test(String(clientOptions.bootstrap))
  // Each registry has its own ids.
  if (!isLocal && chosenRegistry(io, flags).url === undefined)
    say(`note: the schemas come from ${defaultRegistry}; name the registry of this cluster with --registry`)
  return new Serde(await registryFor(io, env, flags))
}

function encoded(writer: SchemaWriter | undefined, part: Part, given: Bytes): Bytes {
  if (writer === undefined || given === null || given === undefined) return given
  try {
    return writer.encodeJson(typeof given === "string" ? given : Buffer.from(given).toString())
  } catch (error) {
    if (!(error instanceof SchemaMismatchError)) throw error
    throw new CommandError(`the ${part} cannot be encoded: ${error.message}`)
  }
}

/** The returned function throws CommandError for a record that does not match. */
export async function recordEncoder(
  session: Session,
  flags: EncodingFlags,
  topic: string,
): Promise<(record: ProducerRecord) => ProducerRecord> {
  const { subject = `${topic}-value`, keySubject = `${topic}-key`, schemaVersion: version, messageName } = flags
  const { logicalTypes } = flags
  const serde = await serdeFor(session, flags)
  const key = flags.keySchema
    ? await parsing(`subject ${keySubject}`, () => serde.writer({ subject: keySubject, logicalTypes }))
    : undefined
  const value = flags.schema
    ? await parsing(`subject ${subject}`, () => serde.writer({ subject, version, messageName, logicalTypes }))
    : undefined
  return (record) => ({
    ...record,
    key: encoded(key, "key", record.key),
    value: encoded(value, "value", record.value) ?? null,
  })
}

/** The returned function rejects with CommandError for a record that cannot be decoded, or with SchemaRegistryError. */
export async function recordDecoder(
  session: Session,
  flags: DecodingFlags,
): Promise<(record: ConsumerRecord) => Promise<ConsumerRecord>> {
  const serde = await serdeFor(session, flags)
  const { logicalTypes = session.io.stdout.isTTY === true } = flags
  const readers: Readonly<Record<Part, SchemaReader | undefined>> = {
    key: flags.keySchema ? serde.reader({ part: "key", logicalTypes }) : undefined,
    value: flags.schema ? serde.reader({ part: "value", logicalTypes }) : undefined,
  }
  const decoded = async (record: ConsumerRecord, part: Part): Promise<Buffer | null> => {
    const [reader, bytes] = [readers[part], record[part]]
    if (reader === undefined || bytes === null) return bytes
    try {
      return Buffer.from(await reader.decodeJson(bytes, record.headers))
    } catch (error) {
      if (!(error instanceof SchemaMismatchError)) throw error
      const { topic, partition, offset } = record
      throw new CommandError(
        `the ${part} at offset ${offset} of ${topic}-${partition} cannot be decoded: ${error.message}`,
      )
    }
  }
  return async (record) => ({ ...record, key: await decoded(record, "key"), value: await decoded(record, "value") })
}
