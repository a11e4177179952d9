import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../../core/sim/random.js"
import { shortKeyBytesMax } from "./key-hash.js"
import { keyEntryBytes, KeyMap } from "./key-map.js"

const put = (map: KeyMap, key: Buffer, offset: number) => {
  map.prepare(0, key, 0, key.length)
  return map.put(0, offset)
}
const get = (map: KeyMap, key: Buffer) => {
  // Other bytes around the key do not matter.
  map.prepare(7, Buffer.concat([Buffer.from([255]), key, Buffer.from([255, 255, 255])]), 1, key.length)
  map.load(8)
  return map.get(7)
}

const limits = { bytesMax: 1 << 20, loadFactor: 0.9, keysMost: 40_000 }

test("the map finds the last offset of each key, and none for other keys", () => {
  const random = new SeededRandom("keys")
  const map = new KeyMap(1_000_000, limits, random)
  const model = new Map<string, number>()
  for (let offset = 1_000_000; offset < 1_030_000; offset++) {
    // Short and long keys, some of which differ only by zeros at the end.
    const length = random.pick([0, 1, 2, 3, 8, 16, 17, shortKeyBytesMax, shortKeyBytesMax + 1])
    const key = Buffer.alloc(length, random.int(3))
    if (length > 3) key.writeUInt16BE(random.int(2000), length - 2)
    assert.ok(put(map, key, offset))
    model.set(key.toString("hex"), offset)
  }
  assert.equal(map.size, model.size)
  for (const [hex, offset] of model) {
    assert.equal(get(map, Buffer.from(hex, "hex")), offset)
  }
  for (let i = 0; i < 1000; i++) assert.equal(get(map, Buffer.from(`other-${i}`)), -1)
})

test("a full map refuses new keys and still updates known ones", () => {
  const map = new KeyMap(
    0,
    { bytesMax: 100 * keyEntryBytes, loadFactor: 0.5, keysMost: 1000 },
    new SeededRandom("full"),
  )
  const key = (n: number) => Buffer.from(`key-${String(n).padStart(4, "0")}`)
  let offset = 0
  while (put(map, key(offset), offset)) offset++
  assert.equal(offset, 50)
  assert.equal(put(map, key(7), 60), true)
  assert.equal(get(map, key(7)), 60)
  assert.equal(get(map, key(50)), -1)
})

test("an offset that is too far from the first one does not fit", () => {
  const map = new KeyMap(5, limits, new SeededRandom("far"))
  const key = Buffer.from("k")
  assert.equal(put(map, key, 5 + 0xfffffffe), true)
  assert.equal(get(map, key), 5 + 0xfffffffe)
  assert.equal(put(map, key, 5 + 0xffffffff), false)
})
