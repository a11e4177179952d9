import assert from "node:assert/strict"
import { test } from "node:test"
import { inThreeNodes } from "../../../client/admin/fixtures/admin-world.js"
import { consoleOn, loadAllCode } from "../fixtures/console-world.js"

await loadAllCode()

const drain = { kind: "drain", broker: 3 } as const
const onBroker3 = (name: string, count: number) => ({ name, assignments: Array.from({ length: count }, () => [3]) })

test("a drain runs to its end, and the pages show the cordon", () =>
  inThreeNodes(async (t, admin) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    await admin.createTopics([onBroker3("t", 67)])
    assert.equal((await c.act("moves.start", drain)).moves, 67)
    await t.passTime(15_000)
    const { rows, cordoned } = (await c.call("moves.list", {}))!
    assert.deepEqual([rows, cordoned], [[], [{ broker: 3, replicas: 0 }]])
    assert.equal((await c.call("cluster.disks", { broker: 3 }))![0]!.directories![0]!.isCordoned, true)
  }))

test("a plan is not started if replicas have moved since, or if it no longer reaches its goal", () =>
  inThreeNodes(async (t, admin) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    await admin.createTopics([onBroker3("t", 2)])
    for (const [change, planned] of [
      [() => admin.alterPartitionReassignments([{ topic: "t", partition: 0, replicas: [1] }]), 1],
      [() => admin.createTopics([onBroker3("late", 2)]), 3],
    ] as const) {
      const { outdated } = await c.confirm("moves.start", drain, () => change().then(() => t.passTime(5000)))
      assert.equal(outdated?.state.moves.length, planned)
    }
    assert.deepEqual((await c.call("moves.list", {}))!.cordoned, [])
  }))

test("a move has its bytes, and cancelling a drain ends its cordon, but no move that has begun since", () =>
  inThreeNodes(async (t, admin, client) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    await admin.createTopics([onBroker3("t", 1), { name: "u", assignments: [[1]] }])
    const producer = client.producer()
    for (const topic of ["t", "u"])
      for (let left = 6; left > 0; left--) await producer.send({ topic, value: Buffer.alloc(600_000) })
    const changes = [{ name: "ottla.balancer.throttle.bytes.per.second", value: "1000" }]
    await admin.incrementalAlterConfigs([{ type: "broker", name: "", changes }])
    await t.passTime(2000)
    await c.act("moves.start", drain)
    await t.passTime(2000)
    const { copiedBytes, totalBytes } = (await c.call("moves.list", {}))!.rows[0]!
    assert.ok(copiedBytes < totalBytes && totalBytes > 3_600_000, `${copiedBytes} of ${totalBytes}`)
    const another = () => admin.alterPartitionReassignments([{ topic: "u", partition: 0, replicas: [2] }])
    assert.equal((await c.confirm("moves.cancel", { endsDrains: true }, another)).outdated?.state.moves.length, 2)
    const result = await c.act("moves.cancel", { endsDrains: true })
    assert.deepEqual(result, { moves: 2, notes: ["broker 3 gets new replicas again"] })
    await t.passTime(2000)
    assert.deepEqual((await c.call("moves.list", {}))!.cordoned, [])
  }))

test("the preview of a topic's move says if the balancer will undo it", () =>
  inThreeNodes(async (t, admin) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    await admin.createTopics([onBroker3("t", 2)])
    const { shown, outdated } = await c.confirm("moves.start", { kind: "topic", topic: "t", to: [1] }, () =>
      c.act("settings.change", { type: "broker", name: "", setting: "ottla.balancer.enable", value: "true" }),
    )
    assert.deepEqual([shown.state.isUndone, outdated?.state.isUndone], [false, true])
  }))
