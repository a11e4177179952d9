import assert from "node:assert/strict"
import { isLong } from "../../../verify/harness/series.js"
import { BatchParts } from "../../broker/share/batch-parts.js"
import { deadRecordsMax } from "../../broker/share/delivery-window.js"
import { describeJobs, jobActions, jobOutcomes, settleJobs } from "../../core/protocol/messages/queue-jobs.js"
import { buildBatch, hasValidChecksum, recordsOf } from "../../core/protocol/record-batch.js"
import { SeededRandom } from "../../core/sim/random.js"
import type { BrokerWorld } from "./fixtures/broker-world.js"
import { range, type ShareMember } from "./fixtures/share-member.js"
import { type Queue, rule } from "./fixtures/share-rule.js"

const { accept, release, renew, giveBack } = jobActions
const { done, finished, released, lost } = jobOutcomes
const worker = { keepLocksMs: 3000 }
const hour = 3_600_000

const queueRule = (name: string, story: (q: Queue, t: BrokerWorld) => Promise<void>) =>
  rule(name, story, { "ottla.queue.topics": "t", "share.partition.max.record.locks": "100" })

async function settle(q: Queue, offset: number, deliveryCount: number, action: number, delayMs = 0) {
  const partitions = [{ topicId: q.topicId, partition: 0, jobs: [{ offset, deliveryCount, action, delayMs }] }]
  return (await q.t.client.send(settleJobs, 0, { groupId: "g", memberId: "m0", partitions })).partitions[0]!.outcomes[0]
}

async function counts(q: Queue) {
  const partitions = [{ topicId: q.topicId, partition: 0 }]
  const { ready, delayed, running } = (await q.t.client.send(describeJobs, 0, { groupId: "g", partitions }))
    .partitions[0]!
  return { ready, delayed, running }
}

/** The offset and the attempt of the next job, with "!" after an interrupted attempt. */
async function next(member: ShareMember, maxWaitMs = 500) {
  const { responses } = await member.fetch({ ...worker, maxRecords: 1, shareAcquireMode: 1, maxWaitMs })
  const job = responses[0]?.partitions[0]?.acquiredRecords[0]
  return job && `${job.firstOffset}:${job.deliveryCount - job.uncounted}${job.wasInterrupted ? "!" : ""}`
}

queueRule("any number of jobs can pass a running one", async (q) => {
  await q.produce(1, 100, 100, 100)
  const a = await q.member()
  assert.equal(await next(a), "0:1")
  for (let first = 1; first < 300; first += 50) {
    assert.equal(await a.take(50), `${first}-${first + 49}:1`)
    await a.acknowledge(range(first, first + 49, accept))
  }
  assert.equal(await q.storedBatches(), 2)
})

queueRule("the delay of a retry needs no worker and survives a crash", async (q, t) => {
  await q.produce(1)
  await next(await q.member())
  const beganMs = t.world.nowMs
  assert.deepEqual([await settle(q, 0, 1, release, 60_000), await settle(q, 0, 1, release)], [done, released])
  await t.crash("kill")
  assert.deepEqual(await counts(q), { ready: 0, delayed: 1, running: 0 })
  assert.equal(await next(await q.member(), 90_000), "0:2")
  assert.ok(Math.abs(t.world.nowMs - beganMs - 60_000) < 100)
  const outcomes = [await settle(q, 0, 1, accept), await settle(q, 0, 2, accept), await settle(q, 0, 2, accept)]
  assert.deepEqual(outcomes, [lost, done, finished])
})

if (isLong)
  queueRule("a ready job passes many delayed ones, and each of them comes once at its time", async (q, t) => {
    const random = new SeededRandom("delays")
    const delays = Array.from({ length: 12_000 }, () => 20_000 + random.int(2000))
    const beganMs = t.world.nowMs
    await q.produceDelayed([...delays, hour, undefined])
    assert.deepEqual(await counts(q), { ready: 1, delayed: 12_001, running: 0 })
    assert.equal(await next(await q.member()), "12001:1")
    await settle(q, 12_001, 1, accept)
    await t.crash("kill")
    const a = await q.member()
    const seen = new Set<number>()
    while (seen.size < delays.length) {
      const ranges = (await a.fetch({ maxWaitMs: 30_000 })).responses[0]!.partitions[0]!.acquiredRecords
      for (const { firstOffset, lastOffset } of ranges)
        for (let offset = firstOffset; offset <= lastOffset; offset++) {
          assert.ok(!seen.has(offset) && t.world.nowMs - beganMs >= delays[offset]! - 1)
          seen.add(offset)
        }
      await a.acknowledge(...ranges.map((each) => range(each.firstOffset, each.lastOffset, accept)))
    }
    assert.deepEqual([await counts(q), await q.storedBatches()], [{ ready: 0, delayed: 1, running: 0 }, 2])
  })

