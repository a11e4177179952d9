/** Scenarios about which records a share group gets, and how often. */
import { deleteRecords } from "../../src/core/protocol/messages/delete-records.js"
import type { Scenario } from "../answers/session.js"
import { TransactionalClient } from "../clients/transactional-client.js"
import { onQueue, type ScriptedQueue } from "./scripted-queue.js"
import { accept, gap, numbers, reject, release, renew } from "./setup.js"

const recordLimit = { shareAcquireMode: 1 }
const hourMs = 3_600_000

const deleteBefore = ({ client, queue }: ScriptedQueue, offset: number) =>
  client.request(deleteRecords, 2, {
    topics: [{ name: queue.name, partitions: [{ partitionIndex: 0, offset }] }],
    timeoutMs: 5000,
  })

const transactions = (isolation: string): Scenario =>
  onQueue(isolation, { group: { "isolation.level": isolation } }, async (q) => {
    const producer = new TransactionalClient(q.client, q.queue.name, 0, 60_000)
    await producer.init()
    const send = () => producer.send(q.queue.name, [{ value: Buffer.from("a") }, { value: Buffer.from("b") }])
    const end = async (isCommit: boolean, endOffset: number) => {
      await producer.end(isCommit)
      await q.stableUpTo(endOffset)
    }
    await send()
    await end(true, 3)
    await send()
    await end(false, 6)
    await q.produce([2])
    await send()
    const a = await q.member("a")
    await a.fetch("a committed, an aborted and an open transaction")
    await a.ack("accepts the first", [[0, 2, accept, accept, gap]])
    await q.offsets("after the first")
    await end(true, 11)
    await a.fetch("after the commit")
  })

