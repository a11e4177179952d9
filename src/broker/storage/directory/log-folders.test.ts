import assert from "node:assert/strict"
import { test } from "node:test"
import { DiskError } from "../../../core/env/env.js"
import { inLogWorld, type LogWorld, records, smallConfig, startMs } from "../fixtures/log-world.js"

const idOf = (index: number) => Buffer.alloc(16, index + 1).toString("base64url")

const makeMany = (t: LogWorld, count: number) =>
  Promise.all(
    Array.from({ length: count }, (_, index) =>
      t.manager.create("many", index, { topicId: idOf(index), config: smallConfig }),
    ),
  )

for (const syncFileSystem of [true, false]) {
  const how = syncFileSystem ? "all at once" : "one by one"
  test(`new logs that were synced ${how} survive a power cut that loses all unsynced data`, () =>
    inLogWorld(
      async (t) => {
        await makeMany(t, 20)
        await t.crash("power", { keep: 0, keepNames: 0 })
        for (let index = 0; index < 20; index++) assert.equal(t.manager.get("many", index)?.topicId, idOf(index))
      },
      { disk: { syncFileSystem } },
    ))
}

for (const syncFileSystem of [true, false])
  test(`a log whose creation was interrupted keeps records that are flushed later, syncFileSystem ${syncFileSystem}`, async () => {
    let kept = 0
    for (let operation = 1; ; operation++) {
      let isOver = false
      await inLogWorld(
        async (t) => {
          const first = t.disk.operationCount
          const killed = new Promise<"killed">((resolve) => {
            t.disk.intercept = ({ number }) => {
              if (number !== first + operation) return undefined
              resolve("killed")
              return { crash: "kill", when: "before" }
            }
          })
          const made = t.manager.create("u", 0, { topicId: idOf(1), config: smallConfig }).then(() => "made" as const)
          isOver = (await Promise.race([made, killed])) === "made"
          t.disk.intercept = undefined
          if (isOver) t.node.crash("kill")
          t.node.restart()
          await t.open()
          const log = t.manager.get("u", 0)
          // The process creates the log again after the kill.
          if (log?.topicId !== idOf(1)) return
          assert.ok(log.append(records(1), { origin: "client", leaderEpoch: 0, nowMs: startMs }).ok)
          assert.ok(await log.flush())
          await t.crash("power", { keep: 0, keepNames: 0 })
          assert.equal(t.manager.get("u", 0)?.topicId, idOf(1), `killed at operation ${operation}`)
          assert.equal(t.manager.get("u", 0)?.logEndOffset, 1, `killed at operation ${operation}`)
          kept++
        },
        { disk: { syncFileSystem } },
      )
      if (isOver) break
    }
    assert.ok(kept > 2, `${kept} of them had started`)
  })

test("a start writes a topic id again whose sync has failed, also if an earlier start was killed while it did so", () =>
  inLogWorld(
    async (t) => {
      t.disk.intercept = ({ kind, path }) => {
        if (kind === "write" && path.endsWith("partition.metadata")) t.disk.options.syncErrorChance = 1
        return undefined
      }
      await assert.rejects(makeMany(t, 1), DiskError)
      t.disk.intercept = undefined
      t.disk.heal()
      await (await t.node.env.disk.open("/data/many-0/partition.metadata.tmp", { create: true })).close()
      await t.crash("kill")
      assert.equal(t.manager.directories[0]!.failureReason, undefined)
      assert.equal(t.manager.get("many", 0)?.topicId, idOf(0))
    },
    { disk: { syncFileSystem: false, writeBackChance: 0, keepsUnwritten: true } },
  ))

test("logs that are created together share their syncs", () =>
  inLogWorld(async (t) => {
    const kinds = new Map<string, number>()
    t.disk.intercept = ({ kind }) => {
      kinds.set(kind, (kinds.get(kind) ?? 0) + 1)
      return undefined
    }
    await makeMany(t, 100)
    const syncs = ["sync", "syncDirectory", "syncFileSystem"].reduce((sum, kind) => sum + (kinds.get(kind) ?? 0), 0)
    assert.ok(syncs <= 20, `${syncs} syncs`)
  }))

