import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../../core/env/env.js"
import { World } from "../../core/sim/world.js"
import { ScannedQueue } from "./fixtures/scanned-queue.js"
import { bytesPerJob, JobBudget } from "./job-budget.js"
import type { KeptRules } from "./kept-jobs.js"

interface Site {
  readonly world: World
  readonly env: Env
  readonly budget: JobBudget
}

async function withBudget(jobs: number, play: (site: Site) => Promise<void>, seed = 1): Promise<void> {
  const world = new World(`${seed}`, {})
  const { env } = world.addNode("broker")
  await world.run(() => play({ world, env, budget: new JobBudget(env, () => jobs * bytesPerJob) }))
}

interface Job {
  readonly offset: number
  readonly key: string
  dueMs: number
  attempts: number
  isRunning: boolean
  /** A later record has come while it ran. */
  givesWayTo?: "tombstone" | "job"
}

/** The table of unique jobs in the manual, with all keys in memory. */
class Model {
  jobs: Job[] = []
  readonly cancelled = new Set<number>()

  constructor(private readonly stays: KeptRules["stays"]) {}

  of(key: string): Job[] {
    return this.jobs.filter((job) => job.key === key)
  }

  send(offset: number, key: string, isTombstone: boolean, dueMs: number): void {
    const [first, second] = this.of(key)
    if (isTombstone || this.stays === "last")
      for (const job of this.of(key))
        if (!job.isRunning) this.#remove(job, isTombstone)
        else if (job.givesWayTo !== "tombstone") job.givesWayTo = isTombstone ? "tombstone" : "job"
    const isDropped = this.stays === "first" && (second !== undefined || first?.isRunning === false)
    if (!isTombstone && (!isDropped || this.of(key).length === 0))
      this.jobs.push({ offset, key, dueMs, attempts: 0, isRunning: false })
  }

  end(job: Job, retryMs: number | undefined): void {
    job.isRunning = false
    if (retryMs === undefined || job.givesWayTo)
      this.#remove(job, retryMs !== undefined && job.givesWayTo === "tombstone")
    else job.dueMs = retryMs
  }

  mayStart(wallMs: number): Job[] {
    return this.jobs.filter((job) => this.of(job.key)[0] === job && !job.isRunning && job.dueMs <= wallMs)
  }

  #remove(job: Job, isCancelled: boolean): void {
    this.jobs = this.jobs.filter((each) => each !== job)
    if (isCancelled) this.cancelled.add(job.offset)
  }
}

async function compare({ world, env, budget }: Site, rules: KeptRules): Promise<void> {
  const random = world.random.fork("test")
  const [queue, model] = [new ScannedQueue(env, budget, rules), new Model(rules.stays)]
  const wallMs = () => Math.floor(env.clock.wallMs())
  const keys = random.between(2, 30)
  let sent = 0
  const send = (): void => {
    const key = rules.stays && random.chance(0.9) ? `${random.int(keys)}` : undefined
    // Whether a job waits behind a retry that is due depends on the moment at which the leader reads it.
    if (model.of(key!).some((job) => job.attempts > 0 && !job.isRunning && job.dueMs < wallMs() + 200)) return
    const isTombstone = key !== undefined && random.chance(0.2)
    const dueMs = random.chance(0.3) ? wallMs() + random.between(1, 3000) : 0
    const offset = queue.send({ key, isTombstone, dueMs, priority: random.int(3), tenant: `${random.int(3)}` })
    model.send(offset, key ?? `none-${sent++}`, isTombstone, dueMs)
  }
  const start = (): void => {
    const [ready, allowed] = [queue.ready(), model.mayStart(wallMs())]
    for (const offset of ready)
      assert.ok(
        allowed.some((job) => job.offset === offset),
        `job ${offset} must not start`,
      )
    if (ready.length === 0) return
    const offset = random.pick(ready)
    const job = allowed.find((each) => each.offset === offset)!
    queue.start(offset)
    job.isRunning = true
    job.attempts++
  }
  const end = (mayFail = true): void => {
    const running = model.jobs.filter(({ isRunning }) => isRunning)
    if (running.length === 0) return
    const [job, retryMs] = [random.pick(running), mayFail && random.chance(0.5) ? wallMs() + 2000 : undefined]
    queue.end(job.offset, retryMs)
    model.end(job, retryMs)
  }
  const ask = async (): Promise<void> => {
    if (rules.stays === undefined) return
    const key = `${random.int(keys)}`
    while (!queue.scan.ask(key)) await world.sleep(20)
    assert.deepEqual(
      queue.scan.jobs!.unfinishedOf(key),
      model.of(key).map(({ offset }) => offset),
    )
  }
  const wait = () => world.sleep(random.magnitude(1, 1000))
  for (let step = 0; step < 200; step++) {
    const change = random.pick([send, send, send, send, start, start, end, ask, wait])
    await (random.chance(0.04) ? queue.restart() : change())
    await queue.changed()
  }
  for (let rounds = 0; queue.window.runs.start < queue.window.runs.end; rounds++) {
    assert.ok(rounds < 1000, "jobs are left")
    start()
    end(false)
    await Promise.all([queue.changed(), world.sleep(50)])
  }
  assert.deepEqual([model.jobs, budget.used, queue.window.unchecked.size], [[], 0, 0])
  assert.deepEqual(queue.cancelled, model.cancelled)
  queue.scan.stop()
}

