import assert from "node:assert/strict"
import { test } from "node:test"
import { committedOf, recreate, valuesOf } from "../fixtures/recreated-topic.js"
import { inWorld, until } from "./fixtures/stage.js"

const old = { name: "old", counts: [5] }
const endOfOld = { partition: 0, offset: "5" }

for (const way of ["autoCommit", "commitOffsets", "sendOffsets"] as const)
  for (const counts of [[2], [7, 7]])
    test(`with ${way}, a topic that is created again during a message, with ${counts} records, is read from its start`, () =>
      inWorld(
        async ({ t, kafka }) => {
          await recreate(t, old)
          const consumer = kafka.consumer({ groupId: "g", allowAutoTopicCreation: false })
          const producer = kafka.producer({ transactionalId: "x" })
          await producer.connect()
          await consumer.subscribe({ topic: "t", fromBeginning: true })
          const seen: string[] = []
          let committed: number[] | undefined
          const commit = async (): Promise<void> => {
            if (way === "commitOffsets") await consumer.commitOffsets([{ topic: "t", ...endOfOld }])
            if (way !== "sendOffsets") return
            const transaction = await producer.transaction()
            const topics = [{ topic: "t", partitions: [endOfOld] }]
            await transaction.sendOffsets({ consumerGroupId: "g", topics }).then(transaction.commit, transaction.abort)
          }
          await consumer.run({
            autoCommit: way === "autoCommit",
            async eachMessage({ message }) {
              if (seen.length === 5) committed = await committedOf(t)
              if (seen.push(String(message.value)) !== 5) return
              await recreate(t, { name: "new", counts })
              await commit()
            },
          })
          const expected = valuesOf({ name: "new", counts })
          await until(t, () => seen.length >= 5 + expected.length)
          await consumer.disconnect()
          await producer.disconnect()
          assert.deepEqual(seen.slice(5).sort(), expected)
          assert.ok(committed!.every((offset) => offset === 0))
        },
        { settings: { "transaction.state.log.num.partitions": "1" } },
      ))
