import assert from "node:assert/strict"
import { test } from "node:test"
import { StateBatches } from "../coordinator/share/state-batches.js"
import { ownerDistanceOf, SpareJobs, spareJobsMax } from "./spare-jobs.js"
import { UnstoredBatches } from "./stored-runs.js"

test("a job has a bounded number of spare jobs, whose stored states follow their owner and join at its end", () => {
  const [changes, stored] = [new UnstoredBatches(), new StateBatches()]
  const spares = new SpareJobs(changes)
  const owners = () => {
    stored.add(changes.takeFrom(0))
    return [...new Set(stored.list().map((batch) => batch.firstOffset - (ownerDistanceOf(batch) ?? Number.NaN)))]
  }
  const added = Array.from({ length: 100 }, (_, at) => at + 1).filter((offset) => spares.add(0, offset))
  assert.deepEqual([added.length, spares.of(0), owners()], [spareJobsMax, added, [0]])
  changes.add(spares.revive(0, 2))
  assert.deepEqual([spares.of(0), spares.of(1), owners()], [[], added.slice(1), [Number.NaN, 1]])
  spares.finished(0, 1)
  assert.deepEqual([spares.of(1), owners()], [[], [Number.NaN]])
})

test("the jobs of a list that is sent again are stored as one batch", () => {
  const changes = new UnstoredBatches()
  const spares = new SpareJobs(changes)
  for (let owner = 0; owner < 100; owner++) spares.add(owner, 100 + owner)
  assert.deepEqual(changes.takeFrom(0).map(ownerDistanceOf), [100])
})
