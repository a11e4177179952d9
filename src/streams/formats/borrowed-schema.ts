/** Lets a `schema()` codec that registers nothing write a repartition topic with the schema of its source topic. */
import type { LoadRequest, RegistryOrigin } from "../../client/typed/codec-origins.js"
import { covers } from "../../client/schema/covers.js"
import { SchemaMismatchError } from "../../client/schema-errors.js"
import { inTopic } from "../../client/typed/topic.js"
import type { AnyCodec } from "../stores/store-codec.js"
import type { Format, Opened } from "./stored-codec.js"

/** Keys keep their first schema, because its id decides their partitions. Errors: SchemaRegistryError; ConfigError. */
export async function withBorrowedSchema(
  given: AnyCodec,
  registry: RegistryOrigin,
  format: Format,
  { part, topic, sources }: Pick<LoadRequest, "part" | "topic" | "sources">,
): Promise<Opened> {
  const request = { part, topic, writing: "optional", id: format.id, samples: [] } as const
  const hasSubject = format.id === undefined && (await registry.load({ ...request, sources: [topic] })).writer
  if (hasSubject) return { codec: given, format }
  const { writer, decode } = await registry.load({ ...request, sources })
  if (writer === undefined) {
    const warning =
      `the registry has no schema for the ${part}s of ${topic} or of a source with the same codec, so they cannot be ` +
      "written. Give the codec the option `subject` or `id`, or register the schema and start again"
    return { codec: given, format, warning }
  }
  const remedy = part === "key" ? "run `ottla streams reset`" : "start the application again"
  const refusal = (cause?: SchemaMismatchError): Error => {
    const what = `the schema ${writer.id} of ${topic} would change this ${part}${cause ? `: ${cause.message}` : ""}`
    return new Error(`${what}. To use a newer schema, ${remedy}`, { cause })
  }
  const encode = (value: unknown): Buffer => {
    try {
      const bytes = writer.encode(value)
      if (covers(decode(bytes), value)) return bytes
    } catch (error) {
      throw error instanceof SchemaMismatchError ? refusal(error) : error
    }
    throw refusal()
  }
  const reader = inTopic(given, { topic, part })
  const codec: AnyCodec = { encode, decode: (bytes) => reader.decode(bytes, []) }
  return { codec, format: part === "key" ? { ...format, id: writer.id } : format }
}
