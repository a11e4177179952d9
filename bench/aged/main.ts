/**
 * `npm run bench -- aged [cluster] [node]`: compares new nodes with nodes that have the same state and a long history.
 *
 * Options: `--runs N`, `--quick` for small files and one run, and `--no-write`. Only a complete run is stored. It needs
 * Linux and 5 GB of disk.
 */
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { machineLine } from "../../verify/harness/machine.js"
import { exitOnSignals } from "../../verify/harness/processes.js"
import { stopTogether } from "../clusters.js"
import { storeReport } from "../stored.js"
import { median } from "../../verify/harness/statistics.js"
import { dataDirectory } from "../data-directory.js"
import { type Age, ages, type Cost } from "./cost.js"
import { failOver } from "./fail-over.js"
import { largeNode } from "./large-node.js"
import { UsedCluster } from "./used-cluster.js"

/** A target is a ratio or a difference. */
const rows: Readonly<Record<string, { readonly title: string; readonly times?: number; readonly more?: number }>> = {
  producer: { title: "gap of a producer, ms", times: 1.5 },
  commit: { title: "gap of a commit, ms", times: 1.5 },
  transaction: { title: "gap of a transaction, ms", times: 1.5 },
  restore: { title: "restore of 100 counters, ms", times: 2 },
  start: { title: "start after `kill -9`, ms", times: 2 },
  memory: { title: "resident memory after searches, MiB", more: 100 },
}
const allParts = ["cluster", "node"]

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { quick: { type: "boolean" }, runs: { type: "string" }, "no-write": { type: "boolean" } },
})
const parts = positionals.length === 0 ? allParts : positionals
const runs = Number(values.runs ?? (values.quick ? 1 : 3))
if (!Number.isInteger(runs) || runs < 1 || parts.some((part) => !allParts.includes(part))) {
  process.stderr.write("usage: npm run bench -- aged [cluster] [node] [--runs N] [--quick] [--no-write]\n")
  process.exit(2)
}
const scale = values.quick ? 1 / 16 : 1
const directory = join(dataDirectory(join(process.cwd(), "bench", ".work")), "aged")
const removeData = (): void => rmSync(directory, { recursive: true, force: true, maxRetries: 3 })
removeData()
mkdirSync(directory)
exitOnSignals()
process.on("exit", removeData)

const samples: { readonly row: string; readonly age: Age; readonly cost: Cost }[] = []
const shown = (figure: number): string => figure.toLocaleString("en", { maximumFractionDigits: figure < 10 ? 2 : 0 })

async function alternate(measure: (age: Age) => Promise<Record<string, Cost>>): Promise<void> {
  for (let run = 0; run < runs; run++)
    for (const age of run % 2 === 0 ? ages : ages.toReversed()) {
      const costs = Object.entries(await measure(age))
      samples.push(...costs.map(([row, cost]) => ({ row, age, cost })))
      process.stderr.write(`bench: ${age}: ${costs.map(([row, { value }]) => `${row} ${shown(value)}`).join(", ")}\n`)
    }
}

function lineOf(row: string): string {
  const { title, times, more } = rows[row]!
  const costs = ages.map((age) => samples.filter((each) => each.row === row && each.age === age))
  const both = (key: keyof Cost): number[] => costs.map((each) => median(each.map(({ cost }) => cost[key]))!)
  const [fresh, aged] = both("value") as [number, number]
  const [result, target, unit] = times === undefined ? [aged - fresh, more!, "more"] : [aged / fresh, times, "times"]
  const verdict = `${shown(result)} ${unit} | ${target}: ${result <= target ? "met" : "missed"}`
  const usage = [both("readMiB"), both("cpuMs")].map((pair) => pair.map(shown).join(" and ")).join(" | ")
  return `| ${title} | ${shown(fresh)} | ${shown(aged)} | ${verdict} | ${usage} |`
}

let firstStart = ""
if (parts.includes("cluster")) {
  const create = (age: Age) => UsedCluster.create(join(directory, age))
  const clusters = { new: await create("new"), aged: await create("aged") }
  const { value, readMiB, cpuMs } = await clusters.aged.age(scale)
  firstStart = `The first start on such files as a killed Ottla 0.4 leaves, until the state logs are compacted: ${shown(value / 1000)} s, and for each node ${shown(readMiB / 3)} MiB read and ${shown(cpuMs / 3000)} s of CPU.\n`
  await alternate(async (age) => {
    const cluster = clusters[age]
    await cluster.servers.start()
    const costs = { ...(await failOver(cluster)), restore: await cluster.restore() }
    await stopTogether(cluster.servers)
    return costs
  })
}
if (parts.includes("node")) await alternate((age) => largeNode(join(directory, "node"), age, 64 * scale))

const method = `\`npm run bench -- aged\` compares new and aged nodes with the same live state. They run alternately, with their files in the page cache and without the background check. Figures are medians of ${runs} runs.

- **Gaps and restore:** three nodes. The killed one leads the topic and both coordinators, and a follower truncates. The aged topic has an active segment of 1,000 MiB. A stream application with ten commits a second shares the partitions of the coordinators. Its three state logs begin with 6 MiB of commits each, and the markers of an hour. The nodes compact them, and they grow again to their size just before the next compaction. Bytes and CPU are those of the two other nodes, or of the application.
- **Start and memory:** one node with 64 partitions. When aged, they have 1 TiB of sparse segments with the largest possible indexes, and the active ones are nearly full. The start ends when each partition has taken a record. Then retention deletes a segment of each partition, and searches by time land in four of its segments, from the oldest to the active one.
`
const figures = `${machineLine(directory)}, ${new Date().toISOString().slice(0, 10)}.

| | new | aged | aged to new | target | MiB read, new and aged | ms of CPU, new and aged |
|---|---:|---:|---:|---|---:|---:|
${[...new Set(samples.map(({ row }) => row))].map(lineOf).join("\n")}

${firstStart}`
if (!values["no-write"] && !values.quick && parts === allParts)
  storeReport(process.cwd(), "Age", `${method}\n${figures}`)
process.stdout.write(figures)
process.exit(0)
