import assert from "node:assert/strict"
import { test } from "node:test"
import { inWorld, produce, until } from "./fixtures/stage.js"

test("autoCommitThreshold counts the messages before a resolved offset, not the calls of resolveOffset", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, [..."0123456789"])
    const consumer = kafka.consumer({ groupId: "g" })
    const committed: string[] = []
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({
      autoCommitThreshold: 4,
      async eachBatch({ resolveOffset, commitOffsetsIfNecessary }) {
        for (const offset of ["3", "5", "5", "5", "5", "7"]) {
          resolveOffset(offset)
          await commitOffsetsIfNecessary()
          const [found] = await kafka.admin().fetchOffsets({ groupId: "g", topics: ["t"] })
          committed.push(found!.partitions[0]!.offset)
        }
      },
    })
    await until(t, () => committed.length === 6)
    assert.deepEqual(committed, ["4", "4", "4", "4", "4", "8"])
  }))
