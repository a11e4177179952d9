/**
 * Measures how fast three brokers store records of 1 KB, and their CPU time.
 *
 * There are six partitions of three replicas each, with acks=all and min.insync.replicas=2. One cluster of each system
 * serves all runs.
 */
import { logDirectoriesOf } from "../clusters.js"
import { type Context, onFreshCluster, warm } from "../context.js"
import type { Load } from "../generator.js"
import { measureLoad } from "../measure.js"
import { replicas } from "../rows.js"
import { deleteTopic, onWarmBrokers } from "../warm-brokers.js"

export const replicatedPartitions = 6
const recordBytes = 1000

export function replicated(context: Context): Promise<void> {
  const records = context.quick ? 600_000 : 2_000_000
  // The JIT compilers of three brokers share the processors: Kafka's rate rises by two thirds within the first half
  // minute.
  const warmLoads = context.quick ? 1 : 10
  const bytes = records * recordBytes
  return onWarmBrokers(context, "replicated", context.clusters, (system, ready) =>
    onFreshCluster(context, system, async (cluster, client) => {
      const port = cluster.node(1).address.port
      const withTopic = async (topic: string, work: (load: Load) => Promise<unknown>): Promise<void> => {
        await client.createTopic(topic, replicatedPartitions)
        await work({ port, topic, partitions: replicatedPartitions, records, recordBytes, acks: -1 })
        await deleteTopic(client, topic, logDirectoriesOf(cluster))
      }
      for (let index = 0; index < warmLoads; index++)
        await withTopic(`warm${index}`, (load) => context.generator.produce(load))
      await ready((index) =>
        withTopic(`run${index}`, (load) => {
          warm(context, bytes * replicas)
          const measured = { row: "replicated", system: system.name, servers: cluster.processes, bytes }
          return measureLoad(context, measured, () => context.generator.produce(load))
        }),
      )
    }),
  )
}
