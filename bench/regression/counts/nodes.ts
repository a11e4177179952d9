/** Starts a cluster of two nodes with the probe, and reads their counts. */
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess, type Settings } from "../../../verify/harness/broker-process.js"
import { freePort } from "../../../verify/harness/free-port.js"
import { voterSettings } from "../../../verify/harness/kafka-process.js"
import { until } from "../../../verify/harness/until.js"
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

/** Heartbeats and fetches of metadata would be counted too, so they are rare. */
const quiet: Settings = {
  "broker.heartbeat.interval.ms": "10000",
  "broker.session.timeout.ms": "60000",
  "controller.quorum.fetch.timeout.ms": "60000",
  "replica.high.watermark.checkpoint.interval.ms": "60000",
}

async function startNode({ build, directory, counts }: Run, port: number, settings: Settings): Promise<ProbedNode> {
  const folder = join(directory, `node-${settings["node.id"]}`)
  mkdirSync(folder, { recursive: true })
  const file = join(folder, "counts.json")
  const probe = new URL(`./probe.js?${new URLSearchParams({ file, counts })}`, import.meta.url)
  const broker = await BrokerProcess.start({
    program: join(build, "dist", "ottla.js"),
    port,
    dataDirectory: join(folder, "data"),
    settings,
    // A compiler in another thread makes the optimized code depend on timing, and with it the allocated bytes.
    nodeOptions: ["--no-concurrent-recompilation", "--import", probe.href],
  })
  const isWritten = (): boolean => {
    broker.expectAlive()
    return existsSync(file)
  }
  const takeCounts = async (): Promise<Counts> => {
    rmSync(file, { force: true })
    broker.child.kill("SIGUSR2")
    await until("the probe has written its counts", isWritten, { everyMs: 1 })
    return JSON.parse(readFileSync(file, "utf8")) as Counts
  }
  return { broker, takeCounts }
}

/** The leader is also the only controller, so the background work of each node is the same in each run. */
export async function startNodes(run: Run): Promise<readonly [leader: ProbedNode, follower: ProbedNode]> {
  const voter = { nodeId: leaderId, port: await freePort(), controllerPort: await freePort() }
  const settings = { ...voterSettings(voter, [voter]), ...quiet, "ottla.hot.cache.bytes": "65536" }
  const port = await freePort()
  const listeners = `PLAINTEXT://127.0.0.1:${port}`
  const own = { "process.roles": "broker", "node.id": String(followerId), listeners, "advertised.listeners": listeners }
  return Promise.all([startNode(run, voter.port, settings), startNode(run, port, { ...settings, ...own })])
}
