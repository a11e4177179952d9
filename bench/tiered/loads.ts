/** The loads of the suite: records of 1 KB for one partition, and reads from the broker and from the store. */
import { setTimeout as sleep } from "node:timers/promises"
import type { ListedObject, ObjectStore } from "../../src/core/env/objects.js"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { visitBatches } from "../fetched-batches.js"
import { makeBatch } from "../make-batch.js"
import { quantile } from "../../verify/harness/statistics.js"

const recordBytes = 1000
const requestsInFlight = 8
export const rangeBytes = 8 << 20
export const rangesInFlight = 4

export async function timedMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}

const inParallel = (count: number, loop: () => Promise<void>) => Promise.all(Array.from({ length: count }, loop))

/** Resolves with MB/s. */
export async function produceFast(client: WireClient, topic: string, bytes: number): Promise<number> {
  const batch = makeBatch(500, recordBytes)
  let sentBytes = 0
  const ms = await timedMs(() =>
    inParallel(requestsInFlight, async () => {
      while (sentBytes < bytes) {
        sentBytes += batch.length
        await client.append(topic, 0, batch)
      }
    }),
  )
  return sentBytes / ms / 1000
}

/** Sends a batch each millisecond. Resolves with the p99 in ms, from the time at which a batch was due. */
export async function produceSteadily(
  client: WireClient,
  topic: string,
  mbPerSecond: number,
  ms: number,
): Promise<number> {
  const batch = makeBatch(mbPerSecond, recordBytes)
  const latencies: Promise<number>[] = []
  for (const startMs = performance.now(); latencies.length < ms; await sleep(1))
    while (latencies.length < Math.min(ms, performance.now() - startMs)) {
      const dueMs = startMs + latencies.length
      latencies.push(client.append(topic, 0, batch).then(() => performance.now() - dueMs))
    }
  return quantile(await Promise.all(latencies), 0.99)!
}

/** One request at a time, with the sizes of a default consumer. Resolves with the bytes of the records before `end`. */
export async function fetchRange(client: WireClient, topic: string, start: number, end: number): Promise<number> {
  const limits = { maxWaitMs: 500, minBytes: 1, partitionMaxBytes: 1 << 20 }
  let bytes = 0
  for (let offset = start; offset < end; ) {
    const [answer] = await client.fetchAll(topic, [{ partition: 0, offset }], limits)
    offset = visitBatches(answer!.records, (_, at, batchEnd) => (bytes += batchEnd - at)) ?? offset
  }
  return bytes
}

/** Resolves with MB/s. */
export async function readObjects(store: ObjectStore, objects: readonly ListedObject[]): Promise<number> {
  const ranges = objects.flatMap(({ key, bytes }) =>
    Array.from({ length: Math.ceil(bytes / rangeBytes) }, (_, index) => ({
      key,
      position: index * rangeBytes,
      length: Math.min(rangeBytes, bytes - index * rangeBytes),
    })),
  )
  const next = ranges.values()
  const ms = await timedMs(() =>
    inParallel(rangesInFlight, async () => {
      const target = Buffer.allocUnsafeSlow(rangeBytes)
      for (const { key, position, length } of next) await store.get(key, position, target.subarray(0, length))
    }),
  )
  return ranges.reduce((sum, { length }) => sum + length, 0) / ms / 1000
}
