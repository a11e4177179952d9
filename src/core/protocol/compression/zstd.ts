/**
 * Compresses and decompresses Zstandard frames with libzstd.
 *
 * The frames are parsed first to limit the output, because clients send frames without a content size. librdkafka
 * decodes them at once. Java decodes them as a stream, which keeps only the declared window. Source: RFC 8878.
 *
 * Node's library reads the usual frames, whose content fits into a small window, so that both ways are the same. The
 * WebAssembly decides about all others, and about those that Node refuses. The two differ only for damaged literals:
 * libzstd checks the end of a Huffman stream less strictly with 64 bits, as Java has them too, than with 32.
 */
import * as zlib from "node:zlib"
import { packages } from "../../base/packages.js"
import { corrupt, DecompressError, tooLarge } from "./decompress-error.js"
import type { Format, ReadLimits } from "./format.js"
import { Inflater } from "./inflater.js"
import { Pool, type Pooled } from "./pool.js"
import { type WasmCodec, wasmCodecs } from "./wasm-codec.js"

const frameMagic = 0xfd2fb528
const skippableMagic = 0x184d2a50
const blockBytesMax = 131072
/** Largest window of a stream, as in libzstd. Only frames written with `--long=28` or more need a larger one. */
const windowBytesMax = 128 << 20
/** A stream keeps its window. The levels up to 19 need no larger one. */
const streamedWindowBytesMax = 8 << 20
const pieceBytes = 128 << 10
const defaultLevel = 3
const undecodable = "zstd: frame cannot be decoded"

interface Frame {
  readonly start: number
  readonly end: number
  /** The content size if the frame contains it, otherwise the largest total size of its blocks. */
  readonly contentBytesMax: number
  /** Largest distance of a reference to earlier output. */
  readonly windowBytes: number
}

/**
 * Lengths of the dictionary id and the content size, which follow the flags and the window descriptor in a frame
 * header.
 */
const dictionaryIdBytes = [0, 1, 2, 4] as const
const contentSizeBytes = [0, 2, 4, 8] as const

function readFrame(bytes: Buffer, start: number): Frame {
  const flags = bytes[start + 4]
  if (flags === undefined) throw corrupt("zstd: truncated inside a frame header")
  const singleSegment = (flags & 0x20) !== 0
  const dictionaryBytes = dictionaryIdBytes[(flags & 3) as 0 | 1 | 2 | 3]
  const sizeBytes = flags >>> 6 === 0 ? (singleSegment ? 1 : 0) : contentSizeBytes[(flags >>> 6) as 0 | 1 | 2 | 3]
  const sizeAt = start + 5 + (singleSegment ? 0 : 1) + dictionaryBytes
  let at = sizeAt + sizeBytes
  if (at > bytes.length) throw corrupt("zstd: truncated inside a frame header")
  let declaredBytes: number | undefined
  if (sizeBytes > 0) {
    declaredBytes = sizeBytes === 2 ? 256 : 0
    for (let i = 0; i < sizeBytes; i++) declaredBytes += bytes[sizeAt + i]! * 2 ** (8 * i)
  }
  const windowDescriptor = bytes[start + 5]!
  const windowBytes = singleSegment
    ? (declaredBytes ?? 0)
    : 2 ** (10 + (windowDescriptor >>> 3)) * (1 + (windowDescriptor & 7) / 8)
  let blocksBytesMax = 0
  for (let last = false; !last;) {
    if (bytes.length - at < 3) throw corrupt("zstd: truncated before the last block")
    const header = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16)
    last = (header & 1) !== 0
    const type = (header >>> 1) & 3
    const size = header >>> 3
    if (type === 3) throw corrupt("zstd: reserved block type")
    if (type !== 2 && size > blockBytesMax) throw corrupt("zstd: block of more than 128 KiB")
    blocksBytesMax += type === 2 ? blockBytesMax : size
    at += 3 + (type === 1 ? 1 : size)
  }
  if ((flags & 4) !== 0) at += 4
  if (at > bytes.length) throw corrupt("zstd: truncated inside a block")
  if (declaredBytes !== undefined && declaredBytes > blocksBytesMax)
    throw corrupt("zstd: the declared size is larger than its blocks")
  return { start, end: at, contentBytesMax: declaredBytes ?? blocksBytesMax, windowBytes }
}

/** Returns the frames with content, without skippable ones. */
function readFrames(bytes: Buffer): Frame[] {
  const frames: Frame[] = []
  for (let at = 0; at < bytes.length;) {
    if (bytes.length - at < 8) throw corrupt("zstd: truncated before a frame")
    const magic = bytes.readUInt32LE(at)
    if (magic === frameMagic) {
      const frame = readFrame(bytes, at)
      frames.push(frame)
      at = frame.end
    } else if ((magic & 0xfffffff0) >>> 0 === skippableMagic) {
      at += 8 + bytes.readUInt32LE(at + 4)
      if (at > bytes.length) throw corrupt("zstd: truncated inside a skippable frame")
    } else throw corrupt("zstd: not a frame")
  }
  if (frames.length === 0) throw corrupt("zstd: no frame")
  return frames
}

