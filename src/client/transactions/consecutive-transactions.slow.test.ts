/** Tests that a producer can start its next transaction at once, while the markers of the last one are written. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { simulate } from "../../programs/testing/index.js"

test("transactions that follow each other at once all succeed, for several producers on the same brokers", async () => {
  await simulate({ seed: 1, seeds: 1, brokers: 3, topics: { t: 8 } }, async ({ client }) => {
    const own = client()
    const errors: string[] = []
    const run = async (transactionalId: string, partition: number) => {
      const producer = own.producer({ transactionalId, linger: 0 })
      for (let i = 0; i < byTier(30, 200); i++)
        await producer
          .transaction(async (tx) => {
            const sent = [partition, partition + 4].map((to) => tx.send({ topic: "t", partition: to, value: `${i}` }))
            await tx.sendOffsets({
              groupId: transactionalId,
              offsets: [{ topic: "t", partition: 0, offset: BigInt(i) }],
            })
            await Promise.all(sent)
          })
          .catch((error) => errors.push(`${error.code} ${error.message}`))
    }
    await Promise.all(["a", "b", "c", "d"].map(run))
    assert.deepEqual(errors, [])
  })
})
