/** Runs one load for transactions or compaction: takes a task as JSON, and prints the result as JSON. */
import { Client } from "../../src/client/index.js"
import { quantile } from "../../verify/harness/statistics.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { host } from "../systems.js"
import { Errors, errorByCode } from "../../src/core/protocol/errors.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import {
  type CommitTask,
  type CopyTask,
  type FillKeysTask,
  type FillTask,
  type ProbeTask,
  type ReadTask,
  type StoreIdsTask,
  storedId,
  type TransactionResult,
  type TransactionTask,
} from "./tasks.js"

const commitEveryMs = 100
const pollRecordsMax = 5_000
const storingConnections = 200
const initProducerIdVersion = 4
const retryMs = 20
/** A prime number, so that the versions of a key are far apart and every key gets as many. */
const keyStep = 7_919

const task = JSON.parse(process.argv[2]!) as TransactionTask
const client = new Client({ bootstrap: `${host}:${task.port}`, logger: {} })

async function commit({ topic, partitions, producers, warmSeconds, seconds }: CommitTask): Promise<TransactionResult> {
  const times: number[] = []
  let count = 0
  const beganMs = performance.now() + warmSeconds * 1000
  const endMs = beganMs + seconds * 1000
  const value = Buffer.alloc(100, "x")
  await Promise.all(
    Array.from({ length: producers }, async (_, index) => {
      const producer = client.producer({ transactionalId: `bench-${index}`, lingerMs: 0 })
      while (performance.now() < endMs) {
        const transaction = await producer.begin()
        await transaction.send({ topic, partition: index % partitions, value })
        const startedMs = performance.now()
        await transaction.commit()
        count++
        if (startedMs >= beganMs) times.push(performance.now() - startedMs)
      }
    }),
  )
  return { rate: times.length / seconds, count, p99Ms: quantile(times, 0.99) }
}

async function copy({ from, to, group, records, isTransactional }: CopyTask): Promise<TransactionResult> {
  const consumer = client.consumer({ groupId: group, topics: [from], from: "earliest", autoCommit: false })
  const first = await consumer.poll({ max: 1, timeoutMs: 60_000 })
  consumer.seek(from, first[0]!.partition, first[0]!.offset)
  let count = 0
  const startedMs = performance.now()
  if (isTransactional) {
    const producer = client.producer({ transactionalId: group })
    const over = new AbortController()
    const options = { commitIntervalMs: commitEveryMs, max: pollRecordsMax, signal: over.signal }
    await producer.process(
      consumer,
      async (batch, transaction) => {
        await transaction.sendAll(batch.map(({ partition, key, value }) => ({ topic: to, partition, key, value })))
        count += batch.length
        if (count >= records) over.abort()
      },
      options,
    )
  } else {
    const producer = client.producer()
    let committedMs = startedMs
    while (count < records) {
      const batch = await consumer.poll({ max: pollRecordsMax, timeoutMs: 1_000 })
      await producer.sendAll(batch.map(({ partition, key, value }) => ({ topic: to, partition, key, value })))
      count += batch.length
      if (performance.now() - committedMs < commitEveryMs && count < records) continue
      await consumer.commit()
      committedMs = performance.now()
    }
  }
  return { rate: count / ((performance.now() - startedMs) / 1000), count }
}

async function fill(wanted: FillTask): Promise<TransactionResult> {
  const { topic, partitions, transactions, recordsEach, recordBytes, abortedEvery } = wanted
  const producer = client.producer({ transactionalId: "bench-fill", batchBytes: 256 << 10 })
  const value = Buffer.alloc(recordBytes, "x")
  const startedMs = performance.now()
  for (let number = 1; number <= transactions; number++) {
    const transaction = await producer.begin()
    await transaction.sendAll(
      Array.from({ length: recordsEach }, (_, index) => ({ topic, partition: index % partitions, value })),
    )
    await (number % abortedEvery === 0 ? transaction.abort() : transaction.commit())
  }
  const count = transactions * recordsEach
  return { rate: count / ((performance.now() - startedMs) / 1000), count }
}

async function read({ topic, isolationLevel, records }: ReadTask): Promise<TransactionResult> {
  const consumer = client.consumer({ topics: [topic], from: "earliest", isolationLevel })
  let count = (await consumer.poll({ max: 1, timeoutMs: 60_000 })).length
  const startedMs = performance.now()
  while (count < records) count += (await consumer.poll({ max: pollRecordsMax, timeoutMs: 1_000 })).length
  return { rate: count / ((performance.now() - startedMs) / 1000), count }
}

async function storeIds({ port, ids }: StoreIdsTask): Promise<TransactionResult> {
  let next = 0
  const store = async () => {
    const connection = await WireClient.connect({ host, port })
    while (next < ids) {
      const request = { transactionalId: storedId(next++), transactionTimeoutMs: 60_000 }
      for (;;) {
        const { errorCode } = await connection.request(initProducerId, initProducerIdVersion, request)
        if (errorCode === Errors.NONE) break
        if (errorByCode(errorCode)?.retriable !== true) throw new Error(`InitProducerId: error ${errorCode}`)
        await new Promise((resolve) => setTimeout(resolve, retryMs))
      }
    }
    connection.close()
  }
  // The first search for a coordinator creates the topic of the transactional ids.
  const first = client.producer({ transactionalId: "first" })
  await (await first.begin()).abort()
  const startedMs = performance.now()
  await Promise.all(Array.from({ length: storingConnections }, store))
  return { rate: ids / ((performance.now() - startedMs) / 1000), count: ids }
}

async function fillKeys({ topic, records, keys, recordBytes }: FillKeysTask): Promise<TransactionResult> {
  const producer = client.producer({ batchBytes: 256 << 10 })
  const value = Buffer.alloc(recordBytes, "x")
  const startedMs = performance.now()
  for (let first = 0; first < records; first += pollRecordsMax)
    await producer.sendAll(
      Array.from({ length: Math.min(pollRecordsMax, records - first) }, (_, index) => ({
        ...{ topic, partition: 0, key: `key-${((first + index) * keyStep) % keys}`, value },
      })),
    )
  return { rate: records / ((performance.now() - startedMs) / 1000), count: records }
}

async function probe({ topic, seconds }: ProbeTask): Promise<TransactionResult> {
  const producer = client.producer({ lingerMs: 0 })
  const times: number[] = []
  for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs; ) {
    const startedMs = performance.now()
    await producer.send({ topic, value: "x" })
    times.push(performance.now() - startedMs)
  }
  return { rate: times.length / seconds, count: times.length, p99Ms: quantile(times, 0.99) }
}

const run = { commit, copy, fill, read, "store-ids": storeIds, "fill-keys": fillKeys, probe }[task.task] as (
  task: TransactionTask,
) => Promise<TransactionResult>
process.stdout.write(JSON.stringify(await run(task)))
process.exit(0)
