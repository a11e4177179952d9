import assert from "node:assert/strict"
import { test } from "node:test"
import { hasReaderNote } from "../../../client/positions/commit-notes.js"
import { noteText, parseNote } from "./offset-notes.js"

test("a commit with a hold shows a redrive that its group skips the copies", () => {
  const note = { hold: { end: 3, endsAtMs: 1_000, isVoid: false } }
  assert.deepEqual([hasReaderNote(noteText(note)), parseNote(noteText(note))], [true, note])
  assert.equal(hasReaderNote(`ottla-http 1 ${JSON.stringify(note)}`), false)
})
