import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { int32 } from "../binary.js"
import { DraftBuffer, unsortedEntriesMax } from "./draft-buffer.js"
import { operations, perform, sorted } from "./fixtures/store-model.js"
import { emptyBytes } from "./memory-store.js"

test("a draft buffer behaves like a sorted map, and reports its memory", async () => {
  const check = fc.property(operations("clear"), (steps) => {
    let bytes = emptyBytes
    const buffer = new DraftBuffer((growth) => {
      bytes += growth
    })
    const model = new Map<string, string>()
    for (const step of steps.slice(0, 30)) {
      if (step.kind !== "event") perform(buffer, model, step)
      else for (const each of [buffer, model]) each.clear()
      const entries = buffer.inOrder()?.map(({ page, index }) => [page.key(index), page.value(index)])
      assert.deepEqual(entries ?? [...buffer.range("", undefined)], sorted(model))
      assert.deepEqual([buffer.size, buffer.bytes], [model.size, bytes])
    }
  })
  await fc.assert(check, { seed: 1, numRuns: 60 })
})

test("a draft buffer has a limit of entries that wait to be sorted", () => {
  const buffer = new DraftBuffer(() => {})
  for (let key = 0; key < unsortedEntriesMax; key++) buffer.put(int32(key), "v")
  assert.equal(buffer.inOrder()?.length, unsortedEntriesMax)
  buffer.put("last", "v")
  assert.deepEqual([buffer.inOrder(), buffer.size], [undefined, unsortedEntriesMax + 1])
})
