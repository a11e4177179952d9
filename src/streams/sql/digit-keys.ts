/**
 * Reads and writes numeric keys whose declaration names no format.
 *
 * Java writes such a key as four or eight bytes, and most other programs write its digits. Each record shows which it
 * is, so the rule also holds for an empty topic. Inside a query, every key has Java's form.
 */
import type { Binary } from "../binary.js"
import { type DirectCodec, directCodec } from "../codecs.js"
import { converted } from "./conversions.js"
import type { Definition } from "./definitions.js"
import { decodeKey, encode, isBinaryNumber, type Layout } from "./formats.js"
import { numberOf } from "./numbers.js"
import { types } from "./types.js"

/** The result of a query has no `formats`. Its keys are always Java's, even if their bytes happen to be digits. */
export const mayHaveDigitKeys = ({ formats, key }: Definition): boolean =>
  formats !== undefined &&
  formats.key === undefined &&
  key.format === "KAFKA" &&
  !key.isUnchecked &&
  isBinaryNumber(key.columns[0]!.type)

/** It writes Java's form, unless those bytes would be read as the digits of another number. */
export function digitKeyCodec(layout: Layout): DirectCodec<Binary> {
  const { type } = layout.columns[0]!
  const digits = type.kind === "DOUBLE" ? /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i : /^-?\d+$/
  return directCodec({
    encode: (key) => (digits.test(key) ? String(decodeKey(layout, key)[0]) : key),
    decode: (key) => {
      if (!digits.test(key)) return key
      const number = numberOf(key)
      const value = number === undefined ? undefined : converted(number, type, types.any, "read")
      if (value !== undefined) return encode(layout, [value], "key")!
      throw new Error(`its key has digits that do not fit ${type.kind}. Declare another type, or set KEY_FORMAT`)
    },
  })
}
