/**
 * Measures how long a restarted broker needs to get all missing records while the other brokers serve clients.
 *
 * A light load runs at the same time. Its latency is reported with and without the follower that catches up.
 */
import { until } from "../../verify/harness/until.js"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { byTurns, type Context, keepWarm, onFreshCluster } from "../context.js"
import type { Cluster, ClusterSystem } from "../clusters.js"
import { dropCaches, settleDisk } from "../../verify/harness/machine.js"
import { makeBatch } from "../make-batch.js"
import { inPhase } from "../measure.js"
import { repeatDuring } from "../repeat-during.js"
import { catchUpBytes } from "../rows.js"
import { quantile } from "../../verify/harness/statistics.js"
import { copyLimit } from "./limits.js"
import { replicatedPartitions } from "./replicated.js"

const recordBytes = 1000
const away = 3
const acksAll = -1
/** Interval of the light load in ms. Each time it sends one record. */
const lightEveryMs = 5
/** The questions are load too, so they are not frequent. */
const caughtUp = { inSync: true, withinMs: 600_000, everyMs: 50 }

export function catchUp(context: Context): Promise<void> {
  const turns = context.clusters.map((system) => ({ title: system.title, run: () => fillAndMeasure(context, system) }))
  // The rate of a shared disk can change by a third within minutes, so the limit alternates with the systems.
  if (context.rows.has("limit-copy")) turns.unshift({ title: "limit-copy", run: () => copyLimit(context) })
  return byTurns(context, "catch-up", turns, ({ run }) => run())
}

function fillAndMeasure(context: Context, system: ClusterSystem): Promise<void> {
  const bytes = catchUpBytes(context.quick)
  return onFreshCluster(context, system, async (cluster, client) => {
    await client.createTopic("load", replicatedPartitions)
    await client.createTopic("light", 1)
    const load = { port: cluster.ports[0]!, topic: "load", partitions: replicatedPartitions, recordBytes }
    await context.generator.produce({ ...load, records: 300_000, acks: acksAll })
    await cluster.stop([away])
    await context.generator.produce({ ...load, records: bytes / recordBytes, acks: acksAll })
    await measure(context, system, cluster, client, bytes)
  })
}

async function measure(
  context: Context,
  system: ClusterSystem,
  cluster: Cluster,
  client: WireClient,
  bytes: number,
): Promise<void> {
  // Earlier writes that are still in flight to the disk would increase the measured latency.
  settleDisk()
  // The page cache does not hold the replicas of 10 GB on most machines. This makes all machines and sizes equal.
  dropCaches()
  const light = new LightLoad(client)
  // Without pauses, so that the brokers get enough requests to compile their code.
  await light.run(() => new Promise((resolve) => setTimeout(resolve, context.quick ? 2000 : 8000)), 0)
  const alone = await light.run(() => new Promise((resolve) => setTimeout(resolve, 5000)))
  const release = await keepWarm(context, bytes)
  let seconds = 0
  const beside = await light.run(async () => {
    const started = cluster.start([away])
    // Measures only the catch-up, not the start of the broker. The catch-up begins when the controller unfences the
    // broker.
    await until("the broker is back", async () => (await client.metadata([])).brokers.length === 3, { everyMs: 2 })
    release()
    const began = performance.now()
    const topics = [{ name: "load", partitions: replicatedPartitions }]
    await inPhase(context, { row: "catch-up", bytes }, () => client.untilServed(topics, caughtUp))
    seconds = (performance.now() - began) / 1000
    await started
  })
  const add = (figure: string, value: number | undefined) =>
    context.samples.add(`catch-up/${figure}`, system.name, value)
  add("rate", bytes / 1e6 / seconds)
  add("alone/p99", quantile(alone, 0.99))
  add("beside/p99", quantile(beside, 0.99))
}

class LightLoad {
  readonly #batch = makeBatch(1, recordBytes)

  constructor(private readonly client: WireClient) {}

  /** Runs `work` and meanwhile sends single records. Resolves with their latencies in ms. */
  async run(work: () => Promise<unknown>, everyMs: number = lightEveryMs): Promise<number[]> {
    const samples: number[] = []
    const leader = await this.client.leader("light", 0)
    await repeatDuring(work(), async () => {
      const started = performance.now()
      await leader.append("light", 0, this.#batch)
      const took = performance.now() - started
      samples.push(took)
      if (took < everyMs) await new Promise((resolve) => setTimeout(resolve, everyMs - took))
    })
    return samples
  }
}
