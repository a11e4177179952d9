/** Adapts the codecs of topics to stores, which need synchronous ones. */
import { types } from "node:util"
import { type Codec, string } from "../../client/typed/codecs.js"
import { thrownText } from "../../client/thrown-text.js"
import { type Binary, binaryOf, bytesOf, textOf } from "../binary.js"
import type { BinaryCodec, DirectCodec } from "../codecs.js"
import { defaultCodec } from "../default-codec.js"
import { StreamsError } from "../errors.js"

export type AnyCodec = Codec<unknown, never>

export const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof value === "object" && value !== null && typeof (value as Partial<PromiseLike<unknown>>).then === "function"

/** False for the codecs of a schema registry and for JSON with a schema. */
export const isSynchronous = (codec: AnyCodec): boolean =>
  codec.inTopic === undefined && !types.isAsyncFunction(codec.encode) && !types.isAsyncFunction(codec.decode)

/** The codec itself if a store can use it without preparation, otherwise the default codec. */
export const inherited = (codec: AnyCodec | undefined): AnyCodec =>
  codec !== undefined && isSynchronous(codec) ? codec : defaultCodec

/** For stores whose operator builds the bytes. */
export const unchanged: BinaryCodec<Binary> = { encode: (binary) => binary, decode: (binary) => binary }

const text: BinaryCodec = { encode: (value) => binaryOf(value as string), decode: textOf }

export function binaryCodec(codec: AnyCodec, store: string): BinaryCodec {
  const ready = <T>(result: T | Promise<T>): T => {
    if (!isThenable(result)) return result as T
    result.then(undefined, () => {})
    throw new StreamsError(
      "ASYNCHRONOUS_CODEC",
      `the store ${store} needs a codec that returns no promise. Give its operator one with the option \`key\` or \`value\``,
    )
  }
  const { encode, decode }: BinaryCodec = (codec as Partial<DirectCodec<unknown>>).binary ??
    (codec === string ? text : undefined) ?? {
      encode: (value) => binaryOf(ready(codec.encode(value as never))),
      decode: (binary) => ready(codec.decode(bytesOf(binary))),
    }
  return {
    encode,
    decode: (binary) => {
      try {
        return decode(binary)
      } catch (error) {
        throw error instanceof StreamsError ? error : unreadableState(store, error)
      }
    },
  }
}

export const unreadableState = (store: string, cause: unknown): StreamsError =>
  new StreamsError(
    "UNREADABLE_STATE",
    `an entry of the store ${store} cannot be decoded: ${thrownText(cause)}. If its codec or its operator has ` +
      "changed, undo the change, give the store a new name, or run `ottla streams reset`",
    cause,
  )
