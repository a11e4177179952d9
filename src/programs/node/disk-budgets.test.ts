import assert from "node:assert/strict"
import { test } from "node:test"
import { startDelayMsMax } from "../../broker/storage/damage/background-check.js"
import { exposition } from "../../core/observe/exposition.js"
import { type BrokerWorld, inBrokerWorld } from "./fixtures/broker-world.js"

const unknown = { descriptors: undefined, memoryBytes: undefined, heapBytes: undefined }

/** Runs one of the brokers of a process, and returns what the story has measured. */
async function asOneOf(
  nodes: number,
  story: (t: BrokerWorld) => Promise<number>,
  capacityBytes = 1e12,
): Promise<number> {
  let measured = Number.NaN
  const options = {
    resources: { limits: unknown, nodes, used: () => unknown },
    disk: { capacityBytes },
    settings: { "ottla.log.check.bytes.per.second": "100000" },
  }
  await inBrokerWorld(async (t) => void (measured = await story(t)), options)
  return measured
}

async function fill(t: BrokerWorld, count: number, bytes: number): Promise<void> {
  for (let left = count; left > 0; left--) await t.produce("x".repeat(bytes))
}

test("the brokers of a node share the rate of the background check", async () => {
  const checkedBytes = async (t: BrokerWorld): Promise<number> => {
    await t.createTopic("t", 1, { "internal.segment.bytes": "150000" })
    await fill(t, 12, 100_000)
    await t.passTime(startDelayMsMax + 7500)
    return Number(/^ottla_log_checked_bytes_total\S* (\d+)/m.exec(exposition(await t.broker.metrics()).toString())![1])
  }
  const [alone, ofFour] = [await asOneOf(1, checkedBytes), await asOneOf(4, checkedBytes)]
  assert.ok(alone > 3 * ofFour && alone < 5 * ofFour, `${alone} and ${ofFour} bytes`)
})

test("the brokers of a node share the room for journals", async () => {
  const journalBytes = async (t: BrokerWorld): Promise<number> => {
    await t.createTopic()
    await fill(t, 20, 60_000)
    const paths = t.disk.paths().filter((path) => path.endsWith(".journal"))
    return paths.reduce((sum, path) => sum + t.disk.peek(path)!.length, 0)
  }
  const [alone, ofFour] = [await asOneOf(1, journalBytes, 80e6), await asOneOf(4, journalBytes, 80e6)]
  assert.ok(ofFour <= (0.03 * 80e6) / 4 && alone > 2 * ofFour, `${alone} and ${ofFour} bytes`)
})
