/**
 * Measures one row: starts and warms each system, and runs the other work beside the light stream.
 *
 * The stream runs in windows until the work has ended, and the worst window counts. Over the whole time, work that is
 * slower would get a better p99.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { settleDisk } from "../../verify/harness/machine.js"
import { until } from "../../verify/harness/until.js"
import { type ClusterSystem, logDirectoriesOf } from "../clusters.js"
import { onFreshCluster, onFreshServer } from "../context.js"
import { type Send, unreadRecordsMax, withClients } from "../mission/clients.js"
import type { Outcome } from "../ordinary/shape.js"
import { repeatDuring } from "../repeat-during.js"
import { deletesSoon, host, type Server, type System } from "../systems.js"
import { onWarmBrokers, removeTopic } from "../warm-brokers.js"
import type { Row, Site, Suite } from "./contract.js"
import { topic, untilFreed } from "./other-topic.js"
import type { Pauses } from "./probe.js"

export const light = { topic: "light", partitions: 30, rate: 500 } as const
const warmUp = { rate: 2000, seconds: 6 } as const
const settleSeconds = 1

export interface Candidate {
  readonly title: string
  readonly one: System
  readonly three: ClusterSystem
}

export type Figures = Readonly<Record<"p50Ms" | "p99Ms" | "speed" | keyof Pauses, number | undefined>>

/** The options of Node.js that load the probe. */
export const probeOptions = ({ directory }: Suite): string[] => [
  "--import",
  new URL(`./probe.js?${new URLSearchParams({ folder: directory })}`, import.meta.url).href,
]

async function switchProbe({ directory }: Suite, { pid }: Server): Promise<Pauses> {
  const file = join(directory, `${pid}.json`)
  rmSync(file, { force: true })
  process.kill(pid, "SIGUSR2")
  await until("the probe has answered", () => existsSync(file), { everyMs: 5 })
  return JSON.parse(readFileSync(file, "utf8")) as Pauses
}

const largest = (values: readonly number[]): number | undefined => (values.length > 0 ? Math.max(...values) : undefined)

async function runOnce(row: Row, site: Site, send: Send, hasProbe: boolean): Promise<Figures> {
  const { suite, client, logDirectories } = site
  const windows: Outcome[] = []
  let pauses: readonly Pauses[] = []
  let speed: number | undefined
  await row.run(site, async (work) => {
    settleDisk(logDirectories)
    // The preparation may have moved leaders, or left work in the broker.
    await send(light.rate, settleSeconds)
    const probed = hasProbe ? (site.cluster?.processes ?? [site.server]) : []
    const switchProbes = (): Promise<Pauses[]> => Promise.all(probed.map((server) => switchProbe(suite, server)))
    await switchProbes()
    const working = work()
    await repeatDuring(working, async () => windows.push(await send(light.rate, suite.seconds)))
    speed = await working
    pauses = await switchProbes()
  })
  if ((await client.partitionCount(topic)) !== undefined) await removeTopic(client, topic, logDirectories)
  await untilFreed(site)
  return {
    p50Ms: largest(windows.map(({ p50Ms }) => p50Ms!)),
    p99Ms: largest(windows.map(({ p99Ms }) => p99Ms!)),
    longestTurnMs: largest(pauses.map(({ longestTurnMs }) => longestTurnMs)),
    fullCollections: largest(pauses.map(({ fullCollections }) => fullCollections)),
    speed,
  }
}

async function onSite(
  suite: Suite,
  row: Row,
  candidate: Candidate,
  work: (site: Site) => Promise<void>,
): Promise<void> {
  const own = { ...suite, directory: mkdtempSync(join(suite.directory, "site-")) }
  if (row.needsCluster)
    return onFreshCluster(own, candidate.three, (cluster, client) =>
      work({ suite, cluster, client, server: cluster.node(1).process, logDirectories: logDirectoriesOf(cluster) }),
    )
  const ofRow = await row.extras?.(suite)
  const extras = { ...ofRow, settings: [deletesSoon, ...(ofRow?.settings ?? [])] }
  return onFreshServer(own, candidate.one.with(extras), (server, client, path) =>
    work({ suite, server, client, extras, logDirectories: [path] }),
  )
}

/** Resolves with the runs of each system, by its title. `suite.samples.skipped` has the systems that failed. */
export async function measureRow(
  suite: Suite,
  name: string,
  row: Row,
  candidates: readonly Candidate[],
): Promise<Map<string, Figures[]>> {
  const able = candidates.filter(({ one }) => one.name === "ottla" || !row.isOttlaOnly)
  const runs = new Map<string, Figures[]>(able.map(({ title }) => [title, []]))
  const { lightPartitions = light.partitions } = row
  const [groups, lingerMs] = [0, 0]
  const args = [light.topic, lightPartitions, groups, lingerMs, unreadRecordsMax].map(String)
  await onWarmBrokers(suite, name, able, (candidate, ready) =>
    onSite(suite, row, candidate, async (site) => {
      await site.client.createTopic(light.topic, lightPartitions)
      const bootstrap = `${host}:${site.server.port}`
      await withClients([suite.latencyProgram, bootstrap, ...args], async (send) => {
        const run = (): Promise<Figures> => runOnce(row, site, send, candidate.one.name === "ottla")
        if (suite.warmsUp) {
          await send(warmUp.rate, warmUp.seconds)
          await run()
        }
        await ready(async () => void runs.get(candidate.title)!.push(await run()))
      })
    }),
  )
  return runs
}
