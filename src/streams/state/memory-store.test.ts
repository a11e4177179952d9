import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { int32, int64 } from "../binary.js"
import type { Entry } from "./byte-store.js"
import { operations, perform, sorted } from "./fixtures/store-model.js"
import { MemoryStore } from "./memory-store.js"
import { Page } from "./page.js"

test("a memory store behaves like a sorted map, and frozen pages keep their entries", async () => {
  const check = fc.property(operations("freeze"), (steps) => {
    let reportedBytes = new MemoryStore().bytes
    const store = new MemoryStore((growth) => (reportedBytes += growth))
    const model = new Map<string, string>()
    const frozen: { pages: Page[]; entries: Entry[] }[] = []
    for (const step of steps)
      if (step.kind === "event") frozen.push({ pages: store.freeze(), entries: sorted(model) })
      else perform(store, model, step)
    assert.deepEqual([...store.range("", undefined)], sorted(model))
    assert.equal(store.size, model.size)
    assert.equal(reportedBytes, store.bytes)
    for (const { pages, entries } of frozen) {
      const copy = new MemoryStore()
      for (const page of pages) {
        const encoded = Buffer.alloc(4 + page.usedBytes)
        page.encode(encoded, 0)
        copy.appendPage(Page.decode(encoded, 0))
      }
      assert.deepEqual([...copy.range("", undefined)], entries)
    }
    for (const key of model.keys()) store.delete(key)
    assert.equal(store.bytes, new MemoryStore().bytes)
  })
  await fc.assert(check, { seed: 1, numRuns: 150 })
})

test("memory follows the entries, in any order of writes and deletions", () => {
  const count = 60_000
  const keyOf = (index: number) => `\0${int64(1)}customer-no-${int32(index)}`
  const orders = { ascending: 1, descending: count - 1, scattered: 7919 }
  for (const [name, stride] of Object.entries(orders)) {
    const store = new MemoryStore()
    for (let index = 0; index < count; index++) store.put(keyOf((index * stride) % count), int64(index) + int64(0))
    assert.ok(store.bytes / count < (stride === 1 ? 56 : 112), `${name}: ${store.bytes / count} bytes per entry`)
    let next = count
    for (const [key] of store.range("", undefined, true)) {
      assert.equal(key, keyOf(--next))
      if (next % 20 !== 0 || next < count / 2) store.delete(key)
    }
    assert.equal(next, 0)
    assert.equal([...store.range("", undefined)].length, count / 40)
    assert.ok(store.bytes / store.size < 200, `${name}: ${store.bytes / store.size} bytes per remaining entry`)
  }
})

test("a large value may shrink and grow again while its page is frozen", () => {
  const store = new MemoryStore()
  for (const length of [40_000, 25_000, 39_000]) {
    store.put("a", "x".repeat(length))
    assert.equal(store.get("a"), "x".repeat(length))
    assert.ok(store.freeze()[0]!.freeBytes >= 0)
  }
})
