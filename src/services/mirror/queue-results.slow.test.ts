import assert from "node:assert/strict"
import { test } from "node:test"
import { bothKinds } from "./fixtures/both-kinds.js"
import { withTwoClusters } from "./translated/fixtures/two-clusters.js"

const config = { group: "g", topics: ["t"], unique: "first", results: true } as const

for (const { kind, start } of bothKinds)
  test(`after a move with ${kind}, a queue has its earlier results and stores new ones`, () =>
    withTwoClusters(
      async (a, b, world) => {
        const finish = async ({ client, producer }: typeof a, key: string): Promise<void> => {
          await using queue = client.queue(config)
          await producer.send({ topic: "t", key, value: "" })
          await (await queue.receive())[0]!.accept({ result: key })
        }
        await a.create("t")
        await finish(a, "early")
        const { mirrors } = await start(a, b)
        await world.sleep(5000)
        await mirrors.promote("m")
        await finish(b, "late")
        const results = ["early", "late"].map((key) => b.client.job({ group: "g", topic: "t", key }).result())
        assert.deepEqual(await Promise.all(results), ["early", "late"])
      },
      { settings: { "share.coordinator.state.topic.num.partitions": "1" } },
    ))