const allRules: KeptRules[] = [
  { stays: "first", hasPriorities: false },
  { stays: "first", hasPriorities: true },
  { stays: "last", hasPriorities: false },
  { stays: "last", hasPriorities: true },
  { stays: undefined, hasPriorities: true },
]
for (const rules of allRules)
  test(`with any budget, the jobs of a plain model run, and the budget returns (${JSON.stringify(rules)})`, async () => {
    for (let seed = 1; seed <= 20; seed++)
      await withBudget([0, 2, 6, 1000][seed % 4]!, (site) => compare(site, rules), seed).catch((cause) => {
        throw new Error(`seed ${seed}`, { cause })
      })
  })

const unique: KeptRules = { stays: "last", hasPriorities: false }

async function filled(queue: ScannedQueue, count: number, job: object = {}): Promise<ScannedQueue> {
  for (let at = 0; at < count; at++) queue.send({ key: `key-${at}`, ...job })
  await queue.changed()
  return queue
}

test("the log is read once for each generation, and the memory stays within the budget", () =>
  withBudget(100, async ({ world, env, budget }) => {
    const queue = await filled(new ScannedQueue(env, budget, unique, "g", 50), 2000)
    const started: number[] = []
    for (; started.length < 2000; await Promise.all([queue.changed(), world.sleep(10)]))
      for (const offset of queue.ready().slice(0, 20)) {
        assert.ok(budget.used <= budget.max * 1.01)
        queue.start(offset)
        queue.end(offset)
        started.push(offset)
      }
    assert.deepEqual(started, [...started.keys()])
    assert.ok(queue.readRecords < 15 * 2000, `${queue.readRecords} records were read`)
  }))

test("delayed jobs beyond the budget hold up no ready job", () =>
  withBudget(100, async ({ env, budget }) => {
    const queue = await filled(new ScannedQueue(env, budget, unique, "g", 50), 1000, { dueMs: 2 ** 45 })
    const offset = queue.send({ key: "now" })
    await queue.changed()
    assert.deepEqual([queue.ready(), queue.readRecords], [[offset], 1001])
  }))

test("an urgent job and another tenant pass a backlog beyond the budget", () =>
  withBudget(50, async ({ world, env, budget }) => {
    const queue = new ScannedQueue(env, budget, { stays: "first", hasPriorities: true }, "g", 50)
    await filled(queue, 1000, { priority: 1, tenant: "large" })
    const [other, urgent] = [queue.send({ key: "a", priority: 1 }), queue.send({ key: "b", tenant: "large" })]
    await queue.changed()
    await world.sleep(2000)
    assert.deepEqual([queue.ready()[0], queue.ready().includes(other)], [urgent, true])
    queue.scan.stop()
  }))

test("a queue gets its share from one that came first, and only the slow queue is named", () =>
  withBudget(200, async ({ world, env, budget }) => {
    const bulk = await filled(new ScannedQueue(env, budget, unique, "bulk", 50), 2000, { dueMs: 2 ** 45 })
    const pay = await filled(new ScannedQueue(env, budget, unique, "pay", 50), 350)
    await world.sleep(100)
    assert.deepEqual([pay.ready().length, budget.conditions().length], [350, 1])
    assert.match(budget.conditions()[0]!.text, /^the queue bulk is slower/)
    assert.ok(budget.used <= budget.max)
    for (const { scan } of [bulk, pay]) scan.stop()
    assert.deepEqual([budget.used, budget.conditions()], [0, []])
  }))

test("long tenants count by their bytes", () =>
  withBudget(100, async ({ env, budget }) => {
    const queue = new ScannedQueue(env, budget, { stays: undefined, hasPriorities: true }, "g", 50)
    for (let at = 0; at < 100; at++) queue.send({ tenant: `${at}`.padEnd(255) })
    await queue.changed()
    assert.ok(queue.ready().length < 50)
    queue.scan.stop()
  }))
