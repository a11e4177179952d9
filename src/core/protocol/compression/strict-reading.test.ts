import assert from "node:assert/strict"
import { test } from "node:test"
import { crc32, gunzipSync, gzipSync } from "node:zlib"
import type { CompressionType } from "../batch-header.js"
import { compress, DecompressError, decompress, decompressPieces } from "./compression.js"
import { lz4 } from "./lz4.js"

const maxBytes = 1 << 20
const strict = { maxBytes, isStrict: true }
const abc = Buffer.from("abc")
const joined = (...parts: (string | Buffer)[]): Buffer =>
  Buffer.concat(parts.map((part) => (typeof part === "string" ? Buffer.from(part, "hex") : part)))

function lz4Frame(descriptor: string, ...rest: string[]): Buffer {
  const codec = lz4.decoders.take()
  codec.load(joined(descriptor), 0)
  const checksum = codec.exports.checksum(codec.inputAt, descriptor.length / 2)
  lz4.decoders.giveBack(codec)
  return joined("04224d18", descriptor, Buffer.of(checksum >>> 8), ...rest)
}

const abcBlock = "03000080616263"
const abcChecksum = "ff53d132"
const emptyBlock = "00000080"
const endMark = "00000000"

function gzipWithAllFields(checksumChange: number): Buffer {
  const header = joined("1f8b081e000000000003", "02000000", "6100", "6200")
  const checksum = crc32(header) ^ checksumChange
  return joined(header, Buffer.of(checksum, checksum >>> 8), gzipSync(abc).subarray(10))
}

/** A window of 1 KiB, twenty raw blocks of that size, and a block that copies 3 bytes from 16,381 bytes back. */
const zstdBeyondWindow = joined(
  "28b52ffd0000",
  ...Array.from({ length: 20 }, (_, block) => joined("002000", Buffer.alloc(1024, block))),
  "450000000154000e000040",
)

type Case = readonly [CompressionType, string, Buffer]

const readByJava: readonly Case[] = [
  ["lz4", "a size and all checksums", lz4Frame("7c400300000000000000", abcBlock, abcChecksum, endMark, abcChecksum)],
  ["lz4", "blocks of 4 MiB", lz4Frame("6070", "0400000030616263", endMark)],
  ["lz4", "an empty last block", lz4Frame("6040", abcBlock, emptyBlock, endMark)],
  ["gzip", "all header fields", gzipWithAllFields(0)],
  ["gzip", "padding", joined(gzipSync(abc), "0000")],
  ["zstd", "a window of 128 MiB", joined("28b52ffd0088190000", abc)],
  ["lz4", "a wrong content checksum", lz4Frame("6440", abcBlock, endMark, "01020304")],
  ["lz4", "a wrong content size", lz4Frame("68400400000000000000", abcBlock, endMark)],
  ["lz4", "bytes after the frame", lz4Frame("6040", abcBlock, endMark, "00")],
  ["gzip", "two members", joined(gzipSync("a"), gzipSync("bc"))],
  ["snappy", "two streams", joined(compress("snappy", abc.subarray(0, 1)), compress("snappy", abc.subarray(1)))],
]
const readBySome: readonly Case[] = [
  ["lz4", "data after an empty block", lz4Frame("6040", emptyBlock, abcBlock, endMark)],
  ["zstd", "a window of 256 MiB", joined("28b52ffd0090190000", abc)],
  ["zstd", "a reference beyond the window", zstdBeyondWindow],
]
const readByNone: readonly Case[] = [
  ["lz4", "a wrong block checksum", lz4Frame("7040", abcBlock, "01020304", endMark)],
  ["lz4", "a reference to the previous block", lz4Frame("6040", abcBlock, "09000000000300506162636465", endMark)],
  ["gzip", "a wrong header checksum", gzipWithAllFields(1)],
  ["gzip", "a wrong checksum", joined(gzipSync(abc).subarray(0, -8), "0102030403000000")],
  ["gzip", "a wrong size", joined(gzipSync(abc).subarray(0, -4), "04000000")],
  ["snappy", "less content than declared", joined("0408", abc)],
  ["zstd", "a wrong checksum", joined("28b52ffd0400190000", abc, "01020304")],
]

for (const [codec, name, bytes] of readByJava)
  test(`${codec} with ${name} is accepted`, () => {
    assert.deepEqual(decompress(codec, bytes, strict), abc)
    assert.deepEqual(joined(...decompressPieces(codec, bytes, strict)), abc)
  })

for (const each of [...readBySome, ...readByNone]) {
  const [codec, name, bytes] = each
  const isReadable = readBySome.includes(each)
  test(`${codec} with ${name} is refused ${isReadable ? "only in a new batch" : "always"}`, () => {
    assert.ok(decompress(codec, bytes, strict) instanceof DecompressError)
    assert.throws(() => [...decompressPieces(codec, bytes, strict)], { kind: "corrupt" })
    assert.equal(Buffer.isBuffer(decompress(codec, bytes, { maxBytes })), isReadable)
  })
}

test("zstd with more content than its window is accepted", () => {
  const plain = Buffer.alloc(maxBytes, "abcdefg")
  assert.deepEqual(decompress("zstd", compress("zstd", plain, 1), strict), plain)
})

test("an lz4 match with the distance zero shows nothing of an earlier batch", () => {
  for (const literals of [5, 14]) {
    const block = joined("1f61000040", Buffer.of(literals << 4), Buffer.alloc(literals, "a"))
    const frame = lz4Frame("6040", joined(Buffer.of(block.length, 0, 0, 0), block).toString("hex"), endMark)
    decompress("lz4", compress("lz4", Buffer.alloc(1000, "S")), strict)
    const result = decompress("lz4", frame, strict)
    assert.ok(result instanceof DecompressError || !result.includes("S"))
  }
})

test("zlib reads the gzip of every level", () => {
  const plain = Buffer.alloc(100_000, "abcdefg")
  for (let level = -1; level <= 9; level++) assert.ok(gunzipSync(compress("gzip", plain, level)).equals(plain))
})
