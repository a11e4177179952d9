/** Defines what `compression.ts` needs from each of the four compression formats. */
import type { Pool, Pooled } from "./pool.js"
import type { WasmCodec } from "./wasm-codec.js"

export interface ReadRules {
  /**
   * Also refuses data that Java cannot read. The broker sets this for new batches. Readers of stored batches do not,
   * because an earlier version may have accepted them.
   */
  readonly isStrict?: boolean
  /** False: does not verify the header checksum of an lz4 frame. */
  readonly isHeaderChecked?: boolean
}

export interface ReadLimits extends ReadRules {
  readonly maxBytes: number
}

/** Each result is a view of the memory of the encoder or decoder, and is valid until its next use. */
export interface Format<Decoder extends Pooled = Pooled> {
  readonly encoders: Pool<WasmCodec>
  readonly decoders: Pool<Decoder>
  compress(encoder: WasmCodec, bytes: Buffer, level: number | undefined): Buffer
  /** Throws `DecompressError`. */
  decompress(decoder: Decoder, bytes: Buffer, limits: ReadLimits): Buffer
  /** Like `decompress`, for any size. */
  pieces(decoder: Decoder, bytes: Buffer, rules: ReadRules): Generator<Buffer>
}
