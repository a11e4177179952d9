import assert from "node:assert/strict"
import { test } from "node:test"
import { type SimulatedWorld, simulate } from "../../programs/testing/index.js"
import { ConfigError } from "../errors.js"
import type { ConsumerGroupConfig } from "../options/options.js"
import type { RecordsHandler } from "./exactly-once.js"

const partitions = 4
const count = 200

/** Copies records from "in" to "out". */
const copy: RecordsHandler = async (records, tx) => {
  await tx.sendAll(records.map(({ value, partition }) => ({ topic: "out", partition, value })))
}

const consumerOf = (client: ReturnType<SimulatedWorld["client"]>, config: Partial<ConsumerGroupConfig> = {}) =>
  client.consumer({
    ...{ group: "copy", topics: ["in"], from: "earliest", autoCommit: false, sessionTimeout: 6_000 },
    ...config,
  })

async function committed(world: SimulatedWorld, isEnough: (values: string[]) => boolean): Promise<string[]> {
  const client = world.client()
  const reader = client.consumer({ topics: ["out"], from: "earliest", isolationLevel: "read_committed" })
  const values: string[] = []
  const endMs = Date.now() + 120_000
  while (!isEnough(values) && Date.now() < endMs)
    values.push(...(await reader.poll({ timeout: 1_000 })).map(({ value }) => String(value)))
  // Duplicates would arrive late.
  for (let quiet = 0; quiet < 3; quiet++) {
    const more = await reader.poll({ timeout: 2_000 })
    values.push(...more.map(({ value }) => String(value)))
  }
  await client.close()
  return values
}

const expected = Array.from({ length: count }, (_, index) => `v${index}`)