test("logs that are created together are distributed over the directories", () =>
  inLogWorld(
    async (t) => {
      await makeMany(t, 60)
      for (const { logs } of t.manager.directories) assert.ok(logs.size >= 30, `${logs.size} logs`)
    },
    { manager: { directories: ["/data", "/more"] } },
  ))

test("files that an earlier attempt left in the folder do not prevent the creation", () =>
  inLogWorld(async (t) => {
    let failing = true
    t.disk.intercept = ({ kind, path }) =>
      failing && kind === "write" && path.includes("/u-0/") ? { error: "ENOSPC" } : undefined
    await assert.rejects(t.manager.create("u", 0, { topicId: idOf(0), config: smallConfig }), DiskError)
    failing = false
    await t.manager.create("u", 0, { topicId: idOf(1), config: smallConfig })
    await t.crash("power", { keep: 0, keepNames: 0 })
    assert.equal(t.manager.get("u", 0)?.topicId, idOf(1))
  }))

test("a failed sync of new logs fails their directory, because the content of the disk is unknown", () =>
  inLogWorld(async (t) => {
    t.disk.intercept = ({ kind }) => (kind.startsWith("sync") ? { error: "EIO" } : undefined)
    await assert.rejects(t.manager.create("u", 0, { topicId: idOf(0), config: smallConfig }), DiskError)
    assert.match(t.manager.directories[0]!.failureReason ?? "", /EIO/)
  }))

test("a log without records has no files of its own, and closing it needs no sync", () =>
  inLogWorld(async (t) => {
    await makeMany(t, 3)
    const paths = t.disk.paths().filter((path) => path.includes("/many-"))
    assert.deepEqual(
      paths.filter((path) => !path.endsWith("partition.metadata")),
      [],
    )
    const synced: string[] = []
    t.disk.intercept = ({ kind, path }) => {
      if (kind === "sync" && path.includes("/many-")) synced.push(path)
      return undefined
    }
    await t.manager.close()
    assert.deepEqual(synced, [])
    await t.open()
    assert.equal(t.manager.get("many", 2)?.logEndOffset, 0)
  }))

test("a file system whose sync fails is not synced again: each file is synced by itself and reports what it has lost", () =>
  inLogWorld(
    async (t) => {
      await makeMany(t, 60)
      let failures = 0
      t.disk.intercept = ({ kind, path }) => {
        if (kind !== "syncFileSystem" || !path.endsWith("data")) return undefined
        failures++
        return { error: "EIO" }
      }
      const logs = [...t.manager.logs()]
      const flushAll = async () => {
        for (const log of logs)
          assert.ok(log.append(records(1), { origin: "client", leaderEpoch: 0, nowMs: startMs }).ok)
        return (await Promise.all(logs.map((log) => log.flush()))).every(Boolean)
      }
      // The error belongs to a file that these logs do not have.
      const { refuse } = t.disk
      t.disk.refuse = () => {}
      assert.ok(await flushAll())
      assert.ok(await flushAll())
      t.disk.refuse = refuse
      assert.equal(failures, 1)
      await t.crash("power", { keep: 0 })
      for (const log of t.manager.logs()) assert.equal(log.logEndOffset, 2, log.name)
    },
    { manager: { directories: ["/data", "/more"] } },
  ))

test("a start that cannot sync many logs at once syncs each by itself", () =>
  inLogWorld(async (t) => {
    await makeMany(t, 30)
    // The error would also hit the checkpoint of the clock if that is written in the same moment.
    t.disk.intercept = ({ kind, path }) => {
      if (kind === "write" && path.includes("clock")) return { error: "EMFILE" }
      return kind === "syncFileSystem" ? { error: "EIO" } : undefined
    }
    await t.crash("kill")
    assert.equal(t.manager.directories[0]!.failureReason, undefined)
    await t.crash("power", { keep: 0, keepNames: 0 })
    for (let index = 0; index < 30; index++) assert.equal(t.manager.get("many", index)?.topicId, idOf(index))
  }))
