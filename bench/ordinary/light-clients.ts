/**
 * Sends single records to a cluster at a fixed rate, and measures the time from each send until a consumer has it.
 *
 * A record is sent when it is due, also if earlier ones are not acknowledged. The clients need little CPU, so that
 * three brokers fit on the same machine. The consumer has a fetch session with each leader, as Kafka's consumer has.
 */
import { setTimeout as pause } from "node:timers/promises"
import { zeroUuid } from "../../src/core/base/ids.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { BrokerError, versions, WireClient } from "../../verify/harness/wire-client.js"
import { visitBatches } from "../fetched-batches.js"
import { quantile } from "../../verify/harness/statistics.js"
import { host } from "../systems.js"
import { orderBatches } from "./orders.js"
import { preparedRequests } from "./requests.js"
import type { Run, Shape } from "./shape.js"

/** Sending waits while the records of this time are under way. So an overloaded cluster shows a lower rate. */
const backlogSecondsMax = 0.5
const deliveryMsMax = 60_000

interface Position {
  readonly partition: number
  readonly fetchOffset: number
}

/** Calls `onBatch` with the partition of each new batch. Rejects when the client is closed. */
async function follow(
  client: WireClient,
  topic: string,
  from: readonly Position[],
  onBatch: (partition: number) => void,
): Promise<never> {
  for (let changed = from, sessionId = 0, sessionEpoch = 0; ; sessionEpoch++) {
    const partitions = changed.map(({ partition, fetchOffset }) => ({
      partition,
      fetchOffset,
      partitionMaxBytes: 1 << 20,
    }))
    const topics = partitions.length === 0 ? [] : [{ topic, topicId: zeroUuid, partitions }]
    const request = { maxWaitMs: 500, minBytes: 1, sessionId, sessionEpoch, topics, forgottenTopicsData: [] }
    const response = await client.request(fetch, versions.fetch, request)
    const answers = response.responses.flatMap((each) => each.partitions)
    for (const { errorCode } of [response, ...answers])
      if (errorCode !== 0) throw new BrokerError(`fetch from ${topic}`, errorCode)
    sessionId = response.sessionId
    changed = answers.flatMap(({ partitionIndex: partition, records }) => {
      const fetchOffset = records === null ? undefined : visitBatches(records as Buffer, () => onBatch(partition))
      return fetchOffset === undefined ? [] : [{ partition, fetchOffset }]
    })
  }
}

export function lightClients(shape: Shape, topic: string, admin: WireClient): Run {
  const send = preparedRequests(topic, shape.partitions, orderBatches(shape, 1))
  return async (seconds, measured) => {
    const clients: WireClient[] = []
    /** A partition has its own producer, so its records arrive in the order of `sentMs`. */
    const routes: { readonly producer: WireClient; readonly sentMs: number[] }[] = []
    const latenciesMs: number[] = []
    const onBatch = (partition: number): void => {
      latenciesMs.push(performance.now() - routes[partition]!.sentMs.shift()!)
    }
    let failure: unknown
    const fail = (error: unknown): void => {
      failure ??= error
    }
    try {
      const { brokers, topics } = await admin.metadata([topic])
      for (const { nodeId, port } of brokers) {
        const led = topics[0]!.partitions.flatMap((each) => (each.leaderId === nodeId ? [each.partitionIndex] : []))
        if (led.length === 0) continue
        const own = await Promise.all(Array.from({ length: 1 + led.length }, () => WireClient.connect({ host, port })))
        clients.push(...own)
        const consumer = own.pop()!
        const ends = await consumer.endOffsets(
          topic,
          led.sort((a, b) => a - b),
        )
        if (ends === undefined) throw new Error(`broker ${nodeId} does not lead its partitions of ${topic}`)
        for (const [index, each] of led.entries()) routes[each] = { producer: own[index]!, sentMs: [] }
        const from = led.map((partition, index) => ({ partition, fetchOffset: ends[index]! }))
        follow(consumer, topic, from, onBatch).catch(fail)
      }
      await measured(async () => {
        let sent = 0
        const startMs = performance.now()
        for (let elapsedMs = 0; elapsedMs < seconds * 1000 || latenciesMs.length < sent; await pause(1)) {
          elapsedMs = performance.now() - startMs
          if (failure !== undefined) throw failure
          if (elapsedMs > seconds * 1000 + deliveryMsMax)
            throw new Error(`only ${latenciesMs.length} of ${sent} records arrived`)
          const due = elapsedMs < seconds * 1000 ? (elapsedMs * shape.amount) / 1000 : 0
          for (; sent < Math.min(due, latenciesMs.length + backlogSecondsMax * shape.amount); sent++) {
            const { producer, sentMs } = routes[sent % shape.partitions]!
            sentMs.push(performance.now())
            send(producer, sent).catch(fail)
          }
        }
        const took = (performance.now() - startMs) / 1000
        return { records: sent, seconds: took, p50Ms: quantile(latenciesMs, 0.5)!, p99Ms: quantile(latenciesMs, 0.99)! }
      })
    } finally {
      for (const client of clients) client.close()
    }
  }
}
