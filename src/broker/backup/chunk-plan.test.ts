import assert from "node:assert/strict"
import { test } from "node:test"
import { firstMissing, planLog } from "./chunk-plan.js"

const log = {
  topicId: "",
  partition: 0,
  leaderEpoch: 1,
  logStartOffset: 0,
  fromOffset: 0,
  endOffset: 30,
  cleanedBelow: -1,
  epochs: [{ epoch: 1, startOffset: 0 }],
}
const chunks = [0, 10, 20].map((startOffset) => ({
  startOffset,
  endOffset: startOffset + 10,
  pack: "p",
  position: 0,
  bytes: 5000,
  checksum: 0,
}))
const copiedFrom = (before: object, now: object) =>
  firstMissing(planLog({ ...log, ...before, timeMs: 0, chunks }, { ...log, ...before, ...now }, 1, () => true))
    ?.startOffset
const diverged = { epochs: [...log.epochs, { epoch: 2, startOffset: 15 }] }

test("a backup copies only new records, and those that an unclean election has replaced", () => {
  assert.deepEqual(
    [copiedFrom({}, {}), copiedFrom({}, { endOffset: 40 }), copiedFrom({}, diverged)],
    [undefined, 30, 10],
  )
})

test("a compacted log is copied completely after a compaction or a loss of records", () => {
  const compacted = { cleanedBelow: 20 }
  assert.deepEqual(
    [copiedFrom(compacted, {}), copiedFrom(compacted, { cleanedBelow: 25 }), copiedFrom(compacted, diverged)],
    [undefined, 0, 0],
  )
})
