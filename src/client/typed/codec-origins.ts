/** Tells topics and stream processing which codecs `json()` and `schema()` have made. A copy of one does not count. */
import type { Codec } from "./codecs.js"
import type { StandardSchema } from "./standard-schema.js"

export interface LoadRequest {
  readonly part: "key" | "value"
  /** The topic that gets the bytes. */
  readonly topic: string
  /** The topics that the values come from. */
  readonly sources: readonly string[]
  /** "optional": a refusal of the registry is no error, and no subject of another topic is changed. */
  readonly writing: "needed" | "optional" | "none"
  /** Writes with this schema. */
  readonly id: number | undefined
  /** Bytes that will be decoded. */
  readonly samples: readonly Buffer[]
}

/** A codec of a registry that never waits. */
export interface LoadedCodec {
  readonly writer: { readonly id: number; encode(value: unknown): Buffer } | undefined
  /** Errors: SchemaMismatchError; a retriable SchemaRegistryError while a new schema is being loaded. */
  decode(bytes: Buffer): unknown
  /** Converts a value of an earlier schema to that of the program. Errors: SchemaMismatchError. */
  evolved(value: unknown): unknown
}

export interface RegistryOrigin {
  /** The text of the program's schema. */
  readonly schema: string | undefined
  /** It writes only to topics whose subject has a schema already. */
  readonly needsSubject: boolean
  /** Errors: SchemaRegistryError; ConfigError. */
  load(request: LoadRequest): Promise<LoadedCodec>
}

export const jsonCodecs = new WeakMap<object, StandardSchema | undefined>()
/**
 * The form of a `json()` codec for keys. It is no `inTopic`, because stores choose another format for a codec with that
 * method, and a copy with its own `encode` would inherit it.
 */
export const keyCodecs = new WeakMap<object, Codec<unknown>>()
export const forKeys = <T, Sent>(codec: Codec<T, Sent>): Codec<T, Sent> =>
  (keyCodecs.get(codec) as Codec<T, Sent> | undefined) ?? codec
export const registryCodecs = new WeakMap<object, RegistryOrigin>()
