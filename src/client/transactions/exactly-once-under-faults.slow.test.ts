import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { type SimulatedWorld, simulate } from "../../programs/testing/index.js"
import { TransactionError } from "../errors.js"

const partitions = 3
const seeds = Number(process.env.SEEDS ?? byTier(1, 3))
const seed = Number(process.env.SEED ?? 1)

const mistake = new Error("mistake")

/**
 * Copies records from "in" to two topics. Now and then the copying fails in the middle of a transaction, and starts
 * again as a new client with the same transactional id.
 */
async function keepCopying(world: SimulatedWorld, name: string, isOver: () => boolean): Promise<void> {
  const closing: Promise<void>[] = []
  while (!isOver()) {
    const client = world.client({ clientId: name, requestTimeout: 3_000 })
    const consumer = client.consumer({
      ...{ group: "copy", topics: ["in"], from: "earliest", autoCommit: false, sessionTimeout: 6_000 },
    })
    const producer = client.producer({ transactionalId: name, maxBlock: 15_000, transactionTimeout: 20_000 })
    const stop = new AbortController()
    const timer = setInterval(() => isOver() && stop.abort(), 100)
    try {
      await producer.process(
        consumer,
        (records, tx) => {
          if (world.random.int(10) === 0) throw mistake
          for (const { value, partition } of records) {
            void tx.send({ topic: "out", partition, value })
            void tx.send({ topic: "copies", value })
          }
          if (world.random.int(10) === 0) throw mistake
        },
        { signal: stop.signal },
      )
    } catch (error) {
      if (error !== mistake && !(error instanceof TransactionError)) throw error
    }
    clearInterval(timer)
    closing.push(client.close())
  }
  await Promise.all(closing)
}

async function committed(world: SimulatedWorld, topic: string, count: number): Promise<string[]> {
  const client = world.client()
  const reader = client.consumer({ topics: [topic], from: "earliest", isolationLevel: "read_committed" })
  const values: string[] = []
  for (let quiet = 0; quiet < (values.length < count ? 120 : 5);) {
    const records = await reader.poll({ timeout: 1_000 })
    quiet = records.length === 0 ? quiet + 1 : 0
    values.push(...records.map(({ value }) => String(value)))
  }
  await client.close()
  return values.sort()
}

test("each record has its effects exactly once and together while brokers are killed and connections break", async () => {
  const topics = { in: partitions, out: partitions, copies: 1 }
  await simulate({ seed, seeds, brokers: 3, topics }, async (world) => {
    let isOver = false
    const copying = ["a", "b"].map((name) => keepCopying(world, name, () => isOver))
    const client = world.client()
    const producer = client.producer()
    const expected: string[] = []
    world.faults.begin()
    for (let index = 0; index < 60; index++) {
      const values = Array.from({ length: partitions }, (_, partition) => `${index}/${partition}`)
      expected.push(...values)
      await producer.sendAll(values.map((value, partition) => ({ topic: "in", partition, value })))
      await new Promise((resolve) => setTimeout(resolve, 300))
    }
    await world.faults.end()
    assert.deepEqual(await committed(world, "out", expected.length), expected.sort())
    assert.deepEqual(await committed(world, "copies", expected.length), expected)
    isOver = true
    await Promise.all(copying)
  })
})
