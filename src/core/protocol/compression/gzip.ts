/**
 * Reads gzip members with zlib, as Java and librdkafka do, and writes them with libdeflate.
 *
 * Java reads several members in sequence as one stream, but librdkafka stops after the first. Source: RFC 1952.
 */
import * as zlib from "node:zlib"
import { packages } from "../../base/packages.js"
import { corrupt } from "./decompress-error.js"
import type { Format, ReadLimits } from "./format.js"
import { Inflater, outputBytesMin as pieceBytes } from "./inflater.js"
import { Pool } from "./pool.js"
import { type WasmCodec, wasmCodecs } from "./wasm-codec.js"

const magicAndMethod = 0x1f8b08
const fixedHeaderBytes = 10
const trailerBytes = 8
const flagBits = { headerChecksum: 2, extra: 4, name: 8, comment: 16, reserved: 0xe0 } as const
/** For Kafka's default of -1. The output is within 2 % of that of zlib's default, which Java uses, for JSON. */
const defaultLevel = 5

/** Returns the position after a text that ends with a zero. */
const skipText = (bytes: Buffer, at: number): number => bytes.indexOf(0, at) + 1 || bytes.length

/** Returns the start of the deflate stream of the member at `start`. */
function readHeader(bytes: Buffer, start: number): number {
  if (bytes.length - start < fixedHeaderBytes + trailerBytes) throw corrupt("gzip: shorter than a member")
  if (bytes.readUIntBE(start, 3) !== magicAndMethod) throw corrupt("gzip: not a member")
  const flags = bytes[start + 3]!
  if ((flags & flagBits.reserved) !== 0) throw corrupt("gzip: reserved flag set")
  let at = start + fixedHeaderBytes
  if ((flags & flagBits.extra) !== 0) at += 2 + bytes.readUInt16LE(at)
  if ((flags & flagBits.name) !== 0) at = skipText(bytes, at)
  if ((flags & flagBits.comment) !== 0) at = skipText(bytes, at)
  if (bytes.length - at < trailerBytes) throw corrupt("gzip: truncated inside the header")
  if ((flags & flagBits.headerChecksum) === 0) return at
  if (bytes.readUInt16LE(at) !== (zlib.crc32(bytes.subarray(start, at)) & 0xffff))
    throw corrupt("gzip: header checksum differs")
  return at + 2
}

/** Verifies the trailer at `at`. Returns the start of the next member, if there is one. */
function readTrailer(bytes: Buffer, at: number, checksum: number, length: number): number | undefined {
  if (bytes.length - at < trailerBytes) throw corrupt("gzip: truncated before the checksum")
  if (bytes.readUInt32LE(at) !== checksum) throw corrupt("gzip: checksum differs")
  if (bytes.readUInt32LE(at + 4) !== length >>> 0) throw corrupt("gzip: content size differs")
  const next = at + trailerBytes
  // Every reader ignores padding with zeros.
  if (next === bytes.length || bytes[next] === 0) return undefined
  return next
}

function decompress(inflater: Inflater, bytes: Buffer, limits: ReadLimits): Buffer {
  const { maxBytes } = limits
  let length = 0
  for (let at: number | undefined = 0; at !== undefined;) {
    const start = length
    inflater.open(bytes, readHeader(bytes, at), maxBytes)
    length = inflater.readToEnd(bytes, length, maxBytes)
    at = readTrailer(bytes, inflater.at, zlib.crc32(inflater.output.subarray(start, length)), length - start)
  }
  return inflater.output.subarray(0, length)
}

function* pieces(inflater: Inflater, bytes: Buffer): Generator<Buffer> {
  for (let at: number | undefined = 0; at !== undefined;) {
    inflater.open(bytes, readHeader(bytes, at), Number.POSITIVE_INFINITY)
    let checksum = 0
    let total = 0
    for (let length = pieceBytes; length === pieceBytes; total += length) {
      length = inflater.read(bytes, 0, pieceBytes)
      if (length === 0) break
      const piece = inflater.output.subarray(0, length)
      checksum = zlib.crc32(piece, checksum)
      yield piece
    }
    at = readTrailer(bytes, inflater.at, checksum, total)
  }
}

function compress(codec: WasmCodec, bytes: Buffer, level = -1): Buffer {
  // Above libdeflate's bound, which is 5 bytes more for every 5,000, with header and trailer.
  const roomBytes = bytes.length + (bytes.length >>> 9) + 64
  codec.load(bytes, roomBytes)
  return codec.output(codec.compress(0, bytes.length, 0, roomBytes, level === -1 ? defaultLevel : level))
}

export const gzip: Format<Inflater> = {
  encoders: wasmCodecs(packages.wasmGzip),
  decoders: new Pool(() => new Inflater()),
  compress,
  decompress,
  pieces,
}