queueRule("a worker keeps the jobs that it claims after a lost connection; the others cost an attempt", async (q) => {
  await q.produce(2)
  const [a, b] = [await q.member(), await q.member()]
  await a.take(2, worker)
  a.client.close()
  assert.equal(await next(b, 2000), undefined)
  assert.equal(await settle(q, 0, 1, renew), done)
  assert.deepEqual([await next(b, 2000), await next(b, 20_000)], ["1:2!", undefined])
})

queueRule("a failure of the broker costs no attempt, and neither does a job that is given back", async (q, t) => {
  await q.produce(2)
  await (await q.member()).take(2, worker)
  await t.crash("kill")
  assert.equal(await settle(q, 0, 1, accept), done)
  const b = await q.member()
  for (let deliveryCount = 2; deliveryCount < 9; deliveryCount++) {
    assert.equal(await next(b, 4000), "1:1")
    assert.equal(await settle(q, 1, deliveryCount, giveBack), done)
  }
})

for (const compression of ["none", "lz4"] as const)
  queueRule(`a worker gets only its records of a batch (compression ${compression})`, async (q, t) => {
    const records = Array.from({ length: 300 }, (_, at) => ({ value: Buffer.from(`${at}`), timestamp: 1000 + at }))
    const batch = buildBatch({ records, compression })
    await t.produce(Buffer.from(batch))
    const a = await q.member()
    await a.take(5, worker)
    await a.acknowledge(range(1, 1, release))
    const part = (await a.fetch({ maxRecords: 3, shareAcquireMode: 1 })).responses[0]!.partitions[0]!.records!
    assert.ok(hasValidChecksum(part, 0, part.length))
    assert.deepEqual(
      [...recordsOf(part)],
      [...recordsOf(batch)].filter(({ offset }) => [1, 5, 6].includes(offset)),
    )
    // A damaged batch keeps its wrong checksum.
    batch[batch.length - 2]! ^= 1
    assert.equal(new BatchParts(batch).only([range(1, 1)]), batch)
  })

rule(
  "many delayed records are stored also with a small message.max.bytes",
  async (q, t) => {
    for (let batch = 0; batch < 10; batch++) await q.produceDelayed(Array.from({ length: 300 }, (_, at) => hour + at))
    await q.produce(1)
    assert.equal(await (await q.member()).take(500), "3000:1")
    await t.crash("kill")
    assert.deepEqual([await counts(q), await q.storedBatches()], [{ ready: 1, delayed: 3000, running: 0 }, 3001])
  },
  {},
  { "message.max.bytes": "32768" },
)

rule(
  "without security settings, a topic that only other clients read in a queue gets letters too",
  async (q, t) => {
    await q.produce(1)
    const a = await q.member()
    for (const delivery of [1, 2]) {
      assert.equal(await a.take(1), `0:${delivery}`)
      await a.acknowledge(range(0, 0, release))
    }
    await t.passTime(2000)
    assert.equal((await q.summary()).startOffset, 1)
    assert.equal((await t.readAll("g.dead-letters")).length, 1)
  },
  { "ottla.queue.topics": "other", "share.delivery.count.limit": "2" },
)

rule(
  "jobs whose letters cannot be stored stay, and do not stop the others",
  async (q) => {
    await q.produce(deadRecordsMax + 100)
    const a = await q.member()
    for (let deliveries = 0; deliveries < 2 * (deadRecordsMax + 100);) {
      const [{ firstOffset, lastOffset }] = (await a.fetch()).responses[0]!.partitions[0]!.acquiredRecords as [never]
      await a.acknowledge(range(firstOffset, lastOffset, release))
      deliveries += lastOffset - firstOffset + 1
    }
    await q.produce(1)
    assert.deepEqual([await next(a), (await q.summary()).deliveryCompleteCount], [`${deadRecordsMax + 100}:1`, 0])
  },
  { "ottla.queue.topics": "t", "ottla.queue.dead.letter.topic": "t", "share.delivery.count.limit": "2" },
)
