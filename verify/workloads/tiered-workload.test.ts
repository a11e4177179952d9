import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../harness/series.js"
import { tieredWorkload } from "./tiered-workload.js"
import { runSeed } from "./workload.js"

test("seeds of the tiered workload pass, and two runs of a seed have one trace", async () => {
  for (const seed of byTier(["1"], ["1", "2", "3"])) {
    const [first, second] = [await runSeed(tieredWorkload, seed), await runSeed(tieredWorkload, seed)]
    assert.equal(first.error, undefined, `seed ${seed}`)
    assert.equal(first.traceHash, second.traceHash)
    assert.ok(first.counts.fetches! > 0)
  }
})
