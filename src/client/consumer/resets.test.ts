import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"

// The partition has the offsets 4 to 9.
for (const [from, offset, newOffset] of [
  [undefined, 2, 4],
  ["earliest", 2, 4],
  ["latest", 2, 4],
  [undefined, 20, 10],
  ["earliest", 20, 4],
] as const)
  test(`with from: ${from}, a reader at the missing offset ${offset} continues at ${newOffset} and logs both`, () =>
    inBrokerWorld(async (t) => {
      await t.createTopic()
      const logged: unknown[] = []
      const logger = { warn: (_: string, fields: unknown) => void logged.push(fields) }
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, logger })
      const place = { topic: "t", partition: 0 }
      await client.producer().sendAll(Array.from({ length: 10 }, () => ({ ...place, value: "v" })))
      await client.admin().deleteRecords([{ ...place, before: 4n }])
      const consumer = client.consumer({ partitions: [place], ...(from && { from }) })
      consumer.seek("t", 0, BigInt(offset))
      assert.equal((await consumer.poll({ timeout: "1s" })).length, 10 - newOffset)
      consumer.seek("t", 0, "earliest")
      assert.equal((await consumer.poll()).length, 6)
      assert.deepEqual(logged, [{ ...place, offset, newOffset }])
    }))
