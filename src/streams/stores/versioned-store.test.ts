import assert from "node:assert/strict"
import { test } from "node:test"
import type { ConsumerRecord } from "../../client/record.js"
import { bytesOf } from "../binary.js"
import { MemoryStore } from "../state/memory-store.js"
import { accessWithoutTask, allSettled } from "./logged-store.js"
import { unchanged } from "./store-codec.js"
import { VersionedValues } from "./versioned-store.js"

test("a record that is older than the first version meets it, but not a row that follows a deletion", () => {
  const store = new VersionedValues(accessWithoutTask(new MemoryStore()), unchanged, unchanged, 10)
  store.write(store.idOf("milk"), null, 1)
  for (const key of ["tea", "milk"]) store.write(store.idOf(key), "first", 100)
  store.write(store.idOf("tea"), "second", 102)
  store.expire()
  const met = [store.rowFor("tea", 95), store.rowFor("milk", 95), store.rowFor("tea", 50), store.entry("tea", 95)]
  assert.deepEqual(
    met.map((row) => row?.value),
    ["first", undefined, undefined, undefined],
  )
})

test("a restore keeps the versions that records on their way can need, and removes them when those are processed", () => {
  const restored = new MemoryStore()
  const restoring = new VersionedValues(accessWithoutTask(restored), unchanged, unchanged, 10)
  let streamTime = 100
  const access = { ...accessWithoutTask(new MemoryStore()), settled: () => ({ ...allSettled, streamTime }) }
  access.log = (key, value, timestamp, headers) =>
    restoring.restore({ key: bytesOf(key), value: bytesOf(value!), timestamp, headers } as ConsumerRecord)
  const store = new VersionedValues(access, unchanged, unchanged, 10)
  const write = (from: number, to: number) => {
    for (let time = from; time < to; time++) store.store(store.idOf("tea"), String(time), time)
  }
  const reopened = () => new VersionedValues({ ...access, bytes: restored }, unchanged, unchanged, 10)
  write(0, 1_000)
  assert.deepEqual([reopened().entry("tea", 89), reopened().entry("tea", 90)?.value], [undefined, "90"])
  streamTime = 2_000
  write(1_000, 1_300)
  streamTime = -1
  assert.equal(reopened().entry("tea", 900), undefined)
})
