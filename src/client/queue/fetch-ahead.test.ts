import assert from "node:assert/strict"
import { test } from "node:test"
import { noTenant } from "../../core/protocol/job-headers.js"
import { aheadMsMax, FetchAhead } from "./fetch-ahead.js"
import type { Job } from "./running-jobs.js"

/** At the time 1000 a job of this duration has ended, and then many quick ones. */
function after(durationMs: number, tenantId: number): FetchAhead {
  const ahead = new FetchAhead(1, undefined)
  const first = { lock: { partition: { isQueue: true }, tenantId } }
  for (const ms of [durationMs, ...Array<number>(100).fill(0)])
    ahead.ended({ first, startedMs: 1000 - ms } as Job, 1000)
  return ahead
}

test("where jobs have tenants, nothing is fetched ahead while a slow job runs, and for a while after it", () => {
  const running = after(0, 1)
  assert.deepEqual([running.countAt(1000), running.countAt(1000, 999 - aheadMsMax)], [7, 0])
  assert.deepEqual([after(100, 1).countAt(1999), after(100, 1).countAt(2000)], [0, 7])
})

test("without tenants, quick jobs are fetched ahead beside a slow one", () => {
  assert.equal(after(100, noTenant).countAt(1000, 0), 7)
})
