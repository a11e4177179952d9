import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { batchLastOffset } from "../../core/protocol/batch-header.js"
import { buildBatch, sealBatch } from "../../core/protocol/record-batch.js"
import { BrokerError } from "../errors.js"
import type { Admin } from "./admin.js"
import { inAdminWorld } from "./fixtures/admin-world.js"
import { locate, type Position, shift } from "./positions.js"
import { type Shifted, walk } from "./record-shifts.js"

const place = { topic: "t", partition: 0 }
const positionOf = (records: number): Position => ({
  kind: records < 0 ? "before-end" : "after-start",
  count: BigInt(Math.abs(records)),
})

const batchOf = (offsets: readonly number[], baseOffset: number = offsets[0]!): Buffer =>
  buildBatch({
    baseOffset,
    records: offsets.map((offset) => ({ key: null, value: null, offsetDelta: offset - baseOffset })),
  })

const plainBatches = (count: number, size: number): Buffer[] =>
  Array.from({ length: count }, (_, batch) => batchOf(Array.from({ length: size }, (_, index) => batch * size + index)))

/** Each read returns one batch. */
function walked(log: readonly Buffer[], from: number, records: number): Shifted & { reads: number } {
  const end = batchLastOffset(log.at(-1)!) + 1
  const steps = walk({ ...place, start: 0, end, from, records }, { readCommitted: true })
  for (let [step, reads] = [steps.next(), 0]; ; reads++) {
    if (step.done === true) return { ...step.value, reads }
    const offset = step.value
    step = steps.next({ bytes: log.find((batch) => batchLastOffset(batch) >= offset)!, aborted: [], endOffset: end })
  }
}

test("each shift passes the gaps of compaction, between batches and within them", () => {
  const batches = [[1, 4], [5, 6, 7], [22, 23, 29], [900], [903, 905]]
  const log = batches.map((offsets) => batchOf(offsets, offsets[0] === 22 ? 20 : undefined))
  for (const from of [0, 2, 6, 21, 23, 500, 904, 906])
    for (let count = 1; count <= 12; count++) {
      const [before, after] = [batches.flat().filter((at) => at < from), batches.flat().filter((at) => at >= from)]
      const [back, forward] = [walked(log, from, -count), walked(log, from, count)]
      assert.deepEqual(
        [back.offset, back.records, forward.offset, forward.records],
        [
          before.at(-count) ?? 0,
          Math.min(count, before.length),
          (after[count - 1] ?? 905) + 1,
          Math.min(count, after.length),
        ],
        `${count} from ${from}`,
      )
    }
})

test("batches without gaps are read once, and are not decoded", () => {
  const log = plainBatches(100, 10)
  for (const batch of log) sealBatch(batch.fill(0xff, 61), 0, batch.length)
  assert.deepEqual(walked(log, 1000, -495), { offset: 505, records: 495, reads: 50 })
  assert.deepEqual(walked(log, 0, 495), { offset: 495, records: 495, reads: 50 })
})

test("a long gap does not make a shift read all records before it", () => {
  const log = [...plainBatches(2000, 100), batchOf([1e9])]
  const { offset, reads } = walked(log, 1e9 + 1, -3)
  assert.equal(offset, 199_998)
  assert.ok(reads < 400, `${reads} reads`)
})

test("a damaged batch is not counted", () => {
  const log = plainBatches(3, 10)
  log[1]![60]!++
  assert.throws(() => walked(log, 30, -25), { code: "CORRUPT_MESSAGE" })
})

const offsetsOf = async (admin: Admin, ...counts: readonly number[]): Promise<number[]> =>
  Promise.all(counts.map(async (count) => Number((await locate(admin, [place], positionOf(count)))[0]!.offset)))

test("a position counts only the records before an open transaction, and a shift beyond it is an upper limit", () =>
  inAdminWorld(async (_, admin, client) => {
    const send = (): Promise<unknown> => client.producer().sendAll([..."abc"].map((value) => ({ ...place, value })))
    await send()
    await (await client.producer({ transactionalId: "open" }).begin()).send({ ...place, value: "open" })
    await send()
    assert.deepEqual(await offsetsOf(admin, -2, -4, 2, 5, 50), [1, 0, 2, 3, 3])
    const shifted = async (from: number, records: number): Promise<unknown[]> =>
      Object.values((await shift(admin, [{ ...place, start: 0n, end: 7n, from }], records))[0]!)
    assert.deepEqual(await shifted(1, 2), [3, 2, false])
    assert.deepEqual(await shifted(1, 4), [5, 4, true])
    assert.deepEqual(await shifted(6, -2), [4, 2, true])
    assert.deepEqual(await shifted(5, -4), [1, 4, true])
  }))

test("a shift ends at the new start if records are deleted in the meantime", () =>
  inAdminWorld(async (_, admin, client) => {
    await client.producer().sendAll([..."abcdef"].map((value) => ({ ...place, value })))
    await admin.deleteRecords([{ ...place, before: 4n }])
    const shifts = [{ ...place, start: 0, end: 6, from: 6, records: -5 }]
    assert.deepEqual(await admin.shiftByRecords(shifts, { readCommitted: true }), [{ offset: 4, records: 2 }])
  }))

test("without the permission to read, a number of records is refused and not guessed", () =>
  inAdminWorld(async (_, admin, client) => {
    await client.producer().sendAll([..."abc"].map((value) => ({ ...place, value })))
    const { cluster } = admin
    const ask = cluster.ask.bind(cluster)
    cluster.ask = (id, api, ...rest) =>
      api.name === "Fetch"
        ? Promise.reject(new BrokerError(Errors.TOPIC_AUTHORIZATION_FAILED, "t"))
        : ask(id, api, ...rest)
    await assert.rejects(offsetsOf(admin, -2), { code: "TOPIC_AUTHORIZATION_FAILED", message: /needs Read.*offset/ })
  }))
