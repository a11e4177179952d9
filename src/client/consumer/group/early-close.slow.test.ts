import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../core.js"
import { inGroupWorld } from "./fixtures/group-world.js"

const starts = {
  consumer: (client: ClientCore) => {
    const consumer = client.consumer({ group: "g", topics: ["t"], groupProtocol: "consumer", from: "latest" })
    consumer.poll().catch(() => {})
    return consumer
  },
  queue: (client: ClientCore) => {
    const queue = client.queue({ group: "g", topics: ["t"] })
    queue.run(() => {}).catch(() => {})
    return queue
  },
}

for (const [name, start] of Object.entries(starts))
  test(`a ${name} that is closed while it joins leaves no member in its group`, () =>
    inGroupWorld({}, async (t) => {
      const client = new ClientCore(t.world.clients.env, { bootstrap: t.bootstrap })
      const members = async () => {
        const [group] = await client.admin().describeGroups(["g"])
        return group!.error === undefined ? group!.members : assert.fail(group!.error)
      }
      const first = start(client)
      await t.passTime(2000)
      assert.equal((await members()).length, 1)
      await first.close()
      for (let afterMs = 0; afterMs < 8; afterMs += 0.03) {
        const member = start(client)
        await t.passTime(afterMs)
        await member.close()
        await t.passTime(10)
        assert.deepEqual(await members(), [], `after ${afterMs} ms`)
      }
      await client.close()
    }))
