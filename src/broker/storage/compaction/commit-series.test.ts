import assert from "node:assert/strict"
import { test } from "node:test"
import { batchBaseOffset, isControlBatch } from "../../../core/protocol/batch-header.js"
import { batchesIn, buildBatch } from "../../../core/protocol/record-batch.js"
import { markerBatch } from "../../replication/partition-transactions.js"
import { inLogWorld, type LogWorld, startMs, topicId } from "../fixtures/log-world.js"
import { compactedWorld } from "./fixtures/keyed-log.js"

const byCoordinator = { origin: "coordinator", leaderEpoch: 0, nowMs: startMs } as const

/** A transaction is its producer, its key, and `+` for a commit or `-` for an abort. `|` is a run of compaction. */
async function markersLeft(t: LogWorld, story: string, topic: string, replicatedOffset: number): Promise<string> {
  const log = await t.manager.create(topic, 0, { topicId: topicId.replace(/Q$/, "g"), config: t.config })
  log.listener = { ...t.log.listener, replicatedOffset }
  const steps = story.split(" ")
  const markerOffsets: number[] = []
  for (const [producerEpoch, [id, key, end]] of [...steps, "|"].entries()) {
    markerOffsets.push(log.logEndOffset + 1)
    if (id === "|") {
      log.roll(startMs)
      await log.flush()
      log.updateHighWatermark(log.logEndOffset)
      await log.prepareCheckpoint()
      await t.manager.cleaner.run()
      continue
    }
    const producerId = Number(id)
    const records = [{ key: Buffer.from(key!), value: Buffer.from("value"), timestamp: startMs }]
    const batch = buildBatch({ records, producerId, producerEpoch, baseSequence: 0, isTransactional: true })
    const marker = { producerId, producerEpoch: producerEpoch + 1, coordinatorEpoch: 1, transactionVersion: 2 }
    for (const bytes of [batch, markerBatch({ ...marker, isCommit: end === "+" }, startMs)])
      assert.ok(log.append(bytes, byCoordinator).ok)
  }
  t.log = log
  const bytes = await t.readAll()
  const left = [...batchesIn(bytes)]
    .filter(({ start }) => isControlBatch(bytes, start))
    .map(({ start }) => batchBaseOffset(bytes, start))
  return steps.map((step, at) => (step === "|" || left.includes(markerOffsets[at]!) ? step : "...")).join(" ")
}

const cases: readonly (readonly [rule: string, story: string, left: string, topic?: string, replicated?: number])[] = [
  ["a log keeps the last marker of a series of commits", "1a+ 1a+ 1a+", "... ... 1a+"],
  ["a marker stays while its transaction has a record", "1a+ 1b+ 1a+ 1a+", "... 1b+ ... 1a+"],
  ["an abort and the commit before it stay", "1a+ 1a+ 1a- 1a- 1a+ 1a+", "... 1a+ 1a- 1a- ... 1a+"],
  ["the commit of another producer replaces no marker", "1a+ 2a+ 1a+ 2a+ 2a+", "... ... 1a+ ... 2a+"],
  ["a series continues over several runs", "1a+ 1b+ | 1a+ 1b+", "... ... | 1a+ 1b+"],
  ["an abort of an earlier run ends a series", "1a+ 1b- | 1a+", "1a+ 1b- | 1a+"],
  ["a marker whose retention has begun replaces none", "1a+ 1b+ 2b+ | 2c+ | 2a+", "1a+ 1b+ 2b+ | 2c+ | 2a+"],
  ["markers that a replica may lack stay", "1a+ 1a+ 1a+", "... 1a+ 1a+", "__consumer_offsets", 3],
]

for (const [rule, story, left, topic = "users", replicated = Number.POSITIVE_INFINITY] of cases)
  test(rule, () =>
    inLogWorld(async (t) => assert.equal(await markersLeft(t, story, topic, replicated), left), compactedWorld),
  )
