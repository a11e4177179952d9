/**
 * Compresses and decompresses with Google's Snappy library.
 *
 * Writes Java's xerial framing, as Java clients do. Reads this framing and also a single raw block, which librdkafka
 * and Go write. The magic of the framing distinguishes them. Source: google/snappy format_description.txt;
 * xerial/snappy-java SnappyOutputStream.
 */
import { packages } from "../../base/packages.js"
import { corrupt, tooLarge } from "./decompress-error.js"
import type { Format, ReadLimits } from "./format.js"
import { largeBlockPieces } from "./large-snappy-block.js"
import { type WasmCodec, wasmCodecs } from "./wasm-codec.js"

/** Magic, version 1, and lowest compatible version 1. */
const xerialHeader = Buffer.from([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0, 0, 0, 0, 1, 0, 0, 0, 1])
const xerialMagicBytes = 8
/** Size of the blocks into which Java divides its input. */
const xerialBlockBytes = 32768
/** A copy of 3 bytes results in at most 64 bytes. A larger declared length is wrong. */
const expansionMax = 22
/** A larger block is divided into pieces. */
const pieceBytesMax = 4 << 20

interface Block {
  readonly start: number
  /** Position after the declared length. */
  readonly elementsAt: number
  readonly end: number
  /** The declared length. */
  readonly contentBytes: number
}

function readBlock(bytes: Buffer, start: number, end: number): Block {
  let contentBytes = 0
  for (let at = start, unit = 1; at < start + 5 && at < end; unit *= 128) {
    const byte = bytes[at++]!
    contentBytes += (byte & 0x7f) * unit
    if (byte < 0x80 && contentBytes <= 0xffffffff) return { start, elementsAt: at, end, contentBytes }
  }
  throw corrupt("snappy: the length before the block is missing")
}

function hasXerialMagic(bytes: Buffer, at: number): boolean {
  if (bytes.length - at < xerialMagicBytes) return false
  for (let i = 0; i < xerialMagicBytes; i++) if (bytes[at + i] !== xerialHeader[i]) return false
  return true
}

/** Returns the block at or after `at`, or undefined at the end. Java also reads concatenated streams. */
function nextBlock(bytes: Buffer, at: number): Block | undefined {
  if (at === 0 && !hasXerialMagic(bytes, 0)) return readBlock(bytes, 0, bytes.length)
  for (; hasXerialMagic(bytes, at); at += xerialHeader.length) {
    if (bytes.length - at < xerialHeader.length) throw corrupt("snappy: truncated inside the header")
    if (bytes.readInt32BE(at + 8) < 1) throw corrupt("snappy: framing version below 1")
  }
  if (at >= bytes.length) return undefined
  if (bytes.length - at < 4) throw corrupt("snappy: truncated inside a block length")
  const blockBytes = bytes.readUInt32BE(at)
  const start = at + 4
  if (blockBytes > bytes.length - start)
    throw corrupt(`snappy: block of ${blockBytes} bytes, ${bytes.length - start} left`)
  return readBlock(bytes, start, start + blockBytes)
}

function decodeBlock(codec: WasmCodec, { start, end, contentBytes }: Block, to: number): number {
  if (codec.decompress(start, end, to, contentBytes) !== contentBytes) throw corrupt("snappy: block cannot be decoded")
  return contentBytes
}

function decompress(codec: WasmCodec, bytes: Buffer, limits: ReadLimits): Buffer {
  const first = nextBlock(bytes, 0)
  let length = 0
  for (let block = first; block !== undefined; block = nextBlock(bytes, block.end)) length += block.contentBytes
  if (length > limits.maxBytes) throw tooLarge(limits.maxBytes)
  if (length > bytes.length * expansionMax) throw corrupt(`snappy: ${bytes.length} bytes cannot contain ${length}`)
  codec.load(bytes, length)
  for (let block = first, to = 0; block !== undefined; block = nextBlock(bytes, block.end))
    to += decodeBlock(codec, block, to)
  return codec.output(length)
}

function* pieces(codec: WasmCodec, bytes: Buffer): Generator<Buffer> {
  codec.load(bytes, pieceBytesMax)
  for (let block = nextBlock(bytes, 0); block !== undefined; block = nextBlock(bytes, block.end)) {
    if (block.contentBytes <= pieceBytesMax) yield codec.output(decodeBlock(codec, block, 0))
    else yield* largeBlockPieces(bytes, block.elementsAt, block.end, block.contentBytes)
  }
}

function compress(codec: WasmCodec, bytes: Buffer): Buffer {
  // Above the framing's overhead and the library's bound, which is 1 byte more for every 6, and 32 for each block.
  const roomBytes = bytes.length + (bytes.length >>> 2) + 64
  codec.load(bytes, roomBytes)
  codec.memory.set(xerialHeader, codec.outputAt)
  let to = xerialHeader.length
  for (let start = 0; start < bytes.length; start += xerialBlockBytes) {
    const length = codec.compress(start, Math.min(start + xerialBlockBytes, bytes.length), to + 4, roomBytes - to - 4)
    codec.memory.writeInt32BE(length, codec.outputAt + to)
    to += 4 + length
  }
  return codec.output(to)
}

const codecs = wasmCodecs(packages.wasmSnappy)

export const snappy: Format<WasmCodec> = { encoders: codecs, decoders: codecs, compress, decompress, pieces }
