import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth } from "../../../verify/harness/series.js"
import { inAppWorld, protocols, running, sessionTimeoutMs } from "./fixtures/app-world.js"
import { copy, wordCount } from "./fixtures/topologies.js"
import type { RestoreEvent } from "./options.js"

const topics = { lines: 3, counts: 2 }

for (const groupProtocol of everyNth(2, protocols)) {
  const options = { groupProtocol }

  for (const processingGuarantee of ["exactly_once", "at_least_once"] as const)
    test(`${groupProtocol}, ${processingGuarantee}: words are counted while instances join, leave and crash`, () =>
      inAppWorld({ topics, options: { groupProtocol, processingGuarantee, commitInterval: 300 } }, async (t) => {
        t.sendSteadily(90)
        const a = await t.start("a", wordCount())
        const b = await t.start("b", wordCount())
        await t.shared([a, b], 6)
        const c = await t.start("c", wordCount())
        await t.shared([a, b, c], 6)
        await a.app.close()
        await t.shared([b, c], 6)
        await t.stopSending()
        await t.counted()
        assert.deepEqual([a.warnings, b.warnings, c.warnings], [[], [], []])

        t.sendSteadily(90)
        await t.broker.passTime(1_000)
        b.node.crash("kill")
        await t.shared([c], 6)
        await t.stopSending()
        await t.counted(processingGuarantee === "at_least_once")
        assert.deepEqual([c.app.processingGuarantee, c.app.groupProtocol], [processingGuarantee, groupProtocol])
      }))

  test(`${groupProtocol}: tasks that stay keep running during a rebalance`, () =>
    inAppWorld({ topics: { lines: 4, copies: 4 }, options }, async (t) => {
      const times = new Map<number, number[]>()
      const a = await t.start(
        "a",
        copy((line) => line),
      )
      await t.shared([a], 4)
      const before = new Map(a.app.tasks.map(({ name, task }) => [name, task]))
      const consumer = t.client.consumer({ topics: ["copies"], from: "earliest", isolationLevel: "read_committed" })
      const reading = (async () => {
        for await (const { partition, timestamp } of consumer)
          times.set(partition, [...(times.get(partition) ?? []), t.broker.clients.env.clock.wallMs() - timestamp])
      })()
      t.sendSteadily(25)
      await t.shared(
        [
          a,
          await t.start(
            "b",
            copy((line) => line),
          ),
        ],
        4,
      )
      await t.broker.passTime(4_000)
      await consumer.close()
      await reading
      for (const { name, task, partition } of a.app.tasks) {
        assert.equal(task, before.get(name))
        const delayMs = Math.max(...times.get(partition)!)
        assert.ok(delayMs < 500, `a result of ${name} took ${delayMs} ms`)
      }
    }))

  test(`${groupProtocol}: a standby task takes over without reading its changelog again`, () =>
    inAppWorld({ topics, options: { groupProtocol, standbyReplicas: 1, cacheBytes: 0 } }, async (t) => {
      const restores: RestoreEvent[] = []
      const a = await t.start("a", wordCount(), { applicationServer: "a:1" })
      const b = await t.start("b", wordCount(), { applicationServer: "b:2", onRestore: (each) => restores.push(each) })
      await t.shared([a, b], 6)
      await t.sendLines(300)
      await t.counted()
      const standbys = () => b.app.tasks.filter(({ role }) => role === "standby")
      await t.until(
        "b has copies",
        () => standbys().length > 0 && standbys().every(({ state }) => state.progress.lag === 0),
      )
      const owned = () =>
        b.app.owners.map(({ endpoint, active }) => `${endpoint.host}:${endpoint.port} ${active.length}`)
      await t.until("b knows the owners", () => owned().sort().join() === "a:1 3,b:2 3")
      const taken = standbys().map(({ name }) => name)
      restores.length = 0
      a.node.crash("kill")
      await t.shared([b], 6)
      const done = restores.filter(({ isDone }) => isDone)
      assert.deepEqual(done.map(({ task }) => task).sort(), taken.sort())
      for (const { restored } of done) assert.ok(restored < 5, `${restored} offsets were read`)
      await t.sendLines(30)
      await t.counted()
    }))

  test(`${groupProtocol}: a restart with the same state folder waits for no timeout`, () =>
    inAppWorld({ topics, options: { groupProtocol, stateDir: "/state", commitInterval: 1_000 } }, async (t) => {
      t.sendSteadily(50)
      const first = await t.start("a", wordCount())
      await t.broker.passTime(2_500)
      first.node.crash("kill")
      const killedMs = t.nowMs
      await t.shared([await t.start("a", wordCount())], 6)
      assert.ok(t.nowMs - killedMs < 1_000, `it took ${t.nowMs - killedMs} ms`)
      await t.stopSending()
      await t.counted()
    }))

  test(`${groupProtocol}: an instance that the group has removed drops its work and joins again`, () =>
    inAppWorld({ topics, options: { groupProtocol, commitInterval: 500 } }, async (t) => {
      t.sendSteadily(150)
      const [a, b] = [await t.start("a", wordCount()), await t.start("b", wordCount())]
      await t.shared([a, b], 6)
      a.node.pause(2 * sessionTimeoutMs)
      await t.shared([b], 6)
      await t.until("a has noticed it", () => a.states.includes("rebalancing"))
      await t.shared([a, b], 6)
      await t.stopSending()
      await t.counted()
    }))

  test(`${groupProtocol}: new partitions of a source without state are read`, () =>
    inAppWorld({ topics: { lines: 1, copies: 1 }, options }, async (t) => {
      const a = await t.start(
        "a",
        copy((line) => line),
      )
      await t.admin.createPartitions([{ name: "lines", count: 2 }])
      await t.send({ topic: "lines", partition: 1, value: "new" })
      await t.until("the record is copied", async () => (await t.values("copies")).join() === "new")
      assert.deepEqual(running(a).sort(), ["0_0", "0_1"])
    }))
}