async function produce(world: SimulatedWorld): Promise<void> {
  const client = world.client()
  const producer = client.producer()
  for (let index = 0; index < count; index += 4) {
    await producer.sendAll(
      [0, 1, 2, 3].map((partition) => ({ topic: "in", partition, value: `v${index + partition}` })),
    )
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
  await client.close()
}

const sorted = (values: readonly string[]): string[] =>
  [...values].sort((a, b) => Number(a.slice(1)) - Number(b.slice(1)))

for (const groupProtocol of ["classic", "consumer"] as const)
  for (const version of [2, 0])
    test(`each record is processed once while members come, go and are fenced (${groupProtocol}, transaction.version ${version})`, async () => {
      await simulate({ seed: 1, topics: { in: partitions, out: partitions } }, async (world) => {
        if (version === 0)
          await world
            .client()
            .admin()
            .updateFeatures([{ name: "transaction.version", level: 0, type: "safe-downgrade" }])
        const member = (name: string, handler = copy) => {
          const client = world.client({ clientId: name })
          const stop = new AbortController()
          const consumer = consumerOf(client, { groupProtocol })
          const producer = client.producer({ transactionalId: name })
          const running = producer.process(consumer, handler, { signal: stop.signal })
          return { client, stop, consumer, producer, running }
        }
        const producing = produce(world)
        const first = member("first")
        await new Promise((resolve) => setTimeout(resolve, 1_000))
        const second = member("second")
        await new Promise((resolve) => setTimeout(resolve, 1_000))
        // The process of the second member stops in the middle of a transaction, and its successor has the same id.
        const again = member("second")
        await assert.rejects(second.running, { nextStep: "new producer" })
        await second.client.close()
        await new Promise((resolve) => setTimeout(resolve, 500))
        first.stop.abort()
        await first.running
        await first.client.close()
        await producing
        const values = await committed(world, (all) => all.length >= count)
        assert.deepEqual(sorted(values), expected)
        again.stop.abort()
        await again.running
      })
    })

test("a member that the group has removed cannot commit, and its records are processed once", async () => {
  await simulate({ seed: 1, topics: { in: partitions, out: partitions } }, async (world) => {
    const producing = produce(world)
    let isSlow = true
    const slow = world.client({ clientId: "slow" })
    const consumer = consumerOf(slow, { maxPollInterval: 2_000, rebalanceTimeout: 2_000 })
    const producer = slow.producer({ transactionalId: "slow" })
    const stop = new AbortController()
    const running = producer.process(
      consumer,
      async (records, tx) => {
        await copy(records, tx)
        if (!isSlow) return
        isSlow = false
        await new Promise((resolve) => setTimeout(resolve, 10_000))
      },
      { signal: stop.signal },
    )
    await new Promise((resolve) => setTimeout(resolve, 500))
    const other = world.client({ clientId: "other" })
    const helping = other.producer({ transactionalId: "other" }).process(consumerOf(other), copy)
    await producing
    const values = await committed(world, (all) => all.length >= count)
    assert.deepEqual(sorted(values), expected)
    stop.abort()
    await running
    await other.close()
    await helping
  })
})

test("if the handler throws, its records are processed again by the next call", async () => {
  await simulate({ seed: 1, topics: { in: 1, out: 1 } }, async (world) => {
    const client = world.client()
    await client.producer().sendAll(["v0", "v1", "v2"].map((value) => ({ topic: "in", value })))
    const consumer = consumerOf(client)
    const producer = client.producer({ transactionalId: "p" })
    const mistake = new Error("mistake")
    const failing = producer.process(consumer, async (records, tx) => {
      await copy(records, tx)
      throw mistake
    })
    await assert.rejects(failing, (error) => error === mistake)
    const stop = new AbortController()
    const running = producer.process(consumer, copy, { max: 1, signal: stop.signal })
    assert.deepEqual(await committed(world, (all) => all.length >= 3), ["v0", "v1", "v2"])
    stop.abort()
    await running
    assert.deepEqual(
      (await consumer.committed()).map(({ offset }) => offset),
      [3n],
    )
  })
})

test("an error of the transaction does not end the membership of the consumer", async () => {
  await simulate({ seed: 1, topics: { in: 1, out: 1 } }, async (world) => {
    const client = world.client()
    await client.producer().send({ topic: "in", value: "v0" })
    const consumer = consumerOf(client)
    const stop = new AbortController()
    world.broker.faults.on({ api: "TxnOffsetCommit", nth: 1 }, { error: "TRANSACTION_ABORTABLE" })
    const running = client.producer({ transactionalId: "p" }).process(consumer, copy, { signal: stop.signal })
    assert.deepEqual(await committed(world, (all) => all.length >= 1), ["v0"])
    stop.abort()
    await running
    assert.equal(consumer.assignment.length, 1)
  })
})

test("a consumer that commits by itself is refused", async () => {
  await simulate({ seed: 1, topics: { in: 1, out: 1 } }, async ({ client }) => {
    const own = client()
    const consumer = own.consumer({ group: "g", topics: ["in"], from: "latest" })
    const refusal = (error: unknown) => error instanceof ConfigError && /autoCommit: false/.test(error.message)
    await assert.rejects(own.producer({ transactionalId: "p" }).process(consumer, copy), refusal)
  })
})

test("after an abort, seekToCommitted returns the records after the committed offset again", async () => {
  await simulate({ seed: 1, topics: { in: 1 } }, async (world) => {
    await using client = world.client()
    await client.producer().sendAll(["a", "b", "c"].map((value) => ({ topic: "in", value })))
    const consumer = consumerOf(client)
    const producer = client.producer({ transactionalId: "copy" })
    const next = async (): Promise<string> => String((await consumer.poll({ max: 1, timeout: 30_000 }))[0]?.value)
    for (const [value, end] of [
      ["a", "commit"],
      ["b", "abort"],
    ] as const) {
      assert.equal(await next(), value)
      const transaction = await producer.begin()
      await transaction.sendOffsets(consumer)
      await transaction[end]()
    }
    consumer.seekToCommitted()
    assert.deepEqual([await next(), await next()], ["b", "c"])
  })
})

for (const [isolationLevel, idleMs, copies] of [
  [undefined, 0, 1],
  [undefined, 10_000, 1],
  ["read_uncommitted", 0, 2],
] as const)
  test(`a second stage skips aborted records unless it asks for them (${isolationLevel}, idle for ${idleMs} ms)`, async () => {
    await simulate({ seed: 1, topics: { first: 1, in: 1, out: 1 } }, async (world) => {
      const client = world.client()
      await client.producer().send({ topic: "first", value: "v" })
      const producer = client.producer({ transactionalId: "p" })
      const first = consumerOf(client, { group: "first", topics: ["first"], until: "latest" })
      const stage = (fails: boolean) =>
        producer.process(first, async (records, tx) => {
          await tx.sendAll(records.map(({ value }) => ({ topic: "in", value })))
          if (fails) throw new Error("once")
        })
      await assert.rejects(stage(true), /once/)
      await stage(false)
      await new Promise((resolve) => setTimeout(resolve, 1_000))
      const second = consumerOf(client, { until: "latest", ...(isolationLevel && { isolationLevel }) })
      // It reads ahead in this time.
      await new Promise((resolve) => setTimeout(resolve, idleMs))
      await producer.process(second, copy)
      assert.equal((await committed(world, () => true)).length, copies)
    })
  })
