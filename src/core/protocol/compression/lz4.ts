/**
 * Reads and writes LZ4 frames as Kafka does, with liblz4 for their blocks.
 *
 * Java reads version 1 with independent blocks, and verifies header and block checksums. It ignores the
 * content size, the content checksum and bytes after the frame. Writing creates independent blocks of 64 KiB
 * without checksums, as Java does. Source: lz4_Frame_format.md; Kafka's Lz4BlockInputStream.
 */
import { packages } from "../../base/packages.js"
import { corrupt, tooLarge } from "./decompress-error.js"
import type { Format, ReadLimits, ReadRules } from "./format.js"
import { type WasmCodec, wasmCodecs } from "./wasm-codec.js"

const magic = 0x184d2204
const versionBits = 0xc0
const version1 = 0x40
const blockIndependence = 0x20
const blockChecksum = 0x10
const contentSize = 0x08
const contentChecksum = 0x04
const reservedOrDictionary = 0x03
/** Block maximum 4 means 64 KiB. Each higher value, up to 7, means four times as much. */
const blockMaximum64KiB = 4
const storedBit = 0x80000000
/** A byte of a block results in at most this many. */
const expansionMax = 255
/** Magic, version 1 with independent blocks, 64 KiB, and the header checksum. */
const writtenHeader = Buffer.from([0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82])
const writtenBlockBytes = 65536

interface Frame {
  readonly flags: number
  readonly blockMaxBytes: number
  /** Start of the first block. */
  readonly start: number
  /** Position of the end mark. */
  readonly end: number
  readonly contentBytesMax: number
}

/** Returns the position after the block at `at`, with its length and its checksum. */
const afterBlock = (bytes: Buffer, at: number, flags: number): number =>
  at + 4 + (bytes.readInt32LE(at) & ~storedBit) + ((flags & blockChecksum) !== 0 ? 4 : 0)

/** Verifies the header and the lengths of all blocks, but no checksum. */
function readFrame(bytes: Buffer): Frame {
  if (bytes.length < 7) throw corrupt("lz4: shorter than a frame header")
  if (bytes.readUInt32LE(0) !== magic) throw corrupt("lz4: not a frame")
  const flags = bytes[4]!
  const descriptor = bytes[5]!
  if ((flags & versionBits) !== version1) throw corrupt("lz4: frame version is not 1")
  if ((flags & reservedOrDictionary) !== 0) throw corrupt("lz4: reserved flag set")
  if ((flags & blockIndependence) === 0) throw corrupt("lz4: blocks that depend on each other are not read")
  if ((descriptor & 0x8f) !== 0) throw corrupt("lz4: reserved descriptor bit set")
  const blockMaximum = descriptor >>> 4
  if (blockMaximum < blockMaximum64KiB) throw corrupt(`lz4: block maximum ${blockMaximum}`)
  const blockMaxBytes = 65536 << (2 * (blockMaximum - blockMaximum64KiB))
  const start = 7 + ((flags & contentSize) !== 0 ? 8 : 0)
  let contentBytesMax = 0
  let end = start
  for (; ; end = afterBlock(bytes, end, flags)) {
    if (bytes.length - end < 4) throw corrupt("lz4: truncated before the end mark")
    const word = bytes.readInt32LE(end)
    if (word === 0) break
    const length = word & ~storedBit
    if (length > blockMaxBytes) throw corrupt(`lz4: block of ${length} bytes where ${blockMaxBytes} are allowed`)
    contentBytesMax += Math.min(blockMaxBytes, length * expansionMax)
  }
  const frameBytes = end + ((flags & contentChecksum) !== 0 ? 8 : 4)
  if (frameBytes > bytes.length) throw corrupt("lz4: truncated before the content checksum")
  return { flags, blockMaxBytes, start, end, contentBytesMax }
}

/** Decodes the blocks of a frame in order, and verifies its checksums. */
class BlockReader {
  contentBytes = 0
  readonly #frame: Frame
  #at: number

