/** Starts a cluster of two nodes with the probe, and reads their counts. */
import { existsSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import type { BrokerProcess, Settings } from "../../../verify/harness/broker-process.js"
import { Cluster, type ClusterNode } from "../../../verify/harness/cluster.js"
import { hangMs } from "../../../verify/harness/until.js"
import type { Counts } from "./columns.js"

export interface Run {
  readonly build: string
  /** For the data. The caller deletes it. */
  readonly directory: string
  /** What the probe counts. */
  readonly counts: "bytes" | "objects"
}

export interface ProbedNode {
  readonly broker: BrokerProcess
  /** Returns the counts of the probe since the last call. */
  takeCounts(): Promise<Counts>
}

export const [leaderId, followerId] = [1, 2]
const countsFile = "counts.json"

/** Heartbeats and fetches of metadata would be counted too, so they are rare. */
const quiet: Settings = {
  "broker.heartbeat.interval.ms": "10000",
  "broker.session.timeout.ms": "60000",
  "controller.quorum.fetch.timeout.ms": "60000",
  "replica.high.watermark.checkpoint.interval.ms": "60000",
}

function probed({ process: broker, folder }: ClusterNode): ProbedNode {
  const file = join(folder, countsFile)
  const takeCounts = async (): Promise<Counts> => {
    rmSync(file, { force: true })
    broker.child.kill("SIGUSR2")
    await broker.until("the probe has written its counts", () => existsSync(file), hangMs, 1)
    return JSON.parse(readFileSync(file, "utf8")) as Counts
  }
  return { broker, takeCounts }
}

/** The leader is also the only controller, so the background work of each node is the same in each run. */
export async function startNodes({
  build,
  directory,
  counts,
}: Run): Promise<[leader: ProbedNode, follower: ProbedNode]> {
  const cluster = await Cluster.create({
    count: 2,
    controllers: 1,
    home: directory,
    settings: { ...quiet, "ottla.hot.cache.bytes": "65536" },
    optionsOf({ folder }) {
      const parameters = new URLSearchParams({ file: join(folder, countsFile), counts })
      const probe = new URL(`./probe.js?${parameters}`, import.meta.url)
      // A compiler in another thread makes the optimized code depend on timing, and with it the allocated bytes.
      const nodeOptions = ["--no-concurrent-recompilation", "--import", probe.href]
      return { program: join(build, "dist", "ottla.js"), nodeOptions }
    },
  })
  await cluster.start()
  return [probed(cluster.node(leaderId)), probed(cluster.node(followerId))]
}
