/**
 * Measures a cluster of three brokers with ten thousand partitions, each with three replicas.
 *
 * Measures the time to create them, CPU and memory use without load, the throughput of another topic, and restarts. All
 * steps share one cluster, except the throughput without these partitions. Only Ottla is measured, because the targets
 * are fixed numbers and not ratios to Apache Kafka.
 */
import { type Topic, type WireClient, withClient } from "../../verify/harness/wire-client.js"
import { type Context, byTurns, onFreshCluster, warm } from "../context.js"
import { type Servers, stopTogether } from "../clusters.js"
import { dropCaches, cpuSeconds, residentBytes } from "../../verify/harness/machine.js"
import { inPhase } from "../measure.js"
import { replicas } from "../rows.js"
import { replicatedPartitions } from "./replicated.js"
import { median } from "../../verify/harness/statistics.js"

const topics: readonly Topic[] = Array.from({ length: 10 }, (_, index) => ({ name: `many-${index}`, partitions: 1000 }))
const recordBytes = 1000
const loads = 3

/** The questions are load too, so they are not frequent. */
const whole = { inSync: true, everyMs: 100 }
const phase = { row: "many-replicas" }

export async function manyReplicas(context: Context): Promise<void> {
  const [own] = context.clusters
  await byTurns(context, "many-replicas", [own!], async (system) => {
    const add = (figure: string, value: number | undefined) =>
      context.samples.add(`many-replicas/${figure}`, system.name, value)
    const timed = async (work: () => Promise<unknown>): Promise<number> => {
      const started = performance.now()
      await inPhase(context, phase, work)
      return performance.now() - started
    }
    let alone = Number.NaN
    await onFreshCluster(context, system, async (cluster, client) => {
      alone = await rateAfterWarming(context, cluster, client)
    })
    await onFreshCluster(context, system, async (cluster, client) => {
      add("create", await timed(() => create(client)))
      await idle(context, cluster, add)
      const among = await rateAfterWarming(context, cluster, client)
      add("alone/rate", alone)
      add("among/rate", among)
      add("rate", among / alone)
      add("stop", await timed(() => stopTogether(cluster)))
      add("start", await timed(() => startAgain(context, cluster)))
      await cluster.kill()
      add("start-killed", await timed(() => startAgain(context, cluster)))
    })
  })
}

async function create(client: WireClient): Promise<void> {
  for (const { name, partitions } of topics) await client.requestTopic(name, partitions, {}, replicas)
  await client.untilServed(topics, whole)
}

/** Measures the broker with the highest use, after the work that follows the creation has ended. */
async function idle(
  context: Context,
  { processes: servers }: Servers,
  add: (figure: string, value: number | undefined) => void,
): Promise<void> {
  const [settleMs, watchMs] = context.quick ? [10_000, 20_000] : [70_000, 60_000]
  const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
  await pause(settleMs)
  const before = servers.map(({ pid }) => cpuSeconds(pid))
  await inPhase(context, phase, () => pause(watchMs))
  const cores = servers.map(({ pid }, index) => ((cpuSeconds(pid) ?? NaN) - (before[index] ?? NaN)) / (watchMs / 1000))
  add("cores", Math.max(...cores))
  add("resident", Math.max(...servers.map(({ pid }) => (residentBytes(pid) ?? NaN) / 1e6)))
}

async function startAgain(context: Context, cluster: Servers): Promise<void> {
  const reason = dropCaches()
  if (reason !== undefined) context.samples.skipped.set("many-replicas, from a cold page cache", reason)
  await cluster.start()
  await withClient(cluster.node(1).address, (client) => client.untilServed(topics, whole))
}

async function rateAfterWarming(context: Context, cluster: Servers, client: WireClient): Promise<number> {
  await client.createTopic("load", replicatedPartitions)
  const load = {
    port: cluster.node(1).address.port,
    topic: "load",
    partitions: replicatedPartitions,
    recordBytes,
    acks: -1,
  }
  await context.generator.produce({ ...load, records: 300_000, acks: -1 })
  return rate(context, cluster)
}

/** Median of a few short loads, because single results vary by more than the difference that is measured. */
async function rate(context: Context, cluster: Servers): Promise<number> {
  const records = context.quick ? 400_000 : 600_000
  const rates: number[] = []
  for (let index = 0; index < loads; index++) {
    warm(context, records * recordBytes * replicas)
    const load = {
      port: cluster.node(1).address.port,
      topic: "load",
      partitions: replicatedPartitions,
      records,
      recordBytes,
    }
    rates.push((await context.generator.produce({ ...load, acks: -1 })).rate)
  }
  return median(rates)!
}
