/**
 * Measures the latency of single records: from the producer's send until a waiting consumer has the record. All in-sync
 * replicas acknowledge it.
 *
 * In the row `latency`, the next record is sent when the last one was consumed and acknowledged. In `many-producers`,
 * records are sent at planned times (see `group-load/single-records.ts`). One warm broker of each system serves both.
 */
import { setTimeout as pause } from "node:timers/promises"
import { batchLastOffset } from "../../src/core/protocol/batch-header.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { type Context, onFreshServer } from "../context.js"
import { coordinatorReady } from "../group-load/coordinator.js"
import { whileSteady } from "../group-load/start-worker.js"
import type { SingleRecordsTask } from "../group-load/tasks.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { makeBatch } from "../../verify/harness/make-batch.js"
import { inPhase } from "../measure.js"
import { readingGroups } from "../rows.js"
import { quantile } from "../../verify/harness/statistics.js"
import { host, type Server, type System } from "../systems.js"
import { onWarmBrokers } from "../warm-brokers.js"
import { partitions } from "./stream.js"

const recordBytes = 100
/** The process of the load is new in each run, and its own code must be compiled during the lead-in. */
export const manyLoad = { producers: 100, recordsPerSecond: 20_000, groups: readingGroups, leadInSeconds: 2 } as const
const leadInRounds = 200

export function latency(context: Context): Promise<void> {
  const { quick, rows } = context
  return onWarmBrokers(context, "latency", context.systems, (system, ready) =>
    onFreshServer(context, system, async (server, client) => {
      await coordinatorReady(client)
      await client.createTopic("one", 1)
      // Only this load has enough requests to make both systems compile their code, so it warms them for both rows.
      const { onPhase: _, ...unobserved } = context
      for (let part = 0; part < (quick ? 1 : 3); part++)
        await whileSteady(unobserved, "many-producers", server, await manyTask(server, client, `warm${part}`, 6))
      await ready(async (index) => {
        // Otherwise the data of earlier runs in the page cache would be written to the disk during the measurement.
        settleDisk()
        if (rows.has("latency")) await oneAtATime(context, system, server, client)
        if (rows.has("many-producers"))
          await manyProducers(context, system, server, await manyTask(server, client, `run${index}`, quick ? 3 : 6))
      })
    }),
  )
}

async function manyTask(
  server: Server,
  client: WireClient,
  name: string,
  steadySeconds: number,
): Promise<SingleRecordsTask> {
  const topic = `many.${name}`
  await client.createTopic(topic, partitions)
  return { task: "single-records", port: server.port, topic, partitions, recordBytes, ...manyLoad, steadySeconds }
}

async function manyProducers(context: Context, system: System, server: Server, task: SingleRecordsTask): Promise<void> {
  const add = (figure: string, value: number | undefined) =>
    context.samples.add(`many-producers/${figure}`, system.name, value)
  const { cpu, seconds } = await whileSteady(context, "many-producers", server, task, (event) => {
    if (event.event !== "latencies") return
    add("p50", event.p50Ms)
    add("p99", event.p99Ms)
    add("generator-cores", event.cores)
  })
  add("cores", cpu === undefined ? undefined : cpu / seconds)
}

async function oneAtATime(context: Context, system: System, server: Server, producer: WireClient): Promise<void> {
  const consumer = await WireClient.connect({ host, port: server.port })
  const batch = makeBatch(1, recordBytes)
  let offset = (await consumer.endOffsets("one", 1))![0]!
  const send = async (rounds: number): Promise<number[]> => {
    const samples: number[] = []
    for (let round = 0; round < rounds; round++) {
      const consumed = consumeOne(consumer, offset)
      // Gives the fetch request time to leave, so that the consumer is already waiting when the record is sent.
      await pause(1)
      const started = performance.now()
      const acknowledged = producer.append("one", 0, batch)
      const received = consumed.then((next) => {
        samples.push(performance.now() - started)
        return next
      })
      offset = (await Promise.all([received, acknowledged]))[0]
    }
    return samples
  }
  const rounds = context.quick ? 1000 : 4000
  // The first run also warms the code that only this row uses, in the broker and in this process.
  await send(offset === 0 ? rounds : leadInRounds)
  const samples = await inPhase(context, { row: "latency" }, () => send(rounds))
  consumer.close()
  context.samples.add("latency/p50", system.name, quantile(samples, 0.5))
  context.samples.add("latency/p99", system.name, quantile(samples, 0.99))
}

async function consumeOne(consumer: WireClient, offset: number): Promise<number> {
  for (;;) {
    const limits = { maxWaitMs: 500, minBytes: 1, partitionMaxBytes: 1 << 20 }
    const [answer] = await consumer.fetchAll("one", [{ partition: 0, offset }], limits)
    if (answer !== undefined && answer.records.length > 0) return batchLastOffset(answer.records) + 1
  }
}
