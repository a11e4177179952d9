import assert from "node:assert/strict"
import { test } from "node:test"
import { inLogWorld } from "../fixtures/log-world.js"
import { deletedSuffix, Segment } from "./segment.js"
import { persistIndexes } from "./segment-files.js"

test("an index is not written under the former name of a segment that was renamed meanwhile", () =>
  inLogWorld(async (t) => {
    const segment = new Segment(100, 0, 0).startEmpty()
    const written = persistIndexes(t.node.env.disk, "/data/t-0", segment)
    segment.nameSuffix = deletedSuffix
    await written
    assert.deepEqual(
      t
        .names()
        .filter((name) => name.includes("100."))
        .sort(),
      ["00000000000000000100.index.deleted", "00000000000000000100.timeindex.deleted"],
    )
  }))
