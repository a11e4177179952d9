import assert from "node:assert/strict"
import { test } from "node:test"
import { inThreeNodes } from "../../../client/admin/fixtures/admin-world.js"
import { ClientCore } from "../../../client/core.js"
import { consoleOn, inConsoleWorld, loadAllCode } from "../fixtures/console-world.js"

await loadAllCode()

test("moves do not start if their target has no room", () =>
  inThreeNodes(async (t, admin) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    await admin.createTopics([{ name: "t", assignments: [[1]] }])
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    await client.producer().send({ topic: "t", value: Buffer.alloc(500_000) })
    await client.close()
    const { disk } = t.of(2).machine
    const goal = { kind: "topic", topic: "t", to: [2] } as const
    const { state } = await c.preview("moves.start", goal)
    disk.options.capacityBytes = disk.usedBytes + 400_000
    assert.equal((await c.send("moves.start", { input: goal, state })).status, 409)
  }))

test("a drain cordons its broker, so that it gets no new replicas", () =>
  inThreeNodes(async (t, admin) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    assert.match((await c.act("moves.start", { kind: "drain", broker: 3 })).notes[0]!, /broker 3 is cordoned/)
    await admin.createTopics([{ name: "t", partitions: 6, replicationFactor: 2 }])
    assert.deepEqual((await c.preview("moves.start", { kind: "drain", broker: 3 })).state.moves, [])
  }))

test("a read-only console changes no replicas, mirrors or dead letters", () =>
  inConsoleWorld(
    async (c) => {
      for (const name of ["moves.start", "moves.cancel", "mirrors.change", "letters.redrive", "letters.drop"])
        assert.match((await c.send(name)).text, /read-only/)
    },
    { console: { isReadOnly: true } },
  ))

test("the reason for an impossible plan names no flag of a command", () =>
  inThreeNodes(async (t, admin) => {
    const c = consoleOn(t.clients.env, t.addressOf(1))
    await admin.createTopics([{ name: "t", partitions: 1, replicationFactor: 3 }])
    for (const goal of [
      ...[[1], [1, 2], [1, 2, 9]].map((to) => ({ kind: "topic", topic: "t", to })),
      { kind: "topic", topic: "missing", to: [1] },
      ...[1, 9].map((broker) => ({ kind: "drain", broker })),
    ]) {
      const { status, text } = await c.send("moves.start.preview", goal)
      assert.equal(status, 409, text)
      assert.doesNotMatch(text, /--\w/)
    }
  }))
