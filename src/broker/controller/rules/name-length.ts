/**
 * Finds names that are too long for a metadata record or a response.
 *
 * A request can contain such a name, because each byte of invalid UTF-8 becomes a character of three bytes.
 */
import { stringBytesMax } from "../../../core/protocol/codec.js"

export const isTooLong = (name: string): boolean => Buffer.byteLength(name) > stringBytesMax

export const tooLongMessage = `A name has more than ${stringBytesMax} bytes`

/** For a response that repeats a refused name. */
export const shortened = (name: string): string =>
  isTooLong(name) ? name.slice(0, Math.floor(stringBytesMax / 3)) : name
