/** Starts the brokers of each system for ordinary loads: one or three, on the local disk or on a cloud volume each. */
import { join } from "node:path"
import { nodeCount } from "../../verify/harness/cluster.js"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { until } from "../../verify/harness/until.js"
import { type ClusterSystem, logDirectoriesOf } from "../clusters.js"
import { type Context, onFreshCluster, onFreshServer } from "../context.js"
import { deletesSoon, type Server, type System } from "../systems.js"
import { withAllOpen } from "../warm-brokers.js"
import { onCloudVolumes } from "./cloud-volume.js"
import type { Shape } from "./shape.js"

export interface Brokers extends Pick<System, "name" | "title"> {
  readonly servers: readonly Server[]
  readonly logDirectories: readonly string[]
  readonly client: WireClient
}

type Ready = (brokers: Brokers) => Promise<void>

function openOne(context: Context, system: System, volumes: readonly string[], ready: Ready): Promise<void> {
  const { name, title } = system
  return onFreshServer(
    { ...context, directory: volumes[0] ?? context.directory },
    system.with({ settings: [deletesSoon, "group.initial.rebalance.delay.ms=0"] }),
    (server, client, path) => ready({ name, title, servers: [server], logDirectories: [path], client }),
  )
}

function openThree(
  context: Context,
  system: ClusterSystem,
  volumes: readonly string[],
  nodeBrokers: number,
  ready: Ready,
): Promise<void> {
  const { name, title } = system
  const folders = volumes.length > 0 ? volumes : undefined
  const create: ClusterSystem["create"] = (plan) => system.create({ ...plan, folders, nodeBrokers })
  return onFreshCluster(context, { ...system, create }, async (cluster, client) => {
    const count = nodeCount * nodeBrokers
    await until(`${count} brokers run`, async () => (await client.metadata([])).brokers.length === count)
    await ready({ name, title, servers: cluster.processes, logDirectories: logDirectoriesOf(cluster), client })
  })
}

/** `work` gets the systems that have started. All `shapes` need the same disk and the same number of brokers. */
export function onBrokersFor(
  context: Context,
  shapes: readonly Shape[],
  work: (all: readonly Brokers[]) => Promise<void>,
): Promise<void> {
  const { nodeBrokers, isCloud } = shapes[0]!
  const isCluster = nodeBrokers > 0
  const open = (system: System | ClusterSystem, ready: Ready): Promise<void> => {
    const on = (volumes: readonly string[]): Promise<void> =>
      "create" in system
        ? openThree(context, system, volumes, nodeBrokers, ready)
        : openOne(context, system, volumes, ready)
    const folders = Array.from({ length: isCluster ? nodeCount : 1 }, (_, id) =>
      join(context.directory, `${system.name}-cloud-${id}`),
    )
    return isCloud ? onCloudVolumes(folders, on) : on([])
  }
  const title = `${isCloud ? "cloud" : "ordinary"}, ${isCluster ? `${nodeCount * nodeBrokers} brokers` : "one broker"}`
  // A node of Apache Kafka has one broker.
  const clusters = context.clusters.filter(({ name }) => nodeBrokers === 1 || name === "ottla")
  return withAllOpen<System | ClusterSystem, Brokers>(
    context,
    title,
    isCluster ? clusters : context.systems,
    open,
    work,
  )
}
