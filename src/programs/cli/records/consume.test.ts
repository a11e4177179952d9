import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { inBrokerWorld } from "../../node/fixtures/broker-world.js"
import { printRecords, readAsMember } from "./consume.js"

test("with --end, a group commits only printed records, not those that arrived after the start of the command", async () => {
  await inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 2)
      for (const partition of [0, 1]) await t.produce("before", { partition })
      const { env } = t.clients
      const client = new ClientCore(env, { bootstrap: `${t.node.address}:9092` })
      const run = async (whenOpen: () => Promise<unknown> = async () => {}) => {
        const reading = await readAsMember({ client, admin: client.admin(), env }, { group: "g" }, "t")
        await whenOpen()
        const printed: string[] = []
        const signal = new AbortController().signal
        await printRecords(env, reading, { end: true }, signal, async (records) => {
          printed.push(...records.map(({ value }) => String(value)))
        })
        await reading.finish()
        return printed
      }
      assert.deepEqual(await run(() => t.produce("after")), ["before", "before"])
      assert.deepEqual(await run(), ["after"])
      await client.close()
    },
    { settings: { "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1" } },
  )
})
