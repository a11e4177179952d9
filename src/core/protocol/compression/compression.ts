/**
 * Compresses and decompresses the records of a batch with one of the four codecs.
 *
 * The codecs are loaded on first use and work in reused memory. Only `withDecompressed` shows that memory to a caller;
 * all other results are copies. The functions are synchronous, because waiting for a thread pool could not be simulated
 * exactly.
 */
import { type BufferSource, newBuffers } from "../../base/buffer-pool.js"
import type { CompressionType } from "../batch-header.js"
import { DecompressError } from "./decompress-error.js"
import type { Format, ReadLimits, ReadRules } from "./format.js"
import { gzip } from "./gzip.js"
import { lz4 } from "./lz4.js"
import { snappy } from "./snappy.js"
import { zstd } from "./zstd.js"

export { DecompressError, type ReadLimits, type ReadRules }

const formats: Readonly<Record<Exclude<CompressionType, "none">, Format>> = { gzip, snappy, lz4, zstd }

function copyOf(bytes: Buffer, headerBytes = 0, memory: BufferSource = newBuffers): Buffer {
  const length = headerBytes + bytes.length
  const copy = memory.take(length)
  copy.set(bytes, headerBytes)
  return copy.length === length ? copy : copy.subarray(0, length)
}

/**
 * Compresses bytes as the records of a batch.
 *
 * Shape: snappy in Java's framing, lz4 as a frame. The result starts with `headerBytes` that the caller must write.
 * Units: `level` as in `compression.<type>.level`. Ignored for snappy and lz4.
 */
export function compress(
  type: CompressionType,
  bytes: Buffer,
  level?: number,
  headerBytes = 0,
  memory?: BufferSource,
): Buffer {
  if (type === "none") return copyOf(bytes, headerBytes, memory)
  const format = formats[type]
  const encoder = format.encoders.take()
  const compressed = copyOf(format.compress(encoder, bytes, level), headerBytes, memory)
  format.encoders.giveBack(encoder)
  return compressed
}

/**
 * Decompresses the records of a batch and lends them to `use`, which must not keep them or a view of them. It may call
 * the other functions of this module.
 *
 * Shape: none passes `bytes` itself, also above the limit.
 * Units: the records have at most `maxBytes`. Decoding needs at most twice that memory, a block, and a copy of `bytes`.
 * Errors: a `DecompressError` as value: `corrupt`, `too-large`.
 */
export function withDecompressed<Result>(
  type: CompressionType,
  bytes: Buffer,
  limits: ReadLimits,
  use: (records: Buffer) => Result,
): Result | DecompressError {
  if (type === "none") return use(bytes)
  const format = formats[type]
  const decoder = format.decoders.take()
  try {
    return use(format.decompress(decoder, bytes, limits))
  } catch (error) {
    if (error instanceof DecompressError) return error
    throw error
  } finally {
    format.decoders.giveBack(decoder)
  }
}

/** Like `withDecompressed`, for callers that keep the records. */
export function decompress(type: CompressionType, bytes: Buffer, limits: ReadLimits): Buffer | DecompressError {
  return type === "none" ? bytes : withDecompressed(type, bytes, limits, copyOf)
}

/**
 * Decompresses the records of a batch of any size in pieces.
 *
 * Units: a piece has at most 4 MiB. Memory is used for a piece, a copy of `bytes`, and the window of the codec: at most
 * 128 MiB, usually a few.
 * Errors: throws `DecompressError` after the pieces that could be decoded.
 */
export function* decompressPieces(type: CompressionType, bytes: Buffer, rules: ReadRules = {}): Generator<Buffer> {
  if (type === "none") return yield bytes
  const format = formats[type]
  const decoder = format.decoders.take()
  try {
    for (const piece of format.pieces(decoder, bytes, rules)) if (piece.length > 0) yield copyOf(piece)
  } finally {
    format.decoders.giveBack(decoder)
  }
}
