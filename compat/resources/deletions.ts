/**
 * Creates and deletes topics, groups, producers and connections on three nodes for a long time. The heap, the file
 * descriptors and the series of each node must be flat in the second half.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import type { BrokerProcess } from "../../verify/harness/broker-process.js"
import { median } from "../../verify/harness/statistics.js"
import { Cluster } from "../cluster/cluster.js"
import { plainNetwork } from "../cluster/open-network.js"
import { positive } from "../options.js"
import { expect, temporaryDirectory } from "../work.js"
import { deletionRound, lastingTopic } from "./deletion-round.js"

const roundMs = 3000
const samplesPerRun = 30

/** How much a figure may grow from the first to the last third of the second half. */
const growthMax = { "heap MiB": 1.5, descriptors: 15, series: 100 } as const
type Figure = keyof typeof growthMax
type Sample = Readonly<Record<Figure | "cpuSeconds", number>>
const figures = Object.keys(growthMax) as Figure[]

/** With these, the state of producers and old records expire within a minute. */
export const shortExpiry = {
  "auto.create.topics.enable": "false",
  "group.initial.rebalance.delay.ms": "0",
  "group.share.min.heartbeat.interval.ms": "500",
  "group.share.heartbeat.interval.ms": "500",
  "offsets.topic.num.partitions": "3",
  "transaction.state.log.num.partitions": "3",
  "share.coordinator.state.topic.num.partitions": "3",
  "share.coordinator.state.topic.prune.interval.ms": "30000",
  "producer.id.expiration.ms": "30000",
  "producer.id.expiration.check.interval.ms": "10000",
  "transactional.id.expiration.ms": "30000",
  "transaction.remove.expired.transaction.cleanup.interval.ms": "10000",
  "log.retention.ms": "30000",
  "log.cleaner.delete.retention.ms": "30000",
  "log.roll.ms": "30000",
  "log.retention.check.interval.ms": "10000",
  "log.segment.delete.delay.ms": "1000",
}

/** Runs in each thread of a node, and writes the size of its heap after a full collection to a file beside itself. */
const heapProbe = (everyMs: number): string => `
const { renameSync, writeFileSync } = require("node:fs")
const name = process.pid + "-" + require("node:worker_threads").threadId
setInterval(() => {
  gc()
  writeFileSync(__dirname + "/new-" + name, String(process.memoryUsage().heapUsed))
  renameSync(__dirname + "/new-" + name, __dirname + "/" + name)
}, ${everyMs}).unref()
`

async function sampleOf({ url, pid }: BrokerProcess, probes: string): Promise<Sample> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split("\n").filter((line) => line.startsWith("ottla_"))
  const value = (name: string) => Number(lines.find((line) => line.startsWith(name))?.split(" ")[1])
  const threads = readdirSync(probes).filter((name) => name.startsWith(`${pid}-`))
  expect(threads.length > 0, "the node has not reported its heap")
  const heapBytes = threads.reduce((sum, name) => sum + Number(readFileSync(join(probes, name), "utf8")), 0)
  return {
    "heap MiB": Math.round((heapBytes / 2 ** 20) * 10) / 10,
    descriptors: value("ottla_file_descriptors_used"),
    series: lines.length,
    cpuSeconds: value("ottla_process_cpu_seconds_total"),
  }
}

/** Prints one line. Each sample has the figures of all nodes. */
function isFlat(samples: readonly Sample[][], figure: Figure): boolean {
  const half = samples.slice(samples.length / 2)
  const medians = (part: readonly Sample[][]) =>
    part[0]!.map((_, node) => median(part.map((each) => each[node]![figure])))
  const [first, last] = [medians(half.slice(0, half.length / 3)), medians(half.slice(-half.length / 3))]
  const flat = last.every((value, node) => value! - first[node]! <= growthMax[figure])
  const change = `from ${first.join(" ")} to ${last.join(" ")}, allowed +${growthMax[figure]}`
  process.stdout.write(`${flat ? "PASS" : "FAIL"} ${figure} in the second half: ${change}\n`)
  return flat
}

export async function deletions(options: Readonly<Record<string, string>>): Promise<boolean> {
  const sampleMs = (positive(options, "minutes", 50) * 60_000) / samplesPerRun
  const probes = temporaryDirectory("heaps")
  writeFileSync(join(probes, "probe.cjs"), heapProbe(sampleMs))
  const cluster = new Cluster({
    network: await plainNetwork(),
    directories: [1, 2, 3].map(() => temporaryDirectory("deletions")),
    settings: shortExpiry,
    // V8 keeps machine code in the heap, and adds about 5 KB per round while rarely used functions become hot.
    nodeOptions: ["--no-opt", "--no-maglev", "--no-sparkplug", "--expose-gc", "--require", join(probes, "probe.cjs")],
  })
  await cluster.start()
  const client = new Client({ bootstrap: cluster.bootstrap })
  await client.admin().createTopics([{ name: lastingTopic, partitions: 3 }, { name: "dead-letters" }])
  await client.close()
  const beganMs = performance.now()
  const samples: Sample[][] = []
  for (let round = 1; samples.length < samplesPerRun; round++) {
    await Promise.all([deletionRound(cluster.bootstrap, cluster.nodes[round % 3]!.process.url, round), sleep(roundMs)])
    cluster.expectAlive()
    const elapsedMs = performance.now() - beganMs
    if (elapsedMs < (samples.length + 1) * sampleMs) continue
    const sample = await Promise.all(cluster.nodes.map((node) => sampleOf(node.process, probes)))
    samples.push(sample)
    const cores = (1000 * sample.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0)) / elapsedMs
    const values = figures.map((figure) => `${figure} ${sample.map((each) => each[figure]).join(" ")}`).join(", ")
    process.stdout.write(
      `${(elapsedMs / 60_000).toFixed(1)} min, ${round} rounds, ${cores.toFixed(2)} cores: ${values}\n`,
    )
  }
  await cluster.stop()
  return figures.map((figure) => isFlat(samples, figure)).every(Boolean)
}
