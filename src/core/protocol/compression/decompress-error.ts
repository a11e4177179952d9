/** Defines the errors of the decoders in this folder. */

/** Why bytes cannot be decompressed. `decompress` returns it as a value. */
export class DecompressError extends Error {
  override name = "DecompressError"
  constructor(
    /**
     * `corrupt`: the bytes are not valid for the codec. `too-large`: the output exceeds the limit. `unavailable`: the
     * compression type does not exist.
     */
    readonly kind: "corrupt" | "too-large" | "unavailable",
    message: string,
  ) {
    super(message)
  }
}

export const corrupt = (message: string): DecompressError => new DecompressError("corrupt", message)
export const tooLarge = (maxBytes: number): DecompressError =>
  new DecompressError("too-large", `decompresses to more than ${maxBytes} bytes`)
