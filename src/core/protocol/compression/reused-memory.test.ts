import assert from "node:assert/strict"
import { createHash } from "node:crypto"
import { test } from "node:test"
import { compress, decompress, decompressPieces, withDecompressed } from "./compression.js"
import { keptBytesMax } from "./pool.js"

const limits = { maxBytes: 2 * keptBytesMax }
const first = Buffer.from(Array.from({ length: 20_000 }, (_, i) => `record ${(i * i) % 9973}`).join())
/** Cannot be compressed. */
const second = createHash("shake128", { outputLength: 300_000 }).digest()

for (const codec of ["gzip", "snappy", "lz4", "zstd"] as const) {
  const useAgain = (): void => assert.deepEqual(decompress(codec, compress(codec, second), limits), second)
  const memoryFor = (packed: Buffer): unknown => withDecompressed(codec, packed, limits, ({ buffer }) => buffer)

  test(`later calls change no result of ${codec}, and earlier calls do not influence one`, () => {
    const packed = compress(codec, first)
    const plain = decompress(codec, packed, limits)
    useAgain()
    compress(codec, second, 1)
    assert.deepEqual(plain, first)
    assert.deepEqual(compress(codec, first), packed)
  })

  test(`lent records of ${codec} stay intact during nested calls`, () => {
    const isIntact = withDecompressed(codec, compress(codec, first), limits, (records) => {
      useAgain()
      return records.equals(first)
    })
    assert.equal(isIntact, true)
  })

  test(`other batches can be decoded between the pieces of ${codec}`, () => {
    const pieces: Buffer[] = []
    for (const piece of decompressPieces(codec, compress(codec, first))) {
      pieces.push(piece)
      useAgain()
    }
    assert.deepEqual(Buffer.concat(pieces), first)
  })

  test(`${codec} works after a stream that was not read to its end`, () => {
    for (const _ of decompressPieces(codec, compress(codec, first))) break
    useAgain()
  })

  test(`${codec} reuses its output memory, unless that exceeds the limit`, () => {
    const packed = compress(codec, first)
    const memory = memoryFor(packed)
    assert.ok(memoryFor(packed) === memory)
    const large = memoryFor(compress(codec, Buffer.alloc(keptBytesMax + 1), 1))
    assert.ok(large instanceof ArrayBuffer && memoryFor(packed) !== large)
  })
}
