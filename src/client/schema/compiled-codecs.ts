/**
 * Keeps compiled schemas for all users of a thread, because compiling a large one takes seconds.
 *
 * The key is a digest of the texts. So only a user who may read a schema finds its codec, and an id that has another
 * schema after a fail-back finds another one.
 */
import { createHash } from "node:crypto"
import {
  type CodecOptions,
  InvalidSchemaError,
  type SchemaSource,
  type SchemaType,
  type ValueCodec,
  type ValueFormat,
} from "../../core/schema/format.js"

/** The texts of all kept schemas. Above it, those that were not used for the longest time are dropped. */
const keptCharactersMax = 8 << 20
/** A shorter schema counts as this. */
const charactersMin = 4096

interface Entry {
  readonly result: ValueCodec | InvalidSchemaError
  readonly characters: number
}

function compiled(values: Pick<ValueFormat, "codec">, source: SchemaSource, options: CodecOptions): Entry["result"] {
  try {
    return values.codec(source, options)
  } catch (error) {
    if (error instanceof InvalidSchemaError) return error
    throw error
  }
}

export class CompiledCodecs {
  readonly #entries = new Map<string, Entry>()
  #characters = 0

  constructor(private readonly charactersMax: number) {}

  /** Errors: InvalidSchemaError. */
  get(type: SchemaType, values: Pick<ValueFormat, "codec">, source: SchemaSource, options: CodecOptions): ValueCodec {
    const text = JSON.stringify([type, source, options], (_, each: unknown) => (each instanceof Map ? [...each] : each))
    const key = createHash("sha256").update(text).digest("base64")
    const known = this.#entries.get(key)
    const entry = known ?? {
      result: compiled(values, source, options),
      characters: Math.max(charactersMin, text.length),
    }
    if (known === undefined) this.#characters += entry.characters
    this.#entries.delete(key)
    for (const [oldest, { characters }] of this.#entries) {
      if (this.#characters <= this.charactersMax) break
      this.#entries.delete(oldest)
      this.#characters -= characters
    }
    this.#entries.set(key, entry)
    if (entry.result instanceof InvalidSchemaError) throw entry.result
    return entry.result
  }
}

export const compiledCodecs: CompiledCodecs = new CompiledCodecs(keptCharactersMax)
