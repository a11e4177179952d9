import assert from "node:assert/strict"
import { test } from "node:test"
import { liveBufferBytes } from "../../../verify/harness/live-memory.js"
import { simulate } from "../../programs/testing/index.js"
import type { ConsumerRecord } from "../record.js"

const [partitions, perPartition] = [40, 600]
const bufferBytes = 2 << 20
const value = "x".repeat(1000)

for (const way of ["loop", "run"] as const)
  test(`a ${way} reads a compressed backlog in little memory, in order, and with turns for all partitions`, async () => {
    await simulate({ seed: 1, brokers: 1, topics: { t: partitions } }, async ({ client, sleep }) => {
      const producer = client().producer({ compression: "gzip", batchBytes: 1 << 20 })
      for (let partition = 0; partition < partitions; partition++)
        await producer.sendAll(Array.from({ length: perPartition }, () => ({ topic: "t", partition, value })))
      await producer.close()
      const consumer = client().consumer({ group: "g", topics: ["t"], until: "latest", bufferBytes })
      const next = new Array<number>(partitions).fill(0)
      const before = liveBufferBytes()
      let count = 0
      const handle = async ({ partition, offset }: ConsumerRecord) => {
        assert.equal(Number(offset), next[partition]!++)
        if (++count < 2000) await sleep(50)
        if (count !== 2000) return
        const grownBytes = liveBufferBytes() - before
        assert.ok(grownBytes < 6 * bufferBytes, `${grownBytes} bytes`)
        assert.ok(!next.includes(0), `${next}`)
      }
      if (way === "run") await consumer.run(handle, { concurrency: 2 })
      else for await (const record of consumer) await handle(record)
      assert.equal(count, partitions * perPartition)
    })
  })
