/**
 * Declares the codec of the keys or values of one store or internal topic.
 *
 * The topology gives it the codec of the program. The start of the application gives it the format of its bytes.
 */
import { jsonCodecs, registryCodecs } from "../../client/typed/codec-origins.js"
import type { ConsumerRecord } from "../../client/record.js"
import { inTopic } from "../../client/typed/topic.js"
import type { BinaryCodec } from "../codecs.js"
import { defaultCodec } from "../default-codec.js"
import { StreamsError } from "../errors.js"
import { type AnyCodec, binaryCodec, inherited } from "../stores/store-codec.js"

/** As it is recorded. */
export interface Format {
  /** How entries are written, such as "json". */
  readonly bytes: string
  /** The codec of the program. */
  readonly declared: string
  /** Keys of a registry keep their schema, because its id is a part of their bytes. */
  readonly id?: number | undefined
  /** How often a store without a changelog was emptied for a new format. */
  readonly generation?: number | undefined
}

export interface Opened {
  readonly format: Format
  readonly codec: AnyCodec
  readonly warning?: string
}

/** "chosen": by an option of the operator. "fixed": the bytes must be exactly those of the codec. */
export type CodecUse = "inherited" | "chosen" | "fixed"

export const jsonOrStrings =
  "If they are JSON, give its operator the option `value: json()`. If they are strings, give it `value: defaultCodec`"

export class StoredCodec implements AnyCodec {
  /** Undefined before the start. */
  format: Format | undefined
  /** The running applications that rely on `format`. */
  readonly users = new Set<object>()
  /** The entries are read as strings but could be JSON, and the program has not shown the type of its values yet. */
  mayBeJson = false
  #codec: AnyCodec
  #binary: BinaryCodec

  constructor(
    private readonly owner: string,
    readonly given: AnyCodec,
    readonly use: CodecUse,
  ) {
    this.#codec = this.unrecorded
    this.#binary = binaryCodec(this.#codec, owner)
  }

  /** The codec with which versions without a record of formats write. */
  get unrecorded(): AnyCodec {
    return this.use === "inherited" ? inherited(this.given) : this.given
  }

  /** A value that does not fit the codec is an error. */
  get isStrict(): boolean {
    return this.use !== "inherited" && this.given !== defaultCodec
  }

  /** The bytes are known to be those that `given` writes to a topic. */
  get hasGivenBytes(): boolean {
    if (registryCodecs.has(this.given) || this.unrecorded !== this.given) return false
    return !jsonCodecs.has(this.given) || this.format?.bytes !== "default"
  }

  /** For the records of a topic with "fixed" bytes. It may return promises. */
  get ofTopic(): AnyCodec {
    if (!registryCodecs.get(this.given)?.needsSubject) return this.given
    return { ...this.given, inTopic: (context) => inTopic(this.#codec, context) }
  }

  settle(format: Format, codec: AnyCodec): void {
    this.format = format
    this.#codec = codec
    this.#binary = binaryCodec(codec, this.owner)
  }

  /** `value` has the type that the program expects of the entries. Errors: StreamsError. */
  checkType(value: unknown): void {
    if (!this.mayBeJson) return
    if (typeof value !== "string")
      throw new StreamsError(
        "INCOMPATIBLE_STATE",
        `the values of the store ${this.owner} have no recorded codec and are read as strings, but a new value has ` +
          `the type ${typeof value}. ${jsonOrStrings}`,
      )
    this.mayBeJson = false
  }

  readonly binary: BinaryCodec = {
    encode: (value) => {
      this.checkType(value)
      return this.#binary.encode(value)
    },
    decode: (binary) => this.#binary.decode(binary),
  }

  encode(value: never): ReturnType<AnyCodec["encode"]> {
    return this.#codec.encode(value)
  }

  decode(bytes: Buffer): unknown {
    return this.#codec.decode(bytes)
  }
}

/** `chosen`: the option of the operator. `upstream`: the codec of its input, unless a function has changed the type. */
export const stored = (owner: string, chosen: AnyCodec | undefined, upstream: AnyCodec | undefined): StoredCodec =>
  new StoredCodec(owner, chosen ?? upstream ?? defaultCodec, chosen === undefined ? "inherited" : "chosen")

export interface StoredPart {
  readonly part: "key" | "value"
  /** For a join that keeps two kinds of keys and values. */
  readonly side?: "left" | "right"
  readonly codec: StoredCodec
  /** The topics that the keys or values come from. Default: all before the operator. */
  readonly sources?: readonly {
    readonly name: string
    readonly isInternal: boolean
    readonly key: AnyCodec
    readonly value: AnyCodec
  }[]
  /** Finds the bytes of the codec in a record of the topic. Absent: records are not checked. */
  readonly bytesIn?: ((record: ConsumerRecord) => Buffer | null | undefined) | undefined
}

/** For a topic whose keys end with `suffixBytes` of the store. */
export const keyAndValue = (key: StoredCodec, value: StoredCodec, suffixBytes = 0): [StoredPart, StoredPart] => [
  { part: "key", codec: key, bytesIn: (record) => record.key?.subarray(0, record.key.length - suffixBytes) },
  { part: "value", codec: value, bytesIn: (record) => record.value },
]

/** For a store that can be queried. */
export const storedCodecOf = (spec: { readonly parts?: readonly StoredPart[] }, part: "key" | "value"): StoredCodec =>
  spec.parts!.find((each) => each.part === part)!.codec
