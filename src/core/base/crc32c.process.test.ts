import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { test } from "node:test"
import * as fc from "fast-check"
import { crc32c, crc32cPortable, foldBytesMin, nativeCrc32c, nativeCrc32cBytesMin } from "./crc32c.js"
import { loadFold } from "./crc32c-fold.js"

test("the vectors of RFC 3720 B.4", () => {
  const ascending = Uint8Array.from({ length: 32 }, (_, index) => index)
  assert.equal(crc32c(new Uint8Array(32)), 0x8a9136aa)
  assert.equal(crc32c(new Uint8Array(32).fill(0xff)), 0x62a8ab43)
  assert.equal(crc32c(ascending), 0x46dd794e)
  assert.equal(crc32c(ascending.toReversed()), 0x113fdb5c)
  const read = Buffer.from(
    "01c00000000000000000000000000000140000000000040000000014000000182800000000000000020000000000000000",
    "hex",
  ).subarray(0, 48)
  assert.equal(crc32c(read), 0xd9963a56)
})

test("the check value of the CRC catalogue, and the checksum of no bytes", () => {
  assert.equal(crc32c(Buffer.from("123456789")), 0xe3069283)
  assert.equal(crc32c(Buffer.alloc(0)), 0)
})

test("the checksum of the preceding bytes is a valid seed", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 2048 }), fc.nat(2048), (bytes, split) => {
      const at = Math.min(split, bytes.length)
      assert.equal(crc32c(bytes, at, bytes.length, crc32c(bytes, 0, at)), crc32c(bytes))
    }),
  )
})

/** The definition, computed bit by bit. */
function crc32cByBits(bytes: Uint8Array): number {
  let crc = 0xffffffff
  for (const byte of bytes) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  }
  return ~crc >>> 0
}

test("the JavaScript version matches the definition for every alignment and length", () => {
  const bytes = Uint8Array.from({ length: 700 }, (_, index) => (index * 7919) >>> 3)
  for (let start = 0; start < 8; start++) {
    for (let length = 0; length < 690; length += length < 40 || length > 250 ? 1 : 37) {
      const view = bytes.subarray(start, start + length)
      assert.equal(crc32cPortable(view), crc32cByBits(view))
      assert.equal(crc32cPortable(bytes, start, start + length), crc32cByBits(view))
    }
  }
})

test("the JavaScript and the native version return the same for every range", {
  skip: nativeCrc32c === undefined,
}, async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 3 * nativeCrc32cBytesMin }), fc.nat(), fc.integer(), (bytes, from, seed) => {
      const start = bytes.length === 0 ? 0 : from % bytes.length
      const expected = crc32cPortable(bytes, start, bytes.length, seed)
      assert.equal(nativeCrc32c!(bytes.subarray(start), seed >>> 0), expected)
      assert.equal(crc32c(bytes, start, bytes.length, seed >>> 0), expected)
    }),
  )
})

const noise = new Uint8Array(300_000)
for (let at = 0, state = 1; at < noise.length; at++) {
  state = (Math.imul(state, 1103515245) + 12345) | 0
  noise[at] = state >>> 24
}

test("a long input that is shortened first has the same checksum for every range and seed", async () => {
  assert.notEqual(loadFold(), undefined)
  const same = (start: number, length: number, seed: number) =>
    assert.equal(crc32c(noise, start, start + length, seed), crc32cPortable(noise, start, start + length, seed))
  // Every possible size of the last piece.
  for (let length = foldBytesMin - 65; length < 120_000; length += 63) same(length % 19, length, length)
  await fc.assert(fc.property(fc.nat(1000), fc.integer({ min: foldBytesMin, max: 299_000 }), fc.nat(2 ** 32 - 1), same))
  assert.equal(crc32c(noise), crc32cByBits(noise))
})

test("a process without WebAssembly computes the same checksum of a long input", () => {
  const program = `delete globalThis.WebAssembly
    const { crc32c } = await import(${JSON.stringify(new URL("./crc32c.js", import.meta.url).href)})
    process.stdout.write(String(crc32c(Buffer.alloc(100_000, "abc"))))`
  const printed = execFileSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" })
  assert.equal(Number(printed), crc32cByBits(Buffer.alloc(100_000, "abc")))
})
