import assert from "node:assert/strict"
import { test } from "node:test"
import { simulate } from "../../programs/testing/index.js"
import { locate } from "../admin/positions.js"

test("a time passes markers, and for a reader of committed records also aborted ones", async () => {
  await simulate({ seeds: 1, topics: { t: 1 } }, async (world) => {
    const [client, startMs] = [world.client(), Date.now() - 60_000]
    const aborted = await client.producer({ transactionalId: "a" }).begin()
    await aborted.send({ topic: "t", value: "aborted" })
    await aborted.abort()
    const producer = client.producer({ transactionalId: "a" })
    for (const index of [0, 1, 2])
      await producer.transaction((own) => own.send({ topic: "t", value: `${index}`, timestamp: startMs + index }))
    const read = async (isolationLevel: "read_committed" | "read_uncommitted") => {
      const from = { timestamp: startMs + 2 }
      await using consumer = client.consumer({ topics: ["t"], from, until: "latest", isolationLevel })
      return (await Array.fromAsync(consumer)).map(({ value }) => `${value}`)
    }
    assert.deepEqual(await read("read_committed"), ["2"])
    assert.deepEqual(await read("read_uncommitted"), ["aborted", "0", "1", "2"])
    const [place] = await locate(client.admin(), [{ topic: "t", partition: 0 }], {
      kind: "time",
      timestamp: startMs + 2,
    })
    assert.equal(place!.offset, 6n)
  })
})
