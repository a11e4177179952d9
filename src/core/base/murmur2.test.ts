import assert from "node:assert/strict"
import { test } from "node:test"
import { murmur2, partitionOfKey } from "./murmur2.js"

// From Kafka's UtilsTest.testMurmur2.
const golden: readonly [string, number][] = [
  ["21", -973932308],
  ["foobar", -790332482],
  ["a-little-bit-long-string", -985981536],
  ["a-little-bit-longer-string", -1486304829],
  ["lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971],
  ["abc", 479470107],
]

test("keys have the same hash as in Kafka's Java client", () => {
  for (const [key, hash] of golden) assert.equal(murmur2(Buffer.from(key)), hash, key)
  assert.equal(partitionOfKey(Buffer.from("21"), 7), (-973932308 & 0x7fffffff) % 7)
})

test("a text has the partition of its bytes in UTF-8", () => {
  for (const key of ["", "foobar", "21", "grün", "€", "x".repeat(64), "x".repeat(65)])
    assert.equal(partitionOfKey(key, 1_000_003), partitionOfKey(Buffer.from(key), 1_000_003), key)
})
