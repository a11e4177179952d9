import assert from "node:assert/strict"
import { test } from "node:test"
import { bothKinds, exact, setSettings } from "./fixtures/both-kinds.js"
import { type Place, withTwoClusters } from "./translated/fixtures/two-clusters.js"

const rate = "mirror.replication.throttled.rate"
const partitions = [0, 1, 2]
const recordsPerPartition = 40

async function fill(source: Place): Promise<void> {
  await source.create("t", partitions.length)
  for (let count = 0; count < recordsPerPartition; count++)
    await source.producer.sendAll(partitions.map((partition) => ({ topic: "t", partition, value: Buffer.alloc(1000) })))
}

/** The limit is two records per second at first. `change` sets another one, or removes it. */
async function checkLimit(copy: Place, change: (value: string | null) => Promise<void>): Promise<void> {
  const countsAfter = async (ms: number): Promise<number[]> => {
    await copy.world.sleep(ms)
    return Promise.all(partitions.map(async (partition) => (await copy.records("t", partition)).length))
  }
  const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count)
  const slow = await countsAfter(10_000)
  assert.ok(sum(slow) >= 15 && sum(slow) <= 30 && !slow.includes(0), String(slow))
  await change("6600")
  const faster = sum(await countsAfter(6000)) - sum(slow)
  assert.ok(faster >= 25 && faster <= 60, String(faster))
  await change(null)
  assert.equal(sum(await countsAfter(2500)), partitions.length * recordsPerPartition)
}

for (const { kind, start } of bothKinds)
  test(`${kind} keeps its rate limit for all brokers of the source together, and follows its changes`, () =>
    withTwoClusters(
      async (a, b) => {
        await fill(a)
        const { mirrors } = await start(a, b, { [rate]: "2200" })
        await checkLimit(b, (value) => mirrors.alter("m", { [rate]: value }))
      },
      { sourceBrokers: 3 },
    ))

test("a broker keeps its rate limit for mirrors, and follows its changes", () =>
  withTwoClusters(async (a, b) => {
    await fill(a)
    const change = (value: string | null) => setSettings(b, "broker", "", { [rate]: value })
    await change("2200")
    await exact.start(a, b)
    await checkLimit(b, change)
  }))
