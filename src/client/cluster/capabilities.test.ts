import assert from "node:assert/strict"
import { test } from "node:test"
import { askAgainMs, CapabilityWatch } from "./capabilities.js"
import type { Cluster } from "./cluster.js"
import { ConnectionError } from "../errors.js"

/** `brokers`: whether each has queues. Undefined: it does not respond. The first one is asked first. */
function watching(brokers: (boolean | undefined)[]): { watch: CapabilityWatch; clock: { nowMs: number } } {
  const clock = { nowMs: 0 }
  const ask = async (nodeId: number): Promise<object> => {
    if (brokers[nodeId] === undefined) throw new ConnectionError("closed")
    return { describesLoad: true, hasQueues: brokers[nodeId], brokers: brokers.map((_, brokerId) => ({ brokerId })) }
  }
  const cluster = { env: { clock: { monotonicMs: () => clock.nowMs } }, learn: () => {}, askAny: () => ask(0), ask }
  return { watch: new CapabilityWatch(cluster as unknown as Cluster, "hasSyncKey"), clock }
}

test("one older broker means no, until the brokers are asked again", async () => {
  const brokers = [true, false]
  const { watch, clock } = watching(brokers)
  assert.equal(await watch.isEverywhere(), false)
  brokers[1] = true
  assert.equal(await watch.isEverywhere(), false)
  clock.nowMs = askAgainMs
  assert.equal(await watch.isEverywhere(), true)
})

test("a broker that does not respond does not mean no, and yes holds until it expires", async () => {
  const brokers = [true, undefined]
  const { watch, clock } = watching(brokers)
  assert.equal(await watch.isEverywhere(), true)
  brokers[1] = false
  clock.nowMs = 10 * askAgainMs
  assert.equal(await watch.isEverywhere(), true)
  watch.expireWithin(0)
  assert.equal(await watch.isEverywhere(), false)
})

test("a failed question is not remembered", async () => {
  const brokers: (boolean | undefined)[] = [undefined]
  const { watch } = watching(brokers)
  await assert.rejects(watch.isEverywhere(), ConnectionError)
  brokers[0] = true
  assert.equal(await watch.isEverywhere(), true)
})
