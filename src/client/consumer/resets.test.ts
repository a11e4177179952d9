import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"

// The partition has the offsets 4 to 9.
for (const [from, offset, newOffset] of [
  [undefined, 2, 4],
  ["earliest", 2, 4],
  ["latest", 2, 10],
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

for (const options of [{}, { group: "g" }, { group: "g", groupProtocol: "consumer" }] as const)
  test(`a reader with ${JSON.stringify(options)} warns once if it keeps its offset in a topic that was created again`, () =>
    inBrokerWorld(async (t) => {
      const [bootstrap, lines] = [`${t.node.address}:9092`, [] as string[]]
      const fill = async (records: number) => {
        await using other = new ClientCore(t.clients.env, { bootstrap })
        await other.admin().deleteTopics(["t"])
        await other.producer().sendAll(Array.from({ length: records }, () => ({ topic: "t", value: "v" })))
      }
      const logger = { warn: (line: string) => void lines.push(line) }
      await using client = new ClientCore(t.clients.env, { bootstrap, logger })
      await fill(2)
      const consumer = client.consumer({ topics: ["t"], from: "earliest", ...(options as { group: string }) })
      assert.equal((await consumer.poll({ timeout: "10s" })).length, 2)
      consumer.pause("t")
      await consumer.poll({ timeout: "2s" })
      await fill(3)
      consumer.resume("t")
      assert.equal((await consumer.poll({ timeout: "30s" }))[0]!.offset, 2n)
      await consumer.poll({ timeout: "10s" })
      assert.equal(lines.filter((line) => /topic t was created again/.test(line)).length, 1)
    }))
