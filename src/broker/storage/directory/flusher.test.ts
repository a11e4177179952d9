import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../../../core/env/env.js"
import { simulate } from "../../../core/sim/world.js"
import { bulkBytesMin, concurrentBulkBytesMin, concurrentSyncsMax, Flusher, syncFileSystemFilesMin } from "./flusher.js"

/** A log whose syncs last until the test ends them. */
class SlowLog {
  synced = 0
  readonly directBytes = 0
  readonly #running: (() => void)[] = []
  constructor(readonly unsyncedBytes = 1) {}
  get running(): number {
    return this.#running.length
  }
  endSync(): void {
    this.#running.pop()!()
  }
  beginFlush() {
    const file = { sync: () => new Promise<void>((resolve) => this.#running.push(resolve)) }
    return { log: this, upTo: 0, files: [{ file, release() {} }], directory: undefined, segments: [] }
  }
  completeFlush() {
    this.synced++
  }
}

const soon = (env: Env) => new Promise<void>((resolve) => env.timers.after(1, resolve))

interface Scenario {
  readonly env: Env
  logs(count: number, bytes?: number): SlowLog[]
  write(...logs: SlowLog[]): Promise<void>
}

async function withFlusher(scenario: (t: Scenario) => Promise<void>, sync?: () => Promise<boolean>) {
  await simulate(1, async (world) => {
    const { env } = world.addNode("broker")
    const fileSystem = { isUsable: sync !== undefined, sync: sync ?? (() => Promise.resolve(false)) }
    const flusher = new Flusher(env, fileSystem as never, (error) => assert.fail(String(error)))
    const logs = (count: number, bytes?: number) => Array.from({ length: count }, () => new SlowLog(bytes))
    const write = async (...written: SlowLog[]) => {
      for (const log of written) flusher.wantsSync(log as never)
      await soon(env)
    }
    await scenario({ env, logs, write })
  })
}
const beginning = (logs: SlowLog[]) => logs.filter(({ running }) => running > 0).length

test("a slow sync of one log does not delay the others", () =>
  withFlusher(async ({ env, logs, write }) => {
    const [slow, quick] = logs(2) as [SlowLog, SlowLog]
    await write(slow, quick)
    for (let round = 1; round <= 3; round++) {
      quick.endSync()
      await write(quick)
      assert.deepEqual([slow.synced, quick.synced], [0, round])
    }
    slow.endSync()
    await soon(env)
    assert.equal(slow.synced, 1)
  }))

test("a log is synced again after its sync if it was written meanwhile, not at the same time", () =>
  withFlusher(async ({ env, logs, write }) => {
    const [log] = logs(1) as [SlowLog]
    await write(log)
    await write(log)
    assert.equal(log.running, 1)
    log.endSync()
    await soon(env)
    assert.deepEqual([log.running, log.synced], [1, 1])
  }))

test("only some logs are synced at the same time, and the next one follows at once", () =>
  withFlusher(async ({ env, logs, write }) => {
    const all = logs(concurrentSyncsMax.usual + 2)
    await write(...all)
    assert.equal(beginning(all), concurrentSyncsMax.usual)
    all[0]!.endSync()
    await soon(env)
    assert.equal(beginning(all), concurrentSyncsMax.usual)
  }))

test("logs with several changed files do not use more threads", () =>
  withFlusher(async ({ logs, write }) => {
    let running = 0
    const all = logs(concurrentSyncsMax.usual)
    const file = { sync: () => new Promise<void>(() => running++) }
    const files = Array.from({ length: 3 }, () => ({ file, release() {} }))
    for (const log of all) log.beginFlush = () => ({ log, upTo: 0, files, directory: undefined, segments: [] })
    await write(...all)
    assert.equal(running, concurrentSyncsMax.usual)
  }))

test("logs with many unsynced bytes wait for each other, and other logs do not wait for them", () =>
  withFlusher(async ({ logs, write }) => {
    const large = logs(3, concurrentBulkBytesMin)
    const small = logs(2)
    await write(...large, ...small)
    assert.deepEqual([beginning(large), beginning(small)], [1, 2])
  }))

test("two logs with a few megabytes each are synced at the same time, and a third waits", () =>
  withFlusher(async ({ logs, write }) => {
    const all = logs(3, 3_000_000)
    await write(...all)
    assert.equal(beginning(all), 2)
  }))

for (const bytes of [1, bulkBytesMin])
  test(`many logs with ${bytes} unsynced bytes share one sync of their file system`, async () => {
    let calls = 0
    const sync = () => Promise.resolve(++calls > 0)
    await withFlusher(async ({ logs, write }) => {
      const all = logs(syncFileSystemFilesMin, bytes)
      await write(...all)
      assert.deepEqual([calls, beginning(all), all.every(({ synced }) => synced === 1)], [1, 0, true])
    }, sync)
  })

test("without a common sync, the work for each log does not depend on the number of logs that wait", () =>
  withFlusher(async ({ env, logs, write }) => {
    let looks = 0
    const all = logs(500)
    for (const log of all) {
      Object.defineProperty(log, "unsyncedBytes", { get: () => ++looks && 1 })
      log.beginFlush = () => ({ log, upTo: 0, files: [], directory: undefined, segments: [] })
    }
    await write(...all)
    await soon(env)
    assert.ok(all.every(({ synced }) => synced === 1))
    assert.ok(looks < 10 * all.length, `${looks} looks`)
  }))
