import assert from "node:assert/strict"
import { test } from "node:test"
import { AskedKeys, askedKeysMin, unansweredMsMax } from "./asked-keys.js"

const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`)

test("more waiters than one read serves all get their answers", () => {
  const asked = new AskedKeys<string>({ monotonicMs: () => 0 }, { limit: 0 })
  const answered = new Set<string>()
  for (let reads = 0; reads <= 4; reads++) {
    for (const name of names(4 * askedKeysMin)) if (asked.ask(name) === name) answered.add(name)
    assert.ok(asked.beginRead().size <= askedKeysMin)
    asked.endRead((name) => name)
  }
  assert.equal(answered.size, 4 * askedKeysMin)
})

test("the keys of waiters that have gone give way after a time", () => {
  let nowMs = 0
  const asked = new AskedKeys<true>({ monotonicMs: () => nowMs }, { limit: 0 })
  for (const name of names(askedKeysMin)) asked.ask(name)
  asked.beginRead()
  asked.endRead(() => true)
  asked.ask("new")
  assert.equal(asked.hasWanted, false)
  nowMs = unansweredMsMax
  asked.ask("new")
  assert.deepEqual([...asked.beginRead()], ["new"])
})
