import assert from "node:assert/strict"
import { test } from "node:test"
import { World } from "../../core/sim/world.js"
import { ScannedQueue } from "./fixtures/scanned-queue.js"
import { bytesPerJob, JobBudget } from "./job-budget.js"

interface Job {
  readonly key: string
  readonly isValid: boolean
  readonly dueMs: number
  isCancelled: boolean
}

async function play(world: World, budgetJobs: number, hasPriorities: boolean): Promise<void> {
  const [{ env }, random] = [world.addNode("broker"), world.random.fork("test")]
  const budget = new JobBudget(env, () => budgetJobs * bytesPerJob)
  const queue = new ScannedQueue(env, budget, { stays: "first", hasPriorities })
  const wallMs = () => Math.floor(env.clock.wallMs())
  const [jobs, running, done] = [new Map<number, Job>(), new Set<number>(), new Set<number>()]
  /** The keys with a valid job that no later start and no tombstone has followed. */
  const owed = new Set<string>()
  const send = (): void => {
    const [key, isTombstone] = [`${random.int(6)}`, random.chance(0.1)]
    const job = {
      key,
      isValid: random.chance(0.5),
      dueMs: random.chance(0.2) ? wallMs() + 1500 : 0,
      isCancelled: false,
    }
    const offset = queue.send({ key, isTombstone, dueMs: job.dueMs })
    if (isTombstone) {
      for (const each of jobs.values()) each.isCancelled ||= each.key === key
      owed.delete(key)
      return
    }
    jobs.set(offset, job)
    if (job.isValid) owed.add(key)
  }
  const start = (): void => {
    for (const offset of queue.ready().filter(() => random.chance(0.7))) {
      const { key, isValid, dueMs, isCancelled } = jobs.get(offset)!
      const isBeside = [...running].some((other) => jobs.get(other)!.key === key)
      assert.ok(!isBeside && !isCancelled && !done.has(offset) && dueMs <= wallMs(), `job ${offset} must not start`)
      queue.start(offset)
      running.add(offset)
      if (isValid) owed.delete(key)
    }
  }
  const end = async (givesUp = false): Promise<void> => {
    if (running.size === 0) return
    const offset = random.pick([...running])
    running.delete(offset)
    const isLast = givesUp && queue.window.wasDeclined(offset)
    if (!jobs.get(offset)!.isValid && !isLast) return queue.decline(offset, wallMs() + random.between(200, 4000))
    queue.end(offset)
    done.add(offset)
  }
  const rounds = async (givesUp: boolean, goesOn: () => boolean): Promise<void> => {
    for (let count = 0; goesOn(); count++) {
      assert.ok(count < 2000, "jobs are left")
      start()
      while (running.size > 0) await end(givesUp)
      await Promise.all([queue.changed(), world.sleep(50)])
    }
  }
  for (let step = 0; step < 150; step++) {
    const change = random.pick([send, send, send, start, end, end, () => world.sleep(random.magnitude(1, 1000))])
    await (random.chance(0.05) ? queue.restart() : change())
    await queue.changed()
  }
  await rounds(false, () => owed.size > 0)
  await rounds(true, () => queue.window.runs.start < queue.window.runs.end)
  assert.equal(budget.used, 0)
  queue.scan.stop()
}

test("beside declined jobs each key runs a valid job, and none runs twice, early, cancelled or beside another", async () => {
  for (let seed = 1; seed <= 60; seed++) {
    const world = new World(`${seed}`, {})
    await world
      .run(() => play(world, [0, 3, 1000][seed % 3]!, seed % 2 === 0))
      .catch((cause) => {
        throw new Error(`seed ${seed}`, { cause })
      })
  }
})
