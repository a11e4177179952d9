/**
 * Defines the tests that the test file of each workload calls: good seeds pass, and a seed always has the same trace.
 * Workloads with many power cuts must also detect a disk that loses synced data.
 */
import assert from "node:assert/strict"
import { test } from "node:test"
import { Inode } from "../../src/core/sim/inode.js"
import { byTier } from "../harness/series.js"
import { runSeed, type Workload } from "./workload.js"

export function workloadConformance(
  name: string,
  workload: Workload,
  seeds: { readonly good: number; readonly lying?: number },
): void {
  test(`seeds of the ${name} workload pass, and two runs of a seed have one trace`, async () => {
    for (let seed = 1; seed <= byTier(1, seeds.good); seed++) {
      const first = await runSeed(workload, String(seed))
      const second = await runSeed(workload, String(seed))
      assert.equal(first.error, undefined, `seed ${seed}`)
      assert.equal(first.traceHash, second.traceHash)
      assert.deepEqual(first.counts, second.counts)
    }
  })

  const { lying } = seeds
  if (lying === undefined) return
  test(`a disk that forgets what it synced is found out by the ${name} workload`, async () => {
    const { finishSync } = Inode.prototype
    const wanted = byTier(1, 3)
    let found = 0
    try {
      Inode.prototype.finishSync = () => {}
      for (let seed = 1; seed <= lying && found < wanted; seed++)
        if ((await runSeed(workload, String(seed))).error !== undefined) found += 1
    } finally {
      Inode.prototype.finishSync = finishSync
    }
    assert.ok(found >= wanted, `found in ${found} of ${lying} seeds`)
  })
}