function checkWindows(frames: readonly Frame[]): void {
  for (const { windowBytes } of frames)
    if (windowBytes > windowBytesMax)
      throw corrupt(`zstd: a window of ${windowBytes} bytes, where ${windowBytesMax} are allowed`)
}

const newStream = (): object => zlib.createZstdDecompress?.() ?? {}

export class ZstdDecoder implements Pooled {
  #inflater: Inflater | undefined
  #windowBytes = 0
  #codec: WasmCodec | undefined

  /** `stream` returns one of Node's. With any other object, only the WebAssembly is used. */
  constructor(private readonly stream: () => object = newStream) {}

  get codec(): WasmCodec {
    return (this.#codec ??= codecs.take())
  }

  get memoryBytes(): number {
    return (this.#inflater?.memoryBytes ?? 0) + this.#windowBytes + (this.#codec?.memoryBytes ?? 0)
  }

  get isBroken(): boolean {
    return this.#codec?.isBroken === true
  }

  /** Undefined: the WebAssembly must decide. */
  streamed(bytes: Buffer, frames: readonly Frame[], maxBytes: number): Buffer | undefined {
    const inflater = (this.#inflater ??= new Inflater(this.stream(), zlib.constants.ZSTD_e_continue))
    if (inflater.isBroken || frames.some(({ windowBytes }) => windowBytes > streamedWindowBytesMax)) return undefined
    let length = 0
    try {
      for (const { start, end, windowBytes } of frames) {
        this.#windowBytes = Math.max(this.#windowBytes, windowBytes)
        // The handle begins the next frame by itself. A reset would allocate the window again.
        inflater.at = start
        length = inflater.readToEnd(bytes.subarray(0, end), length, Math.min(maxBytes, length + windowBytes))
        if (inflater.at !== end) throw corrupt(undecodable)
      }
      return inflater.output.subarray(0, length)
    } catch (error) {
      if (!(error instanceof DecompressError)) throw error
      this.#inflater = undefined
      inflater.close()
      return undefined
    }
  }
}

function decompress(decoder: ZstdDecoder, bytes: Buffer, limits: ReadLimits): Buffer {
  const frames = readFrames(bytes)
  if (limits.isStrict) checkWindows(frames)
  return decoder.streamed(bytes, frames, limits.maxBytes) ?? decompressAtOnce(decoder.codec, bytes, frames, limits)
}

function decompressAtOnce(
  codec: WasmCodec,
  bytes: Buffer,
  frames: readonly Frame[],
  { maxBytes, isStrict }: ReadLimits,
): Buffer {
  let roomBytes = 0
  for (const { contentBytesMax } of frames) roomBytes += contentBytesMax
  codec.load(bytes, Math.min(roomBytes, maxBytes))
  let to = 0
  let fitsWindows = true
  for (const { start, end, contentBytesMax, windowBytes } of frames) {
    const length = codec.decompress(start, end, to, Math.min(contentBytesMax, maxBytes - to))
    if (length < 0) throw contentBytesMax > maxBytes - to ? tooLarge(maxBytes) : corrupt(undecodable)
    if (length > windowBytes) fitsWindows = false
    to += length
  }
  if (isStrict && !fitsWindows) compareWithStream(bytes, codec.output(to))
  return codec.output(to)
}

/** Refuses references beyond the window, which libzstd does not notice when it decodes a frame at once. */
function compareWithStream(bytes: Buffer, content: Buffer): void {
  const codec = codecs.take()
  try {
    let at = 0
    for (const piece of pieces(codec, bytes))
      if (!piece.equals(content.subarray(at, (at += piece.length)))) throw corrupt(undecodable)
  } finally {
    codecs.giveBack(codec)
  }
}

function* pieces(codec: WasmCodec, bytes: Buffer): Generator<Buffer> {
  checkWindows(readFrames(bytes))
  codec.load(bytes, pieceBytes)
  codec.exports.openStream(codec.inputAt, bytes.length)
  for (let length = codec.readStream(pieceBytes); length !== 0; length = codec.readStream(pieceBytes)) {
    if (length < 0) throw corrupt(undecodable)
    yield codec.output(length)
  }
}

function compress(codec: WasmCodec, bytes: Buffer, level: number = defaultLevel): Buffer {
  // libzstd's bound.
  const roomBytes = bytes.length + (bytes.length >>> 8) + 64
  codec.load(bytes, roomBytes)
  return codec.output(codec.compress(0, bytes.length, 0, roomBytes, level))
}

const codecs = wasmCodecs(packages.wasmZstd)

export const zstd: Format<ZstdDecoder> = {
  encoders: codecs,
  decoders: new Pool(() => new ZstdDecoder()),
  compress,
  decompress,
  pieces: ({ codec }, bytes) => pieces(codec, bytes),
}
