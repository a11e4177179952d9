import assert from "node:assert/strict"
import { test } from "node:test"
import { noteIn, withNote, withoutNote } from "./commit-notes.js"
import { finishedIn, finishedText } from "./finished-records.js"

const note = { firstPartitions: 12, isStart: false }

test("a reader that knows no notes still finds the finished records before one", () => {
  for (let gaps = 1; gaps <= 3_000; gaps *= 2) {
    const ranges = Array.from({ length: gaps }, (_, at) => ({ start: 3 * at + 6, end: 3 * at + 7 }))
    const text = finishedText(5, { ranges, leaderEpoch: 0 })
    const noted = withNote(text, note)
    assert.deepEqual([noteIn(noted), withoutNote(noted)], [note, text])
    assert.deepEqual(finishedIn(noted, 5), finishedIn(text, 5) ?? assert.fail())
    assert.ok(noted.length <= 4096)
  }
})

test("the metadata of a program gets no note", () => {
  assert.equal(withNote("mine", note), "mine")
})
