/**
 * Measures the CPU time, the elapsed time and the memory of two builds for one row.
 *
 * Each pair has new brokers, because the CPU time of equal processes differs by some percent for their whole life. The
 * brokers of both builds run at the same time and get the load in short turns, so that other programs on the machine
 * disturb both equally.
 */
import { type Context, onFreshCluster, onFreshServer, warm } from "../context.js"
import { drain, type Load } from "../generator.js"
import { partitions } from "../groups/stream.js"
import { residentBytes } from "../../verify/harness/machine.js"
import { type Flood, prepareFlood } from "../ordinary/flood.js"
import { shapeOf } from "../ordinary/shape.js"
import { type Server, withCpuOf } from "../systems.js"
import type { Row } from "./rows.js"

/** Indexes of the builds in the order of their turns. A steady change of the machine's speed affects both equally. */
const turns = [0, 1, 1, 0, 0, 1] as const
const turnsOfEach = turns.length / 2
const [topic, newerTopic] = ["load", "newer"]

/** The running brokers of one build. */
interface Target {
  readonly context: Context
  readonly servers: readonly Server[]
  readonly load: Omit<Load, "records">
  readonly flood?: Flood | undefined
}

/** The memory is that of all brokers after the load. */
export type Costs = Readonly<Record<"CPU-s/GB" | "s/GB" | "resident MB", number>>

/** Each context has the system, the cluster and the folder of one build. */
export function measurePair(row: Row, first: Context, second: Context): Promise<readonly [Costs, Costs]> {
  return onTarget(row, first, (one) =>
    onTarget(row, second, async (other) => {
      const targets = [one, other] as const
      for (const target of targets) await prepare(row, target)
      const seconds: [number, number] = [0, 0]
      // Both are measured during all turns. This includes work that a broker does after its last response.
      const outer = await withCpuOf(one.servers, () =>
        withCpuOf(other.servers, async () => {
          for (const index of turns) seconds[index] += await takeTurn(row, targets[index])
        }),
      )
      return [costsOf(row, one, outer.cpu, seconds[0]), costsOf(row, other, outer.result.cpu, seconds[1])]
    }),
  )
}

function costsOf(row: Row, { servers }: Target, cpuSeconds: number | undefined, seconds: number): Costs {
  if (cpuSeconds === undefined) throw new Error(`${row.name}: a broker ended during the measurement`)
  const gigabytes = (row.turnBytes * turnsOfEach) / 1e9
  const resident = servers.reduce((sum, { pid }) => sum + (residentBytes(pid) ?? Number.NaN), 0)
  return { "CPU-s/GB": cpuSeconds / gigabytes, "s/GB": seconds / gigabytes, "resident MB": resident / 1e6 }
}

async function onTarget<T>(row: Row, context: Context, work: (target: Target) => Promise<T>): Promise<T> {
  const { recordBytes } = row
  let result: T | undefined
  if (row.replicas === 1)
    await onFreshServer(context, context.systems[0]!, async (server, client) => {
      const shape = shapeOf(row.name)
      await client.createTopic(topic, shape?.partitions ?? partitions)
      await client.createTopic(newerTopic, partitions)
      const flood = shape && prepareFlood(shape, topic)
      result = await work({
        context,
        servers: [server],
        flood,
        load: { port: server.port, topic, partitions, recordBytes },
      })
    })
  else
    await onFreshCluster(context, context.clusters[0]!, async ({ processes: servers }, client) => {
      // The load generator sends to one broker. So the topic has one partition.
      await client.createTopic(topic, 1)
      const port = (await client.leader(topic, 0)).address.port
      result = await work({ context, servers, load: { port, topic, partitions: 1, recordBytes, acks: -1 } })
    })
  return result!
}

/** Stores the records that the row reads, and warms the brokers with one turn. */
async function prepare(row: Row, target: Target): Promise<void> {
  const { context, load } = target
  if (row.reads !== undefined) {
    const { storedBytes, newerBytes } = row.reads
    await context.generator.produce({ ...load, records: storedBytes / row.recordBytes })
    if (newerBytes > 0)
      await context.generator.produce({ ...load, topic: newerTopic, records: newerBytes / row.recordBytes })
  }
  await runLoad(row, target)
}

/** Returns the seconds that the load took. */
async function takeTurn(row: Row, target: Target): Promise<number> {
  if (row.reads === undefined) warm(target.context, row.turnBytes * row.replicas)
  return (await runLoad(row, target)).seconds
}

function runLoad(row: Row, { context, load, flood }: Target): Promise<{ readonly seconds: number }> {
  const whole: Load = { ...load, records: row.turnBytes / row.recordBytes }
  if (flood !== undefined) return flood(load.port, whole)
  if (row.reads === undefined) return context.generator.produce(whole)
  return drain(whole, row.reads.storedBytes / load.partitions)
}
