/**
 * Produces or reads records in its own process, as fast as the broker allows.
 *
 * Sends prepared batches, and decodes only the headers of the batches that it reads. Takes a task as JSON and prints
 * the rate as JSON. A failed request or a missing record ends the process with an error.
 */
import { batchRecordCount } from "../src/core/protocol/batch-header.js"
import { WireClient } from "../verify/harness/wire-client.js"
import { visitBatches } from "./fetched-batches.js"
import type { LoadResult, WorkerTask } from "./generator.js"
import { makeBatch } from "../verify/harness/make-batch.js"
import { host as loopback } from "./systems.js"

const requestsInFlight = 5
const requestBytes = 256 << 10
/** librdkafka's default. */
const partitionMaxBytes = 1 << 20
const connectionsMax = 2

const hostOf = (task: WorkerTask): string => task.otherHost?.brokerAddress ?? loopback

async function produce(task: WorkerTask): Promise<LoadResult> {
  const perBatch = Math.max(1, Math.floor(requestBytes / task.recordBytes))
  const batch = makeBatch(perBatch, task.recordBytes)
  const client = await WireClient.connect({ host: hostOf(task), port: task.port }, task)
  const started = performance.now()
  let left = task.records
  let turn = 0
  const lane = async () => {
    while (left > 0) {
      const count = Math.min(left, perBatch)
      left -= count
      const partition = task.partitions[turn++ % task.partitions.length]!
      await client.append(task.topic, partition, count === perBatch ? batch : makeBatch(count, task.recordBytes), {
        acks: task.acks ?? 1,
      })
    }
  }
  await Promise.all(Array.from({ length: requestsInFlight }, lane))
  const seconds = (performance.now() - started) / 1000
  client.close()
  return { rate: task.records / seconds, seconds }
}

async function drain(task: WorkerTask): Promise<LoadResult> {
  const lookup = await WireClient.connect({ host: hostOf(task), port: task.port }, task)
  const ends = await lookup.endOffsets(task.topic, Math.max(...task.partitions) + 1)
  lookup.close()
  if (ends === undefined) throw new Error(`the partitions of ${task.topic} have no end offsets`)
  const groups = Array.from({ length: Math.min(connectionsMax, task.partitions.length) }, (_, group) =>
    task.partitions.filter((_partition, index) => index % connectionsMax === group),
  )
  let left = task.records
  const count = (bytes: Buffer, at: number): void => {
    left -= batchRecordCount(bytes, at)
  }
  const started = performance.now()
  await Promise.all(
    groups.map(async (partitions) => {
      const client = await WireClient.connect({ host: hostOf(task), port: task.port }, { ...task, reuseFrames: true })
      const tailRecords = task.tailBytes === undefined ? Infinity : Math.floor(task.tailBytes / task.recordBytes)
      const first = new Map(partitions.map((each) => [each, Math.max(0, ends[each]! - tailRecords)]))
      const next = new Map(first)
      while (left > 0) {
        const positions = partitions
          .map((partition) => ({ partition, offset: next.get(partition)! }))
          .filter(({ partition, offset }) => offset < ends[partition]!)
        if (positions.length === 0) break
        const answers = await client.fetchAll(task.topic, positions, { maxWaitMs: 500, minBytes: 1, partitionMaxBytes })
        for (const { partition, records } of answers) {
          const offset = visitBatches(records, count) ?? next.get(partition)!
          const again = task.tailBytes !== undefined && offset >= ends[partition]!
          next.set(partition, again ? first.get(partition)! : offset)
        }
      }
      client.close()
    }),
  )
  const seconds = (performance.now() - started) / 1000
  const records = task.records - left
  if (left > 0) throw new Error(`only ${records} of ${task.records} records were there`)
  return { rate: records / seconds, seconds }
}

const task = JSON.parse(process.argv[2]!) as WorkerTask
const result = await (task.task === "produce" ? produce(task) : drain(task))
process.stdout.write(JSON.stringify(result))
