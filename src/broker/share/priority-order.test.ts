import assert from "node:assert/strict"
import { test } from "node:test"
import { tenantIdOf } from "../../core/protocol/job-headers.js"
import { SeededRandom } from "../../core/sim/random.js"
import { jobRecord, noHost, queueWindow } from "./fixtures/ordered-window.js"
import { JobOrder } from "./job-order.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { PriorityOrder } from "./priority-order.js"
import { RunningTenants } from "./running-tenants.js"
import { newLock } from "./runs.js"
import { endedMs } from "./stored-runs.js"

const tenants = ["", "a", "b", "c"]
const deliveryLimit = 3

interface Job {
  readonly offset: number
  readonly priority: number
  readonly tenant: string
  state: "delayed" | "ready" | "running" | "dead"
  dueMs: number
  attempts: number
}

const laneOf = ({ priority, tenant }: Job): string => `${priority} ${tenant}`

class Model {
  jobs: Job[] = []
  #ready: Job[] = []
  /** The lanes with ready jobs, in the order of their turns. */
  #turns: string[] = []

  becomesReady(job: Job, isFirst = false): void {
    job.state = "ready"
    this.#ready = isFirst ? [job, ...this.#ready] : [...this.#ready, job]
    if (!this.#turns.includes(laneOf(job))) this.#turns.push(laneOf(job))
  }

  starts(job: Job): void {
    job.state = "running"
    this.#turns = [...this.#turns.filter((lane) => lane !== laneOf(job)), laneOf(job)]
    this.#follow()
  }

  remove(isGone: (job: Job) => boolean): void {
    this.jobs = this.jobs.filter((job) => !isGone(job))
    this.#follow()
  }

  #follow(): void {
    this.#ready = this.#ready.filter((job) => job.state === "ready" && this.jobs.includes(job))
    this.#turns = this.#turns.filter((lane) => this.#ready.some((job) => laneOf(job) === lane))
  }

  /** The offsets of each lane, the best priority first. */
  get lanes(): number[][] {
    return this.#turns
      .map((lane) => this.#ready.filter((job) => laneOf(job) === lane))
      .sort((a, b) => a[0]!.priority - b[0]!.priority)
      .map((jobs) => jobs.map(({ offset }) => offset))
  }
}

/** Makes random changes to a window with priorities and to the model, and compares them after each. */
function play(seed: number) {
  const random = new SeededRandom(`${seed}`)
  const [model, window, running] = [new Model(), queueWindow(deliveryLimit), new RunningTenants()]
  const budget = { used: 0, add: (bytes: number) => void (budget.used += bytes) }
  const jobs = new JobOrder(budget, running)
  window.order = new PriorityOrder({ window } as LoadedPartition, noHost, jobs)
  let [wallMs, delays] = [1e6, 0]
  // No two jobs are due at the same time.
  const later = () => wallMs + 1000 * random.between(1, 5) + ++delays
  const some = (...states: Job["state"][]) => {
    const found = model.jobs.filter(({ state }) => states.includes(state))
    return found.length === 0 ? undefined : random.pick(found)
  }
  const add = (): void => {
    const [offset, priority, tenant] = [window.runs.end, random.between(-1, 1), random.pick(tenants)]
    const dueMs = random.chance(0.2) ? later() : 0
    const job: Job = { offset, priority, tenant, state: "delayed", dueMs, attempts: 0 }
    model.jobs.push(job)
    if (dueMs === 0) model.becomesReady(job)
    jobs.note(offset, jobRecord(priority, tenant))
    window.enqueue(offset, dueMs || endedMs.released)
  }
  const start = (job = some("ready")): void => {
    if (job === undefined) return
    model.starts(job)
    window.recall(job.offset)
    window.acquire(job.offset, job.offset, newLock("m", 0, 0))
  }
  const release = (job = some("running")): void => {
    if (job === undefined) return
    const ending = random.pick(["released", "interrupted", "uncounted"] as const)
    const dueMs = random.chance(0.3) ? later() : undefined
    if (ending !== "uncounted" && ++job.attempts === deliveryLimit) job.state = "dead"
    else if (dueMs === undefined) model.becomesReady(job, ending !== "released")
    else Object.assign(job, { state: "delayed", dueMs })
    window.runs.change(job.offset, job.offset, (run) => window.release(run, ending, dueMs))
  }
  const finish = (job = some("running", "dead", "ready", "delayed")): void => {
    if (job === undefined) return
    model.remove((each) => each === job)
    if (job.state === "running") window.runs.change(job.offset, job.offset, (run) => window.finish(run, "accepted"))
    else if (job.state === "dead") window.lettersStored(job.offset, job.offset, "dead")
    else window.drop(job.offset)
  }
  const passTime = (): void => {
    wallMs += 1000
    const delayed = model.jobs.filter(({ state }) => state === "delayed").sort((a, b) => a.dueMs - b.dueMs)
    for (const job of delayed) if (job.dueMs <= wallMs) model.becomesReady(job)
    const nextMs = delayed.find(({ dueMs }) => dueMs > wallMs)?.dueMs ?? Number.POSITIVE_INFINITY
    assert.equal(window.returnDue(wallMs, window.runs.end), nextMs - wallMs)
  }
  const deleteStart = (): void => {
    const below = Math.min(window.runs.end, window.runs.start + random.between(1, 3))
    model.remove(({ offset }) => offset < below)
    window.forgetBelow(below)
  }
  for (let step = 0; step < 300; step++) {
    const change = random.pick([add, add, add, start, start, start, release, release, finish, passTime])
    ;(random.chance(0.02) ? deleteStart : change)()
    window.settle()
    const lanes = [...jobs.levels()].flatMap((level) =>
      [...level.lanes()].map((lane) => Iterator.from(lane.offsets()).toArray()),
    )
    assert.deepEqual(lanes, model.lanes, `seed ${seed}, step ${step}`)
    assert.equal(jobs.readyUpTo(1000), model.lanes.flat().length)
    for (const tenant of tenants) {
      const count = model.jobs.filter((job) => job.tenant === tenant && job.state === "running").length
      assert.equal(running.of(tenantIdOf(jobRecord(0, tenant))), count, `seed ${seed}, step ${step}`)
    }
  }
  assert.ok(budget.used > 0)
  return { model, jobs, budget, running, finish }
}

test("the ready jobs and the running ones are those of a plain model, and finished jobs return their budget", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { model, budget, running, finish } = play(seed)
    while (model.jobs.length > 0) finish()
    assert.deepEqual([budget.used, running.busiest(10)], [0, []])
  }
})

test("the jobs of an order that stops do not count as running", () => {
  for (let seed = 21; seed <= 25; seed++) {
    const { jobs, running } = play(seed)
    jobs.stop()
    assert.deepEqual(running.busiest(10), [])
  }
})

test("a job that has started before the queue had priorities counts as running", () => {
  const [window, running] = [queueWindow(deliveryLimit), new RunningTenants()]
  window.admit(0, 2)
  window.acquire(0, 1, newLock("m", 0, 0))
  const jobs = new JobOrder({ add() {} }, running)
  window.order = new PriorityOrder({ window } as LoadedPartition, noHost, jobs)
  for (const offset of [0, 1, 2]) {
    jobs.note(offset, jobRecord(0, "a"))
    window.reorder(offset)
  }
  assert.deepEqual([running.of(tenantIdOf(jobRecord(0, "a"))), jobs.readyUpTo(3)], [2, 1])
})
