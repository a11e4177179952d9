import assert from "node:assert/strict"
import { test } from "node:test"
import type { TenantReport } from "../../core/protocol/messages/share-fetch.js"
import { SeededRandom } from "../../core/sim/random.js"
import { chooseJobs, type JobSource, reportedMax, reportTenants } from "./job-choice.js"
import { RunningTenants } from "./running-tenants.js"

interface Job {
  readonly owner: number
  readonly offset: number
  readonly priority: number
  readonly tenantId: number
}

/** The tenants take their turns in the order of their first jobs. */
function sourceOf(owner: number, all: readonly Job[], jobsMax = 1000): JobSource<number> {
  const own = all.filter((job) => job.owner === owner).sort((a, b) => a.priority - b.priority)
  const levels = [...Map.groupBy(own, (job) => job.priority)].map(([priority, jobs]) => ({
    priority,
    lanes: () =>
      [...Map.groupBy(jobs, (job) => job.tenantId)].map(([tenantId, lane]) => ({
        tenantId,
        offsets: () => lane.map(({ offset }) => offset).values(),
      })),
  }))
  return { owner, jobsMax, levels: levels.values() }
}

const jobsOf = (tenantId: number, length: number, owner = 0, priority = 0): Job[] =>
  Array.from({ length }, (_, offset) => ({ owner, offset, priority, tenantId }))

function runningOf(counts: Record<number, number>): RunningTenants {
  const running = new RunningTenants()
  for (const [tenantId, count] of Object.entries(counts)) running.change(Number(tenantId), count)
  return running
}

const ready = (tenantId: number, running: number, priority = 0): TenantReport => ({
  tenantId,
  running,
  isReady: true,
  priority,
})
const tenantsOf = (jobs: readonly { readonly tenantId: number }[]): string =>
  jobs.map(({ tenantId }) => tenantId).join("")

test("each place goes to a tenant with the fewest places, at the priority of the partition whose turn it is", () => {
  for (let seed = 1; seed <= 500; seed++) {
    const random = new SeededRandom(`${seed}`)
    const [partitions, tenants, priorities] = [random.between(1, 4), random.between(1, 8), random.between(1, 3)]
    let waiting = Array.from({ length: random.int(40) }, (_, offset) => ({
      ...{ owner: random.int(partitions), offset, tenantId: random.int(tenants), priority: random.int(priorities) },
    }))
    const places = Array.from({ length: tenants }, () => random.pick([0, 0, 1, 5]))
    const allowed = Array.from({ length: partitions }, () => random.pick([1, 3, 1000]))
    const [max, sources] = [random.between(1, 20), allowed.map((jobsMax, owner) => sourceOf(owner, waiting, jobsMax))]
    const chosen = chooseJobs(sources, max, runningOf({ ...places }), [])
    /** The jobs of the partitions that have begun with the current priority. */
    let open: Job[] = []
    const bestOf = (owner: number) =>
      Math.min(...waiting.filter((job) => job.owner === owner).map((job) => job.priority))
    for (const job of chosen) {
      if (open.length === 0) {
        const priority = bestOf(Math.min(...waiting.map(({ owner }) => owner)))
        open = waiting.filter((each) => each.priority === priority && bestOf(each.owner) === priority)
      }
      assert.deepEqual(
        job,
        open.find(({ owner, tenantId }) => owner === job.owner && tenantId === job.tenantId),
        `seed ${seed}`,
      )
      assert.equal(places[job.tenantId], Math.min(...open.map(({ tenantId }) => places[tenantId]!)), `seed ${seed}`)
      places[job.tenantId]!++
      allowed[job.owner]!--
      waiting = waiting.filter(({ owner, offset }) => offset !== job.offset && allowed[owner]! > 0)
      open = open.filter((each) => waiting.includes(each))
    }
    assert.ok(chosen.length === max || (chosen.length < max && waiting.length === 0), `seed ${seed}`)
  }
})

test("tenants with equal places take turns", () => {
  const jobs = [3, 1, 2].flatMap((tenantId) => jobsOf(tenantId, 9))
  assert.equal(tenantsOf(chooseJobs([sourceOf(0, jobs)], 7, runningOf({}), [])), "3123123")
})

test("a choice looks only at the tenants that have running jobs, and at those that it chooses", () => {
  let seen = 0
  function* lanes() {
    for (let tenantId = 0; tenantId < 100_000; tenantId++, seen++)
      yield { tenantId, offsets: () => [tenantId].values() }
  }
  const sources = [0, 1, 2].map((owner) => ({ owner, jobsMax: 1000, levels: [{ priority: 0, lanes }].values() }))
  assert.equal(tenantsOf(chooseJobs(sources, 3, runningOf({ 0: 1, 1: 1, 3: 1 }), [])), "245")
  assert.equal(seen, 5)
})

test("the jobs that run at other brokers count", () => {
  const jobs = [...jobsOf(1, 9), ...jobsOf(2, 9)]
  const others = [1, 2].map((running) => ({ ...ready(1, running), isReady: false }))
  assert.equal(tenantsOf(chooseJobs([sourceOf(0, jobs)], 5, runningOf({}), others)), "22212")
})

test("a place stays free if a tenant of the same priority at another broker has fewer", () => {
  const count = (places: number, running: number, other: TenantReport) =>
    chooseJobs([sourceOf(0, jobsOf(1, 20))], places, runningOf({ 1: running }), [other]).length
  assert.deepEqual(
    [
      count(8, 0, ready(2, 0)),
      count(1, 4, ready(2, 3)),
      count(1, 4, ready(2, 4)),
      count(8, 4, ready(2, 0, -1)),
      count(8, 4, ready(1, 0)),
    ],
    [4, 0, 1, 8, 8],
  )
})

test("a partition that resumes in a moment keeps the places of its tenants", () => {
  const jobs = [...jobsOf(1, 20), ...jobsOf(2, 20, 1)]
  assert.equal(tenantsOf(chooseJobs([sourceOf(0, jobs), sourceOf(1, jobs, 0)], 8, runningOf({}), [])), "1111")
})

test("a report has a limited number of the next tenants and of the busiest ones", () => {
  const ids = Array.from({ length: 200 }, (_, tenantId) => tenantId)
  const jobs = ids.flatMap((tenantId) => jobsOf(tenantId, 1, 0, 7))
  const report = reportTenants([sourceOf(0, jobs)], runningOf({ ...ids }), [])
  assert.deepEqual(report, [
    ...ids.slice(0, reportedMax.ready).map((id) => ready(id, id, 7)),
    ...ids
      .toReversed()
      .slice(0, reportedMax.busy)
      .map((id) => ({ ...ready(id, id), isReady: false })),
  ])
})
