import assert from "node:assert/strict"
import { test } from "node:test"
import { DeadlineQueue } from "../../../core/env/deadline-queue.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { World } from "../../../core/sim/world.js"
import type { RequestConnection } from "../services.js"
import { FetchingConnection, keptMsMax } from "./fetching-connection.js"

test("a connection keeps its partitions only while it goes on fetching", async () => {
  const world = new World("kept list")
  const { env } = world.addNode("node", {})
  await world.run(async () => {
    const connection = { state: {}, onClosed() {} } as unknown as RequestConnection
    const fetching = FetchingConnection.of({ env, deadlines: new DeadlineQueue(env.clock, env.timers) }, connection)
    const request = fetch.request.create({ topics: [] })
    const listAfter = async (ms: number) => {
      await world.sleep(ms)
      const list = fetching.listFor(request, 12, "read_uncommitted")
      fetching.keep(list, request, 12)
      return list
    }
    const first = await listAfter(0)
    for (let count = 0; count < 4; count++) assert.equal(await listAfter(keptMsMax / 2), first)
    assert.notEqual(await listAfter(2 * keptMsMax), first)
  })
})
