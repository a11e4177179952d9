import assert from "node:assert/strict"
import { test } from "node:test"
import { gzipSync } from "node:zlib"
import { gzip } from "./gzip.js"
import { Inflater } from "./inflater.js"

test("this version of Node has a zlib handle that can be reused", () => {
  assert.equal(new Inflater().isBroken, false)
})

for (const [name, stream] of [
  ["with", undefined],
  ["without", {}],
] as const) {
  test(`${name} a handle, members are read within the limit and damage is found`, () => {
    const plain = Buffer.alloc(1 << 19, "abcd")
    const half = gzipSync(plain.subarray(1 << 18))
    const both = Buffer.concat([half, half])
    const read = (bytes: Buffer, maxBytes: number): Buffer => gzip.decompress(new Inflater(stream), bytes, { maxBytes })
    assert.ok(read(both, plain.length).equals(plain))
    const pieces = Array.from(gzip.pieces(new Inflater(stream), both, {}), (piece) => Buffer.from(piece))
    assert.ok(Buffer.concat(pieces).equals(plain))
    for (const maxBytes of [0, plain.length - 1]) assert.throws(() => read(both, maxBytes), { kind: "too-large" })
    assert.throws(() => read(half.subarray(0, 100), plain.length), { kind: "corrupt" })
  })
}
