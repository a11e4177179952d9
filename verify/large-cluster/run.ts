/**
 * Builds a cluster of one size in a simulated world, runs the scenarios one after the other, and returns their figures.
 *
 * After the last scenario all records are read back. Seed and code determine every figure except the CPU times.
 */
import { World } from "../../src/core/sim/world.js"
import { cpuMs } from "../harness/thread-cpu.js"
import { Administrator } from "./administrator.js"
import { worldWithCosts } from "./costs.js"
import { Leaderships, type Takeover } from "./leaderships.js"
import { Ledger } from "./ledger.js"
import type { ClientHome } from "./light-client.js"
import { Load, Meters } from "./meters.js"
import { Nodes } from "./nodes.js"
import { allWritten, type ScenarioName, scenarios, type Stage } from "./scenarios.js"
import { partitionsPerTopic, type Size, topicsPerRequest } from "./size.js"
import { partitionsOf, type Spread, spreadOf } from "./spread.js"
import { Traffic, Waits } from "./traffic.js"
import type { YearNode } from "./year.js"

export interface RunOptions {
  readonly size: Size
  readonly seed: number
  readonly scenarios: readonly ScenarioName[]
  /** Settings of all nodes that differ from the defaults. */
  readonly settings?: Readonly<Record<string, string>>
  readonly onProgress?: (done: string) => void
}

export interface Figures {
  /** Simulated time. */
  readonly durationMs: number
  /** Real CPU time of the whole simulation: all nodes, clients, disks and the network. */
  readonly cpuMs: number
  readonly takeovers: readonly Takeover[]
  readonly waits: Waits
  readonly spread: Spread
  readonly load: Load
  readonly metadataRecords: number
}

export interface RunResult {
  readonly size: Size
  readonly nodes: readonly YearNode[]
  readonly clients: number
  /** The brokers of each partition before the first scenario. */
  readonly placement: readonly (readonly number[])[]
  /** The creation of all topics. */
  readonly setup: Figures
  readonly scenarios: ReadonlyMap<ScenarioName, Figures>
  /** Size of a Metadata response with all topics. */
  readonly allTopicsBytes: number
  readonly acknowledged: number
  readonly read: number
  readonly lost: number
}

/** Time between scenarios, in which retries of the previous one end. */
const settleMs = 1000

/** Errors: ViolationError if a node fails or the cluster does not recover. */
export function runLargeCluster(options: RunOptions): Promise<RunResult> {
  const world: World = new World(options.seed, { ...worldWithCosts, onLog: (line) => nodes.onLog(line) })
  const nodes: Nodes = new Nodes(world, options.size.brokers, options.settings ?? {})
  const meters = new Meters(nodes)
  return world.run(() => runIn(nodes, meters, options)).finally(() => meters.stop())
}

async function runIn(nodes: Nodes, meters: Meters, options: RunOptions): Promise<RunResult> {
  const { world } = nodes
  const { size, onProgress } = options
  const violated = (what: string): void => nodes.violated(what)
  const home: ClientHome = { env: world.addNode("clients").env, bootstrap: nodes.bootstrap, violated }
  const ledger = new Ledger(violated)
  const traffic = new Traffic(home, ledger)
  const leaderships = new Leaderships(nodes, (name) => traffic.probe(name))
  const administrator = new Administrator(home, nodes)
  const stage: Stage = { size, random: world.random.fork("scenarios"), nodes, traffic, leaderships, administrator }

  const takeCounts = (): Pick<Figures, "load" | "waits" | "takeovers"> => {
    const counts = { load: meters.load, waits: traffic.waits, takeovers: leaderships.takeovers }
    meters.load = new Load()
    traffic.waits = new Waits()
    leaderships.takeovers = []
    return counts
  }
  const measure = async (title: string, run: () => Promise<Spread>): Promise<Figures> => {
    const startMs = world.nowMs
    const startCpuMs = cpuMs()
    const startOffset = nodes.newestImage.offset
    takeCounts()
    const spread = await run()
    const counts = takeCounts()
    onProgress?.(title)
    const metadataRecords = nodes.newestImage.offset - startOffset
    return { durationMs: world.nowMs - startMs, cpuMs: cpuMs() - startCpuMs, spread, metadataRecords, ...counts }
  }

  await nodes.start(nodes.all)
  const names = Array.from({ length: size.topics }, (_, index) => `topic_${index}`)
  const setup = await measure("topics", async () => {
    for (let from = 0; from < names.length; from += topicsPerRequest)
      await administrator.createTopics(names.slice(from, from + topicsPerRequest), partitionsPerTopic)
    return spreadOf(nodes.newestImage)
  })
  const placement = partitionsOf(nodes.newestImage).map(({ state }) => state.replicas)
  const producersBelow = (topic: number): number => Math.round((topic * size.clients) / 2 / size.topics)
  for (const [index, name] of names.entries()) {
    traffic.addTopic(name, partitionsPerTopic, producersBelow(index + 1) - producersBelow(index))
    await world.sleep(1)
  }
  await allWritten(stage)
  const { clients } = traffic
  const listing = await measure("clients", () => administrator.listAllTopics().then(() => setup.spread))

  const results = new Map<ScenarioName, Figures>()
  for (const name of options.scenarios) {
    // Faults occur at any time between two heartbeats.
    await world.sleep(settleMs + stage.random.int(settleMs / 2))
    results.set(name, await measure(scenarios[name].title, () => scenarios[name].run(stage)))
  }
  const lost = await administrator.countLost(ledger)
  await allWritten(stage)
  return {
    size,
    nodes: nodes.all.map(({ id, role, rack }) => ({ id, role, rack })),
    clients,
    placement,
    setup,
    scenarios: results,
    allTopicsBytes: listing.load.metadataBytesMost,
    acknowledged: ledger.acknowledgedCount,
    read: ledger.readCount,
    lost,
  }
}
