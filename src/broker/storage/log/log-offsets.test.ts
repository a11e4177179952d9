import assert from "node:assert/strict"
import { test } from "node:test"
import { InvariantError } from "../../../core/base/assert.js"
import { inLogWorld } from "../fixtures/log-world.js"
import { LogOffsets } from "./log-offsets.js"

const offsets = () => new LogOffsets({ logStartOffset: 5, highWatermark: 10, logEndOffset: 20 })

test("a change that breaks the order of the offsets stops the node", () => {
  const wrong = [
    ["wroteTo", 21],
    ["wroteTo", 19],
    ["wroteSegmentTo", 21],
    ["raiseStart", 11],
    ["raiseStart", 4],
    ["appendedTo", 19],
    ["truncatedTo", 21],
    ["cleanedTo", 21],
  ] as const
  for (const [change, offset] of wrong) assert.throws(() => offsets()[change](offset), InvariantError, change)
})

test("if a full disk undoes deleted records, the next records are not below the start", () => {
  const log = offsets()
  log.appendedTo(30)
  log.setHighWatermark(30)
  log.raiseStart(30)
  log.undoUnwritten()
  assert.deepEqual([log.logStartOffset, log.highWatermark, log.logEndOffset], [20, 20, 20])
})

test("an epoch that begins beyond the log's end stops the node, and the message has the log and its offsets", () =>
  inLogWorld(async (t) => {
    t.log.assignEpochStartOffset(1, 50)
    assert.throws(() => t.append(2), {
      name: "InvariantError",
      message: /outlive its records \(t-0: start 0, .* end 2\)/,
    })
  }))
