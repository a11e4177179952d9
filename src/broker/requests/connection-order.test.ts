import assert from "node:assert/strict"
import { test } from "node:test"
import type { RecordThreads } from "../../core/env/env.js"
import { batchOf, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { maxTimestampIfValid } from "../../core/protocol/batch-validator.js"
import { Errors } from "../../core/protocol/errors.js"
import { alterClientQuotas } from "../../core/protocol/messages/alter-client-quotas.js"
import { longBatchRecordsMin } from "./produce/record-checks.js"

test("requests keep their order when other threads finish their checks in the opposite one", () =>
  inBrokerWorld(
    async (t) => {
      const delaysMs = [30, 20, 10]
      const recordThreads: RecordThreads = {
        takes: () => true,
        check: (batch, rules) =>
          t.world.sleep(delaysMs.shift()!).then(() => ({ maxTimestamp: maxTimestampIfValid(batch, rules), busyMs: 0 })),
      }
      Object.assign(t.node.env, { recordThreads })
      await t.start()
      await t.createTopic("t", 1, { "ottla.flush.policy": "memory" })
      const compressed = (value: string, more = {}) => batchOf([value], { compression: "lz4", ...more })
      const batches = [compressed("a"), "b", compressed("in the future", { timestamp: 9e12 }), compressed("c")]
      const answers = Promise.all(batches.map((batch) => t.produce(batch)))
      assert.equal((await t.offsetAt(-1)).offset, 3)
      assert.equal((await answers)[2]!.errorCode, Errors.INVALID_TIMESTAMP)
      assert.deepEqual([await t.readAll(), delaysMs], [["a", "b", "c"], []])
    },
    { notStarted: true },
  ))

test("the time of another thread counts for the quota of the sender", () =>
  inBrokerWorld(
    async (t) => {
      const recordThreads: RecordThreads = {
        takes: () => true,
        check: async (batch, rules) => ({ maxTimestamp: maxTimestampIfValid(batch, rules), busyMs: 1000 }),
      }
      Object.assign(t.node.env, { recordThreads })
      await t.start()
      await t.createTopic("t", 1)
      const ops = [{ key: "request_percentage", value: 1, remove: false }]
      const entries = [{ entity: [{ entityType: "client-id", entityName: null }], ops }]
      await t.client.send(alterClientQuotas, 1, { entries, validateOnly: false })
      const waitedMs = async (batch: Buffer): Promise<number> => {
        const beganMs = t.world.nowMs
        await t.produce(batch)
        await t.offsetAt(-1)
        return t.world.nowMs - beganMs
      }
      assert.ok((await waitedMs(batchOf(["plain"]))) < 500)
      assert.ok((await waitedMs(batchOf(["checked"], { compression: "lz4" }))) > 500)
    },
    { notStarted: true },
  ))

test("a large compressed batch waits for its turn: other connections pass it, and its own keeps the order", ({
  mock,
}) =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const other = await t.connect()
    mock.method(t.node.env.longWork, "mustPause", () => true)
    mock.method(t.node.env.longWork, "pause", () => t.world.sleep(1000))
    const values = new Array<string>(longBatchRecordsMin).fill("large")
    const answers = Promise.all([t.produce(batchOf(values, { compression: "lz4" })), t.produce("next")])
    await t.passTime(100)
    await t.produce(batchOf(["other"], { compression: "lz4" }), { client: other })
    await answers
    assert.deepEqual(await t.readAll(), ["other", ...values, "next"])
  }))
