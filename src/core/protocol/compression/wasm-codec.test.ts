import assert from "node:assert/strict"
import { test } from "node:test"
import { packages } from "../../base/packages.js"
import { wasmCodecs } from "./wasm-codec.js"

test("a module is loaded once, on first use", () => {
  let loads = 0
  const pool = wasmCodecs(() => {
    loads++
    return packages.wasmLz4()
  })
  assert.equal(loads, 0)
  pool.take()
  pool.take()
  assert.equal(loads, 1)
})

test("a trap is an error result and marks the instance as broken", () => {
  const codec = wasmCodecs(packages.wasmLz4).take()
  codec.load(Buffer.from([0x10, 65]), 100)
  assert.equal(codec.decompress(0, 2, codec.memoryBytes, 100), -1)
  assert.ok(codec.isBroken)
})

test("an instance still works after it was asked for more memory than it can have", () => {
  const codec = wasmCodecs(packages.wasmLz4).take()
  const block = Buffer.from([0x10, 65])
  for (const roomBytes of [2 ** 31 - 100, 2 ** 32 + 100]) {
    assert.throws(() => codec.load(block, roomBytes), { kind: "too-large" })
    codec.load(block, 100)
    assert.equal(codec.output(codec.decompress(0, 2, 0, 100)).toString(), "A")
  }
})
