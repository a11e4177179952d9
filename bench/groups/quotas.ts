/**
 * Measures the rate of four producers that share a quota of 10 MB/s, and the latency of another client meanwhile.
 *
 * The first seconds are not measured, because Apache Kafka lets new clients send the bytes of ten seconds at once.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { alterClientQuotas } from "../../src/core/protocol/messages/alter-client-quotas.js"
import { alternate, type Context, onFreshServer } from "../context.js"
import { makeBatch } from "../make-batch.js"
import { inPhase } from "../measure.js"
import { fetchDuring } from "./tls.js"

const bytesPerSecond = 10e6
const partitions = 4
/** A value of 1000 bytes with the fields of its record. */
const recordBytes = 1010
const warmMs = 3000
const measuredMs = 10_000
const workerPath = fileURLToPath(new URL("../quota-worker.js", import.meta.url))

export const quotas = (context: Context): Promise<void> =>
  alternate(context, "quotas", (system) =>
    onFreshServer(context, system, async ({ port }, client) => {
      const entity = [{ entityType: "client-id", entityName: "limited" }]
      const ops = [{ key: "producer_byte_rate", value: bytesPerSecond, remove: false }]
      await client.request(alterClientQuotas, 1, { entries: [{ entity, ops }], validateOnly: false })
      await client.createTopic("load", partitions)
      await client.createTopic("one", 1)
      await client.append("one", 0, makeBatch(1, 1000))
      const p99During = async (ms: number) => (await fetchDuring(port, () => sleep(ms), { tls: false })).p99
      const stored = async () => {
        const ends = await client.endOffsets("load", partitions)
        return { bytes: recordBytes * ends!.reduce((sum, end) => sum + end), ms: performance.now() }
      }
      const load = context.processes.run(process.execPath, [workerPath, `${port}`, `${warmMs + measuredMs + 200}`])
      await p99During(warmMs)
      const before = await stored()
      const p99 = await inPhase(context, { row: "quota" }, () => p99During(measuredMs))
      const after = await stored()
      await load
      const rate = ((after.bytes - before.bytes) / (after.ms - before.ms)) * 1000
      context.samples.add("quota/error", system.name, 100 * Math.abs(rate / bytesPerSecond - 1))
      context.samples.add("quota/p99", system.name, p99)
      context.samples.add("quota/quiet-p99", system.name, await p99During(1000))
    }),
  )