  /** `toMax`: the largest argument of `read`. */
  constructor(
    private readonly codec: WasmCodec,
    private readonly bytes: Buffer,
    private readonly rules: ReadRules,
    toMax: number,
  ) {
    const { start, contentBytesMax, blockMaxBytes } = (this.#frame = readFrame(bytes))
    // What liblz4 accepts at the end of a block depends on its room, so each block gets as much as in a consumer.
    codec.load(bytes, Math.min(contentBytesMax, toMax) + blockMaxBytes)
    if (rules.isHeaderChecked !== false && bytes[start - 1] !== ((this.#checksum(4, start - 1) >>> 8) & 0xff))
      throw corrupt("lz4: header checksum differs")
    this.#at = start
  }

  get hasBlock(): boolean {
    return this.#at < this.#frame.end
  }

  /** Decodes the next block to the position `to` of the output. Returns its length. */
  read(to: number): number {
    const { codec, bytes } = this
    const { flags, blockMaxBytes } = this.#frame
    const word = bytes.readInt32LE(this.#at)
    const start = this.#at + 4
    const end = start + (word & ~storedBit)
    if ((flags & blockChecksum) !== 0 && bytes.readInt32LE(end) !== this.#checksum(start, end))
      throw corrupt("lz4: block checksum differs")
    const length =
      (word & storedBit) !== 0
        ? bytes.copy(codec.memory, codec.outputAt + to, start, end)
        : codec.decompress(start, end, to, blockMaxBytes)
    if (length < 0) throw corrupt("lz4: block cannot be decoded")
    this.#at = afterBlock(bytes, this.#at, flags)
    if (length === 0 && this.hasBlock && this.rules.isStrict)
      throw corrupt("lz4: data after an empty block, where Java stops reading")
    this.contentBytes += length
    return length
  }

  #checksum(start: number, end: number): number {
    return this.codec.exports.checksum(this.codec.inputAt + start, end - start)
  }
}

function decompress(codec: WasmCodec, bytes: Buffer, limits: ReadLimits): Buffer {
  const blocks = new BlockReader(codec, bytes, limits, limits.maxBytes)
  while (blocks.hasBlock) {
    blocks.read(blocks.contentBytes)
    if (blocks.contentBytes > limits.maxBytes) throw tooLarge(limits.maxBytes)
  }
  return codec.output(blocks.contentBytes)
}

function* pieces(codec: WasmCodec, bytes: Buffer, rules: ReadRules): Generator<Buffer> {
  const blocks = new BlockReader(codec, bytes, rules, 0)
  while (blocks.hasBlock) yield codec.output(blocks.read(0))
}

/** In Kafka, higher levels use a slower search for better compression. Here all levels use the fast one. */
function compress(codec: WasmCodec, bytes: Buffer): Buffer {
  // Above the frame's overhead and liblz4's bound, which is 1 byte more for every 255, and 16.
  const roomBytes = bytes.length + (bytes.length >>> 7) + 64
  codec.load(bytes, roomBytes)
  const { outputAt } = codec
  codec.memory.set(writtenHeader, outputAt)
  let to = writtenHeader.length
  for (let start = 0; start < bytes.length; start += writtenBlockBytes) {
    const end = Math.min(start + writtenBlockBytes, bytes.length)
    let length = codec.compress(start, end, to + 4, roomBytes - to - 4)
    const isStored = length >= end - start
    if (isStored) length = bytes.copy(codec.memory, outputAt + to + 4, start, end)
    codec.memory.writeInt32LE(isStored ? length | storedBit : length, outputAt + to)
    to += 4 + length
  }
  codec.memory.writeInt32LE(0, outputAt + to)
  return codec.output(to + 4)
}

const codecs = wasmCodecs(packages.wasmLz4)

export const lz4: Format<WasmCodec> = { encoders: codecs, decoders: codecs, compress, decompress, pieces }
