import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../harness/series.js"
import { mirrorWorkload } from "./mirror-workload.js"
import { runSeed } from "./workload.js"

test("seeds of the mirror workload pass, and two runs of a seed have one trace", async () => {
  for (const seed of byTier(["3"], ["3", "9", "20"])) {
    const [first, second] = [await runSeed(mirrorWorkload, seed), await runSeed(mirrorWorkload, seed)]
    assert.equal(first.error, undefined, `seed ${seed}`)
    assert.equal(first.traceHash, second.traceHash)
    assert.ok(first.counts.records! > 0)
  }
})
