import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { seededInt } from "../../../core/protocol/testdata/random.js"
import type { ConsumerRecord } from "../../record.js"
import { finishedIn, finishedText } from "../../positions/finished-records.js"
import { type GroupConfig, type GroupWorld, inGroupWorld, type Member } from "./fixtures/group-world.js"

const finishedOf = (offset: number, lengths: readonly (readonly [number, number])[]) => {
  let at = offset
  const ranges = lengths.map(([gap, length]) => ({ start: (at += gap), end: (at += length) }))
  return { ranges, leaderEpoch: 7 }
}

test("the metadata has at most 4,096 characters, and contains the first ranges unchanged", async () => {
  const length = fc.oneof(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 2 ** 31 - 1 }))
  const lengths = fc.array(fc.tuple(length, length), { minLength: 1, maxLength: 3_000, size: "max" })
  const property = fc.property(
    fc.maxSafeNat().map((any) => any % 2 ** 48),
    lengths,
    (offset, lengths) => {
      const finished = finishedOf(offset, lengths)
      const text = finishedText(offset, finished)
      assert.ok(text.length <= 4_096)
      const { ranges, leaderEpoch } = finishedIn(text, offset)!
      assert.ok(ranges.length >= Math.min(300, lengths.length))
      assert.deepEqual({ ranges, leaderEpoch }, { ...finished, ranges: finished.ranges.slice(0, ranges.length) })
    },
  )
  await fc.assert(property, { seed: 1, numRuns: 30 })
})

test("metadata of another program, for another offset or with damage lists no finished records", () => {
  const text = finishedText(
    10,
    finishedOf(10, [
      [1, 5],
      [2, 300],
    ]),
  )
  assert.equal(finishedIn(text, 11), undefined)
  assert.equal(finishedIn("my own", 10), undefined)
  for (let at = 0; at < text.replace(/=+$/, "").length - 1; at++) {
    assert.equal(finishedIn(text.slice(0, at), 10), undefined)
    assert.equal(finishedIn(text.slice(0, at) + (text[at] === "A" ? "B" : "A") + text.slice(at + 1), 10), undefined)
  }
})

/** Processes all records but those with the key k0, whose handler waits until its partition is taken away. */
const runWithoutKey0 = (member: Member, signal?: AbortSignal) =>
  member.consumer.run(
    async (record, { signal }) => {
      if (String(record.key) === "k0") await new Promise((_, reject) => signal.addEventListener("abort", reject))
      member.take(record)
    },
    { order: "key", ...(signal && { signal }) },
  )

async function eachOnce(t: GroupWorld): Promise<void> {
  await t.until("all are read", () => t.missing().length === 0, 120_000)
  await t.passTime(1_000)
  assert.equal(t.readCount, t.sentCount)
}

const protocols: Record<string, GroupConfig> = {
  eager: {},
  cooperative: { assignors: ["cooperative-sticky"] },
  "consumer protocol": { groupProtocol: "consumer" },
}

for (const [name, consumer] of Object.entries(protocols))
  test(`${name}: by key, members that come and go process each record once and each key in order`, () =>
    inGroupWorld({ partitions: 3, consumer }, async (t) => {
      const int = seededInt(5)
      const start = (name: string) => {
        const member = t.idle(name)
        const handler = async (record: ConsumerRecord) => {
          await t.passTime(String(record.key) === "k0" ? 900 : int(10))
          member.take(record)
        }
        void member.consumer.run(handler, { order: "key" })
        return member
      }
      await t.produce(840)
      let older = start("m0")
      for (let index = 1; index <= 4; index++) {
        const newer = start(`m${index}`)
        await t.settled([older, newer])
        await older.close()
        older = newer
      }
      assert.ok(t.missing().length > 0, "the slow key is not finished")
      await eachOnce(t)
      const last = new Map<string, bigint>()
      for (const { partition, offset, value } of t.reads) {
        const lane = `${partition}/${Number(value.slice(1)) % 7}`
        assert.ok(offset > (last.get(lane) ?? -1n))
        last.set(lane, offset)
      }
    }))

test("after a member is killed, the next one processes only the records that were not finished", () =>
  inGroupWorld({}, async (t) => {
    await t.produce(3_500)
    const a = t.idle("a")
    void runWithoutKey0(a)
    await t.until("the other keys are finished", () => t.readCount === 3_000)
    await t.passTime(6_000)
    a.kill()
    t.member("b")
    await eachOnce(t)
  }))

test("the next run of a consumer skips the records that the previous run has finished", () =>
  inGroupWorld({ consumer: { autoCommit: false } }, async (t) => {
    await t.produce(70)
    const a = t.idle("a")
    const stop = new AbortController()
    const run = runWithoutKey0(a, stop.signal)
    await t.until("the other keys are finished", () => t.readCount === 60)
    stop.abort()
    await run
    void a.consumer.run(a.take.bind(a))
    await eachOnce(t)
    await a.consumer.commit()
    assert.deepEqual(await a.consumer.committed(), [{ topic: "t", partition: 0, offset: 70n, metadata: "" }])
  }))

test("a seek reads finished records again", () =>
  inGroupWorld({}, async (t) => {
    await t.produce(70)
    const a = t.idle("a")
    void runWithoutKey0(a)
    await t.until("the other keys are finished", () => t.readCount === 60)
    await a.close()
    const b = t.idle("b")
    b.consumer.onRebalance(({ type }) => type === "assigned" && b.consumer.seek("t", 0, 0n))
    b.read()
    await t.until("all are read again", () => b.values.length === 70)
  }))

test("if the broker refuses the metadata, the offset is still committed", () =>
  inGroupWorld({ settings: { "offset.metadata.max.bytes": "10" } }, async (t) => {
    await t.produce(70)
    const a = t.idle("a")
    void runWithoutKey0(a)
    await t.until("the other keys are finished", () => t.readCount === 60)
    await a.consumer.commit()
    assert.deepEqual(await a.consumer.committed(), [{ topic: "t", partition: 0, offset: 0n, metadata: "" }])
    const own = a.consumer.commit([{ topic: "t", partition: 0, offset: 0n, metadata: "more than ten characters" }])
    await assert.rejects(own, { code: "OFFSET_METADATA_TOO_LARGE" })
    await t.passTime(1_000)
    assert.equal(a.consumer.assignment.length, 1)
  }))
