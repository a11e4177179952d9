/** Names the formats of stored bytes, and decides which codec of a program can continue which format. */
import { createHash } from "node:crypto"
import { jsonCodecs, registryCodecs } from "../../client/typed/codec-origins.js"
import { bytes, string } from "../../client/typed/codecs.js"
import { double, int, long, type WindowedCodec } from "../codecs.js"
import { defaultCodec } from "../default-codec.js"
import type { Plan } from "../plan/plan.js"
import type { AnyCodec } from "../stores/store-codec.js"
import { inJson, withRegistry } from "./adapters.js"
import { withBorrowedSchema } from "./borrowed-schema.js"
import { type Place, placesOf } from "./places.js"
import { type Format, type Opened, StoredCodec, type StoredPart } from "./stored-codec.js"

const builtIn = { default: defaultCodec, string, bytes, long, int, double }
export const builtInNames = new Map<object, string>(Object.entries(builtIn).map(([name, codec]) => [codec, name]))

export const innerOf = (codec: AnyCodec): AnyCodec | undefined => (codec as Partial<WindowedCodec<unknown>>).inner

/** Both write a string as UTF-8. */
const asText = (name: string): string => (name === "default" ? "string" : name)

export function nameOf(codec: AnyCodec): string {
  if (codec instanceof StoredCodec) return codec.format?.bytes ?? nameOf(codec.unrecorded)
  const inner = innerOf(codec)
  if (inner !== undefined) return `windowed ${asText(nameOf(inner))}`
  return builtInNames.get(codec) ?? (jsonCodecs.has(codec) ? "json" : registryCodecs.has(codec) ? "schema" : "custom")
}

/** Keys with another schema have other bytes, and so other partitions. */
export function declaredBy({ part, codec: { given } }: StoredPart): string {
  const schema = part === "key" ? registryCodecs.get(given)?.schema : undefined
  if (schema === undefined) return nameOf(given)
  return `schema ${createHash("sha256").update(schema.replace(/\s/g, "")).digest("hex").slice(0, 8)}`
}

export const formatOf = (part: StoredPart, bytes: string): Format => ({ bytes, declared: declaredBy(part) })

export const unrecordedFormat = (part: StoredPart): Format => formatOf(part, nameOf(part.codec.unrecorded))

/** A repartition topic has the bytes of its source where possible, so that its dead letters have them too. */
export function newFormat({ kind }: Place, part: StoredPart): Format {
  const name = nameOf(part.codec.given)
  const isOwn = (name === "schema" && kind !== "local") || (name === "json" && kind === "repartition")
  return isOwn ? formatOf(part, name) : unrecordedFormat(part)
}

function adapted({ part, codec: { given, unrecorded, use } }: StoredPart, bytes: string): AnyCodec | undefined {
  const name = nameOf(given)
  if (use === "fixed") return asText(name) === asText(bytes) ? given : undefined
  if (bytes === "json") return name === "json" || name === "default" ? inJson(given, part) : undefined
  if (bytes === nameOf(unrecorded)) return unrecorded
  if (bytes === "string") return name === "default" ? defaultCodec : undefined
  return bytes === "default" && (name === "json" || builtInNames.has(given)) ? defaultCodec : undefined
}

/** Undefined: the codec of the program cannot continue this format. Errors: SchemaRegistryError; ConfigError. */
export async function openFormat(
  { topic }: Place,
  part: StoredPart,
  earlier: Format,
  samples: readonly Buffer[] = [],
): Promise<Opened | undefined> {
  const { given, use } = part.codec
  const format = { ...earlier, declared: declaredBy(part) }
  const isKey = part.part === "key"
  if (isKey && asText(format.declared) !== asText(earlier.declared)) return undefined
  const topics = part.sources?.filter(({ isInternal }) => !isInternal) ?? []
  // After a new function, the codec of the source topic continues what it has written.
  const [ofSource = given, another] = new Set(
    topics.map(({ value }) => value).filter((each) => registryCodecs.has(each)),
  )
  const origin = given === defaultCodec && format.bytes === "schema" && another === undefined ? ofSource : given
  const sources = topics.filter((each) => each[part.part] === origin).map(({ name }) => name)
  const registry = registryCodecs.get(origin)
  if (use === "fixed" && origin === given && format.bytes === "schema" && registry?.needsSubject)
    return withBorrowedSchema(given, registry, format, { part: part.part, topic, sources })
  if (use === "fixed" || registry === undefined) {
    const codec = adapted(part, format.bytes)
    return codec && { codec, format: codec === defaultCodec ? { ...format, bytes: "default" } : format }
  }
  if (format.bytes !== "schema" && format.bytes !== "default") return undefined
  const writing = format.bytes === "default" ? "none" : part.codec.isStrict ? "needed" : "optional"
  const loaded = await registry.load({ part: part.part, topic, sources, writing, id: format.id, samples })
  const id = loaded.writer?.id
  const codec = withRegistry(loaded, part)
  return { codec, format: isKey ? { ...format, id, bytes: id === undefined ? "default" : "schema" } : format }
}

/** For stores that begin empty at each start. Errors: SchemaRegistryError; ConfigError. */
export async function useNewFormats(plan: Plan): Promise<void> {
  for (const place of placesOf(plan))
    for (const part of place.parts) {
      if (part.codec.format !== undefined) continue
      const { format, codec } = (await openFormat(place, part, newFormat(place, part)))!
      part.codec.settle(format, codec)
    }
}
