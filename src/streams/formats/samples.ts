/** Finds the format of entries that have no record of it, and checks that a codec reads entries correctly. */
import { isDeepStrictEqual } from "node:util"
import { jsonCodecs } from "../../client/typed/codec-origins.js"
import { idInPrefix } from "../../client/schema/wire-format.js"
import { thrownText } from "../../client/thrown-text.js"
import { isNotAboutRecord } from "../../client/typed/topic.js"
import { binaryOf, binaryOfBytes } from "../binary.js"
import { isMarked } from "../default-codec.js"
import type { AnyCodec } from "../stores/store-codec.js"
import { hasSchemaId } from "./adapters.js"
import { builtInNames, formatOf, nameOf, unrecordedFormat } from "./formats.js"
import type { Format, StoredPart } from "./stored-codec.js"

export function isJsonText(bytes: Buffer): boolean {
  try {
    JSON.parse(bytes.toString())
    return true
  } catch (error) {
    if (error instanceof SyntaxError) return false
    throw error
  }
}

/** The formats that Kafka Streams or an earlier version may have written, the most likely first. Needs a sample. */
export async function likelyFormats(part: StoredPart, samples: readonly Buffer[]): Promise<Format[]> {
  const { given, use } = part.codec
  const usual = unrecordedFormat(part)
  if (use === "fixed") return [usual]
  const binaries = samples.map(binaryOfBytes)
  const name = nameOf(given)
  const own = formatOf(part, name)
  const byDefault = formatOf(part, "default")
  if (name === "schema") {
    if (binaries.some(hasSchemaId)) return [part.part === "key" ? { ...own, id: idInPrefix(samples[0]!) } : own]
    return [byDefault]
  }
  // Java's numbers and the records of a registry begin with a zero byte.
  if (usual.bytes === "default" && binaries.every((binary) => binary.startsWith("\0"))) return []
  const schema = jsonCodecs.get(given)
  if (schema !== undefined && samples.every(isJsonText)) {
    const asText = await schema["~standard"].validate(samples[0]!.toString())
    if (asText.issues === undefined && !binaries.every((binary) => binary.startsWith('"'))) return [usual]
    return binaries.some((binary) => /^[[{]/.test(binary)) ? [own] : [own, usual]
  }
  if (!binaries.every(isMarked)) return [usual]
  return name === "json" ? [byDefault] : [usual, byDefault]
}

/** Returns the reason why the codec does not fit these entries. Errors: SchemaRegistryError. */
export async function misfit(
  part: StoredPart,
  codec: AnyCodec,
  samples: readonly Buffer[],
): Promise<Error | undefined> {
  const { given, use } = part.codec
  // Such a codec needs its topic, and the sources check it with each record.
  if (use === "fixed" && given.inTopic !== undefined) return undefined
  try {
    for (const bytes of samples) {
      const value = (await codec.decode(bytes)) as never
      if (part.part === "key" && use !== "fixed" && binaryOf(await codec.encode(value)) !== binaryOfBytes(bytes))
        return new Error("a stored key would get other bytes")
      if (codec === given || !builtInNames.has(given)) continue
      if (!isDeepStrictEqual(await given.decode(Buffer.from(await given.encode(value))), value))
        return new Error("a stored entry has another type")
    }
  } catch (error) {
    if (isNotAboutRecord(error)) throw error
    return new Error(`a stored entry cannot be decoded: ${thrownText(error)}`, { cause: error })
  }
  return undefined
}
