import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, everyNth } from "../../../verify/harness/series.js"
import { inReplicationWorld, type ReplicationTest } from "./fixtures/replication-test.js"
import { inSyncPace, ReadAhead, responseBytesPerMs } from "./read-ahead.js"

const config = { segmentBytes: 10 << 20 }
/** Large enough that the leader reads it from its file. */
const value = "x".repeat(600_000)
const numbers = (count: number) => Array.from({ length: count }, (_, index) => index)

/** Creates a topic that broker 0 leads. */
async function createTopic(t: ReplicationTest, partitions: number): Promise<void> {
  await t.createTopic("t", { partitions, replicas: [0, 1], configs: { "min.insync.replicas": "1" } })
  for (const partition of numbers(partitions)) await t.converged("t", partition)
}

/** The most bytes that an in-sync follower appends at once, after it has paused while 8 partitions got a batch. */
async function largestResponse(latencyMs: number): Promise<number> {
  let batches = 0
  await inReplicationWorld(
    async (t) => {
      const [leader, follower] = [t.nodes[0]!, t.nodes[1]!]
      t.world.network.slowLink(follower.name, leader.name, { least: latencyMs * 1e6, spread: 0 })
      await createTopic(t, 8)
      await t.produceAll(20)
      t.world.network.slowLink(follower.name, leader.name, { least: 3e9, spread: 0 })
      await t.pass(1000)
      const appendsAt = new Map<number, number>()
      for (const partition of numbers(8)) {
        await t.produce(value, { partition, acks: 1 })
        const log = t.log(1, "t", partition)
        const append = log.append.bind(log)
        log.append = (...values) => {
          appendsAt.set(t.world.nowMs, (appendsAt.get(t.world.nowMs) ?? 0) + 1)
          return append(...values)
        }
      }
      t.world.network.quickLink(follower.name, leader.name)
      for (const partition of numbers(8)) await t.converged("t", partition)
      batches = Math.max(...appendsAt.values())
    },
    { config, brokers: 2 },
  )
  return batches * value.length
}

test("a follower near its leader fetches small responses, and a distant one fetches everything at once", async () => {
  const near = await largestResponse(0)
  assert.ok(near > responseBytesPerMs / 2 && near <= responseBytesPerMs, `${near} bytes`)
  assert.equal(await largestResponse(10), 8 * value.length)
})

test("the leader's reads for each batch of a catch-up do not grow with the number of partitions", async () => {
  const partitions = byTier(60, 90)
  await inReplicationWorld(
    async (t) => {
      await createTopic(t, partitions)
      t.crash(1)
      for (const partition of numbers(partitions)) await t.produce(value, { partition, acks: 1 })
      let reads = 0
      for (const partition of numbers(partitions)) {
        const log = t.log(0, "t", partition)
        const read = log.read.bind(log)
        log.read = (...values) => {
          reads++
          return read(...values)
        }
      }
      await t.start(1)
      await t.until("it has all records", () => numbers(partitions).every((at) => t.log(1, "t", at).logEndOffset === 1))
      assert.ok(reads <= 6 * partitions, `${reads} reads`)
    },
    { config, brokers: 2 },
  )
})

for (const small of everyNth(3, [0, 1, 2]))
  test(`partition ${small} with small batches gets its share beside two whose batches almost fill a response`, () =>
    inReplicationWorld(
      async (t) => {
        const [largeBytes, smallBytes] = [1_030_000, 20_000]
        const large = numbers(3).filter((partition) => partition !== small)
        await createTopic(t, 3)
        t.crash(1)
        for (const partition of large)
          for (const _ of numbers(8)) await t.produce("x".repeat(largeBytes), { partition, acks: 1 })
        for (const _ of numbers(100)) await t.produce("x".repeat(smallBytes), { partition: small, acks: 1 })
        const log = t.log(0, "t", small)
        const read = log.read.bind(log)
        let lastLargeEnd = 0
        log.read = (...values) => {
          if (t.log(1, "t", small).logEndOffset < 100) lastLargeEnd = t.log(1, "t", large[0]).logEndOffset
          return read(...values)
        }
        await t.start(1)
        for (const partition of numbers(3)) await t.converged("t", partition)
        assert.ok(lastLargeEnd > 0 && lastLargeEnd <= 5, `2 MB came after ${lastLargeEnd} MB of another partition`)
      },
      { config, brokers: 2 },
    ))

for (const [partitions, batchBytes] of everyNth(4, [
  [1, 1e6],
  [2, 1e6],
  [3, 400e3],
  [4, 220e3],
  [4, 600e3],
  [6, 600e3],
  [12, 400e3],
] as const))
  test(`a catch-up of ${partitions} partitions with batches of ${batchBytes} bytes sends each batch once, in turns`, () =>
    inReplicationWorld(
      async (t) => {
        const batches = Math.ceil(byTier(partitions <= 2 ? 8e6 : 6e6, 8e6) / batchBytes)
        await createTopic(t, partitions)
        t.crash(1)
        let [sentBatches, spread] = [0, 0]
        for (const partition of numbers(partitions)) {
          for (const _ of numbers(batches)) await t.produce("x".repeat(batchBytes), { partition, acks: 1 })
        }
        for (const partition of numbers(partitions)) {
          const log = t.log(0, "t", partition)
          const read = log.read.bind(log)
          log.read = async (offset, options) => {
            const ends = numbers(partitions).map((each) => t.log(1, "t", each).logEndOffset)
            spread = Math.max(spread, Math.max(...ends) - Math.min(...ends))
            const result = await read(offset, options)
            if (result.ok) sentBatches += result.nextOffset - offset
            return result
          }
        }
        await t.start(1)
        await t.until("it has all records", () =>
          numbers(partitions).every((at) => t.log(1, "t", at).logEndOffset === batches),
        )
        assert.equal(sentBatches, partitions * batches)
        assert.ok(spread <= 0.4 * batches, `one partition was ${spread} of ${batches} batches ahead`)
      },
      { config, brokers: 2 },
    ))

test("neither waiting for small records nor an earlier connection counts as a slow link", () => {
  const readAhead = new ReadAhead(inSyncPace, 1, () => true)
  for (const _ of numbers(20)) readAhead.onResponse(responseBytesPerMs, 50)
  readAhead.reset()
  readAhead.onResponse(0, 0.5)
  for (const _ of numbers(20)) readAhead.onResponse(100, 50)
  assert.equal(readAhead.responseBytesMax, responseBytesPerMs)
})

test("responses are large for as long as a link is slow that was fast before", () => {
  const readAhead = new ReadAhead(inSyncPace, 1, () => true)
  const limitAfter = (responses: number, tookMs: number): number => {
    for (const _ of numbers(responses)) readAhead.onResponse(responseBytesPerMs, tookMs)
    return readAhead.responseBytesMax
  }
  assert.deepEqual(
    [limitAfter(1, 0.5), limitAfter(2, 50), limitAfter(20, 50), limitAfter(1, 5)],
    [responseBytesPerMs, responseBytesPerMs, inSyncPace.responseBytesMax, responseBytesPerMs],
  )
})
