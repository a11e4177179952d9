/** The loads of the benchmark of queues: workers that accept records, and workers that only hold them. */
import { randomBytes } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"
import { type Address, type WireClient, withClient } from "../../verify/harness/wire-client.js"
import { accept, batchOf, createQueue, joinGroup, leaveGroup, newMemberId, numbers } from "../../compat/share/setup.js"
import { lagOf, type Queue } from "../../compat/share/setup.js"
import { type Acknowledgement, Worker } from "../../compat/share/worker.js"
import { expect, expectEqual } from "../../compat/work.js"
import { deleteTopics } from "../../src/core/protocol/messages/delete-topics.js"
import { residentBytes, settleDisk } from "../../verify/harness/machine.js"
import { host, type Server, withCpu } from "../systems.js"

export const workerCount = 10
export const recordBytes = 1000
/** As in a batch of 16 KB, the default of Kafka's producer. */
export const recordsPerBatch = 16
/** All workers together stay below the default limit of 2,000 locks. */
export const recordsPerPoll = 160

/** "poll": acknowledgements go with the next ShareFetch. "commit": each has a request, and the worker waits for it. */
export type Mode = "poll" | "commit"

export interface Throughput {
  readonly recordsPerSecond: number
  readonly cpuMicrosPerRecord: number
}

const addressOf = ({ port }: Server): Address => ({ host, port })
const loadMs = 6000
const heldLockMs = 60_000

async function fill(client: WireClient, { name }: Queue, batches: readonly (readonly [number, Buffer])[]) {
  const pipelined = 200
  for (let at = 0; at < batches.length; at += pipelined) {
    const sent = batches.slice(at, at + pipelined).map(([partition, batch]) => client.produce(name, partition, batch))
    for (const { errorCode } of await Promise.all(sent)) expect(errorCode === 0, `Produce: error ${errorCode}`)
  }
}

async function initialize(client: WireClient, queue: Queue): Promise<void> {
  const memberId = newMemberId()
  await joinGroup(client, queue, memberId)
  await leaveGroup(client, queue, memberId)
}

/** Ends after the last record or after `loadMs`. The time ends when the last acknowledgement is confirmed. */
async function drain(server: Server, queue: Queue, mode: Mode, records: number) {
  const beganMs = performance.now()
  let [received, endedMs] = [0, 0]
  const work = async (worker: Worker) => {
    let pending: Acknowledgement[] = []
    while (received < records && performance.now() - beganMs < loadMs) {
      // A fetch that gets no records waits, which must not count if the others have taken the last ones.
      const deliveries = await worker.poll({ maxRecords: recordsPerPoll }, pending)
      received += deliveries.length
      pending = deliveries.map(({ offset }) => ({ offset, type: accept }))
      if (mode === "commit") for (const each of pending.splice(0)) await worker.acknowledge([each])
      if (deliveries.length > 0) endedMs = performance.now()
    }
    if (pending.length > 0) {
      await worker.acknowledge(pending)
      endedMs = performance.now()
    }
    worker.close()
    expect(worker.failures.count === 0, `a request of a worker has failed: ${worker.failures.last}`)
  }
  await Promise.all(numbers(workerCount).map(() => work(new Worker([addressOf(server)], queue))))
  return { received, ms: endedMs - beganMs }
}

export const throughput = (server: Server, name: string, mode: Mode, records: number): Promise<Throughput> =>
  withClient(addressOf(server), async (client) => {
    const queue = await createQueue(client, name)
    const batch = batchOf(numbers(recordsPerBatch).map(() => randomBytes(recordBytes)))
    await fill(
      client,
      queue,
      numbers(records / recordsPerBatch).map(() => [0, batch]),
    )
    await initialize(client, queue)
    settleDisk()
    const { result, cpu = Number.NaN } = await withCpu(server, () => drain(server, queue, mode, records))
    const { received, ms } = result
    expectEqual(await lagOf(client, queue), records - received, "the records that are left")
    await client.request(deleteTopics, 5, { topics: [], topicNames: [name], timeoutMs: 30_000 })
    return { recordsPerSecond: (1000 * received) / ms, cpuMicrosPerRecord: (1e6 * cpu) / received }
  })

export const heldPerPartition = 1000
export const heldPerBatch = 25
const settleMs = 1000

/** Writes the records for `hold`. */
export const prepareHolding = (server: Server, partitions: number): Promise<Queue> =>
  withClient(addressOf(server), async (client) => {
    const queue = await createQueue(client, "held", {
      partitions,
      group: { "record.lock.duration.ms": String(heldLockMs) },
    })
    const batch = batchOf(numbers(heldPerBatch).map(String))
    for (const _ of numbers(heldPerPartition / heldPerBatch))
      await fill(
        client,
        queue,
        numbers(partitions).map((partition) => [partition, batch]),
      )
    return queue
  })

/** Workers acquire all records. Resolves with the resident memory of the broker before and afterwards. */
export async function hold(server: Server, queue: Queue): Promise<{ beforeBytes: number; afterBytes: number }> {
  await sleep(settleMs)
  const beforeBytes = residentBytes(server.pid) ?? Number.NaN
  await withClient(addressOf(server), (client) => initialize(client, queue))
  const workers = numbers(workerCount).map(() => new Worker([addressOf(server)], queue))
  const beganMs = performance.now()
  for (let held = 0, turn = 0; held < queue.partitions * heldPerPartition; turn++) {
    const worker = workers[turn % workerCount]!
    const deliveries = await worker.poll({ maxRecords: queue.partitions * heldPerBatch, isStrict: true })
    const isLocked = deliveries.every(({ count }) => count === 1) && performance.now() - beganMs < heldLockMs
    expect(isLocked, `locks have ended after ${held} records: ${worker.failures.last}`)
    held += deliveries.length
  }
  await sleep(settleMs)
  const afterBytes = residentBytes(server.pid) ?? Number.NaN
  for (const worker of workers) worker.close()
  return { beforeBytes, afterBytes }
}