export const deliveryScenarios: readonly Scenario[] = [
  onQueue("accept, release and reject", {}, async (q) => {
    await q.produce([5, 5])
    const [a, b] = [await q.member("a"), await q.member("b")]
    await q.offsets("before the first fetch", { withStart: true })
    await a.fetch("all")
    await b.poll("all are locked")
    await a.ack("one type each", [[0, 5, accept, release, reject, gap, release, accept]])
    await q.offsets("with holes")
    await b.fetch("the released ones")
    await b.ack("accepts them", [
      [1, 1, accept],
      [4, 4, accept],
    ])
    await q.offsets("the start has moved")
    await q.produce([3])
    await a.fetch("accepts with a fetch", { acks: [[6, 9, accept]] })
    await a.close([[10, 11, accept]])
    await b.fetch("what the closed session has left")
    await b.poll("accepts the last", { acks: [[12, 12, accept]] })
    await q.offsets("at the end")
  }),

  onQueue("invalid acknowledgements", {}, async (q) => {
    await q.produce([5, 5])
    const [a, b] = [await q.member("a"), await q.member("b")]
    await a.fetch("the first batch", { maxRecords: 5 })
    await b.fetch("the second batch")
    await a.ack("a record of another member", [[5, 5, accept]])
    await a.ack("own records and one of another member", [[3, 5, accept]])
    await a.ack("one of these own records", [[3, 3, accept]])
    await a.ack("the same again", [[3, 3, accept]])
    await a.ack("releases an accepted record", [[3, 3, release]])
    await a.ack("beyond the end", [[20, 21, accept]])
    await b.ack("across the end", [[9, 12, accept]])
    await a.ack("first above last", [[2, 1, accept]])
    await a.ack("too few types", [[0, 2, accept, accept]])
    await a.ack("no type", [[0, 2]])
    await a.ack("an unknown type", [[0, 0, 9]])
    await a.ack("in the wrong order", [
      [2, 2, accept],
      [0, 0, accept],
    ])
    await a.ack("the first two", [[0, 1, accept]])
    await a.ack("below the start", [[0, 0, accept]])
    await a.ack("across the start", [[1, 2, accept]])
    await a.poll("a record of another member, with a fetch", { acks: [[6, 6, accept]] })
    await q.offsets("at the end")
  }),

  onQueue("lock expiry", { group: { "record.lock.duration.ms": "2000", "delivery.count.limit": "2" } }, async (q) => {
    await q.produce([1])
    const [a, b] = [await q.member("a"), await q.member("b")]
    await a.fetch("first")
    await b.fetch("waits for the end of the lock")
    await a.ack("too late", [[0, 0, accept]])
    await a.poll("the last lock ends", { maxWaitMs: 3000 })
    await b.ack("too late for an archived record", [[0, 0, accept]])
    await q.offsets("at the end")
  }),

  onQueue("renew", { group: { "record.lock.duration.ms": "3000" } }, async (q) => {
    await q.produce([3])
    const [a, b] = [await q.member("a"), await q.member("b")]
    await a.fetch("first")
    await b.poll("time passes", { maxWaitMs: 1500 })
    const onlyRenews = { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0, batchSize: 0 }
    await a.ack("renews one", [[0, 0, renew]], { isRenewAck: true })
    await a.fetch("renews one with a fetch", { acks: [[1, 1, renew]], ...onlyRenews })
    await b.fetch("only the third expires")
    await a.ack("accepts the renewed ones", [[0, 1, accept]])
    await b.ack("renews without the flag", [[2, 2, renew]])
    await a.ack("renews a record of another member", [[2, 2, renew]], { isRenewAck: true })
    await b.poll("renews with a fetch that wants records", { acks: [[2, 2, renew]], isRenewAck: true })
  }),

  onQueue("renewing is switched off", { group: { "renew.acknowledge.enable": "false" } }, async (q) => {
    await q.produce([1])
    const a = await q.member("a")
    await a.fetch("first")
    await a.ack("renews", [[0, 0, renew]], { isRenewAck: true })
    await a.ack("accepts", [[0, 0, accept]])
  }),

  onQueue("delivery limit", {}, async (q) => {
    await q.produce([1])
    const a = await q.member("a")
    for (const attempt of numbers(5, 1)) {
      await a.fetch(`attempt ${attempt}`)
      await a.ack(`releases attempt ${attempt}`, [[0, 0, release]])
    }
    await a.poll("it is archived")
    await q.offsets("at the end")
  }),

  onQueue("a batch that fails again and again", {}, async (q) => {
    await q.produce([8])
    const a = await q.member("a")
    for (const attempt of numbers(6, 1)) {
      await a.poll(`attempt ${attempt}`, { maxWaitMs: attempt === 1 ? 5000 : 1000 })
      await a.releaseAll()
    }
  }),

  onQueue("lock limit", { group: { "partition.max.record.locks": "100" } }, async (q) => {
    await q.produce([40, 40, 40, 40, 40, 40])
    const [a, b] = [await q.member("a"), await q.member("b")]
    await a.fetch("up to the limit")
    await b.poll("the limit is reached")
    await a.ack("accepts all but the first", [[1, 99, accept]])
    await b.poll("the first still holds the window")
    await a.ack("releases the first", [[0, 0, release]])
    await b.fetch("the released one")
    await b.ack("accepts it", [[0, 0, accept]])
    await b.fetch("up to the limit, strictly", recordLimit)
  }),

  onQueue("acquire modes", {}, async (q) => {
    await q.produce([10, 10, 10, 10])
    const [a, b] = [await q.member("a"), await q.member("b")]
    await a.fetch("3 records, whole batches", { maxRecords: 3 })
    await a.fetch("3 records, strictly", { maxRecords: 3, ...recordLimit })
    await b.fetch("3 records, to the end of the batch", { maxRecords: 3 })
    await b.fetch("13 records, strictly", { maxRecords: 13, ...recordLimit })
    await a.ack("releases a batch", [[0, 9, release]])
    await b.fetch("4 released records, strictly", { maxRecords: 4, ...recordLimit })
    await b.fetch("released and new records", { maxRecords: 100, ...recordLimit })
    await q.produce([10])
    await b.fetch("version 1", { version: 1, maxRecords: 1 })
  }),

  onQueue("batch sizes", {}, async (q) => {
    await q.produce([4, 4, 4, 4, 4, 4, 4, 4, 4])
    const a = await q.member("a")
    await a.fetch("6 of 14", { maxRecords: 14, batchSize: 6, keepsRanges: true })
    await a.fetch("1 of 8", { maxRecords: 8, batchSize: 1, keepsRanges: true })
    await a.fetch("2 of 9, strictly", { maxRecords: 9, batchSize: 2, keepsRanges: true, ...recordLimit })
  }),

  onQueue("byte limits", {}, async (q) => {
    await q.produce([2, 2, 2, 2], { bytes: 1000 })
    const a = await q.member("a")
    await a.fetch("less than one batch", { maxBytes: 10 })
    await a.fetch("two and a half batches", { maxBytes: 5200 })
    await a.poll("more than there is", { minBytes: 100_000 })
  }),

  transactions("read_committed"),
  transactions("read_uncommitted"),

  onQueue("start at the latest offset", { group: { "auto.offset.reset": "latest" } }, async (q) => {
    await q.produce([3])
    const a = await q.member("a")
    await q.produce([2])
    await a.poll("fixes the start", { maxWaitMs: 2000 })
    await q.produce([2])
    await a.fetch("only new records")
  }),

  onQueue("start by duration", { group: { "auto.offset.reset": "by_duration:PT1H" } }, async (q) => {
    await q.produce([3], { timestamp: Date.now() - 2 * hourMs })
    await q.produce([3, 3], { timestamp: Date.now() - hourMs / 2 })
    await (await q.member("a")).fetch("the last hour")
  }),

  onQueue("deleted records", {}, async (q) => {
    await q.produce([5, 5, 5, 5])
    await deleteBefore(q, 2)
    const a = await q.member("a")
    await a.fetch("from the log start within a batch", { maxRecords: 8 })
    await a.ack("accepts one and releases others", [[2, 6, accept, release, release, release, release]])
    await deleteBefore(q, 12)
    await a.pollUntilDelivered("after the deletion")
    await a.ack("accepts deleted records that it holds", [[7, 9, accept]])
    await a.ack("accepts the rest", [[12, 19, accept]])
    await q.offsets("at the end")
  }),
]
