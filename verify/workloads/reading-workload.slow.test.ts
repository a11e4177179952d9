import assert from "node:assert/strict"
import { test } from "node:test"
import { readingWorkload } from "./reading-workload.js"
import { runSeed } from "./workload.js"

test("seeds of the reading workload pass, and two runs of a seed have one trace", async () => {
  let errors = 0
  for (let seed = 1; seed <= 5; seed++) {
    const first = await runSeed(readingWorkload, String(seed))
    const second = await runSeed(readingWorkload, String(seed))
    assert.equal(first.error, undefined, `seed ${seed}`)
    assert.equal(first.traceHash, second.traceHash)
    errors += first.counts.errors!
  }
  assert.ok(errors > 0, "no reader has met a damaged batch")
})
