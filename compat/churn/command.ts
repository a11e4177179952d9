/**
 * `npm run compat -- churn`: runs three nodes and one application while users, groups, topics and much else come and
 * go. It fails if a measure of any process grows after the warm-up.
 */
import { readdirSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { Cluster } from "../../verify/harness/cluster.js"
import { positive } from "../options.js"
import { expect, start } from "../work.js"
import type { Progress } from "./application.js"
import { growthMax, growthOf, measures, type Sample } from "./growth.js"
import type { Usage } from "./probe.js"
import { authorizationOf, owner, type Site, settings } from "./site.js"

/** State that expires is level only at a constant pace, so this is above the time that a round needs. */
const roundMs = 3000
const samplesMax = 100
const samplesMin = 6

/** V8 keeps code in the heap. New code and type feedback would look like a leak, and dropped bytecode hide one. */
const steadyCode = ["--no-opt", "--no-maglev", "--no-sparkplug", "--no-flush-bytecode", "--no-lazy-feedback-allocation"]
const nodeOptions = [...steadyCode, "--expose-gc", "--import", new URL("probe.js", import.meta.url).href]

const print = (line: string): void => void process.stdout.write(`${line}\n`)

/** Calls `request`, and resolves with the JSON in the next line that begins with `word`. */
async function ask<T>(tool: RunningTool, word: string, request: () => void): Promise<T> {
  tool.stdout = ""
  request()
  const line = new RegExp(`^${word} (.*)`, "m")
  return JSON.parse(await tool.until(`it prints "${word}"`, () => line.exec(tool.stdout)?.[1]))
}

async function metricsOf(url: string): Promise<string> {
  const response = await fetch(`${url}/metrics`, { headers: { authorization: authorizationOf(owner) } })
  expect(response.ok, `${url}/metrics: status ${response.status}`)
  return response.text()
}

async function sampleOf(tool: RunningTool, metrics: string): Promise<Sample> {
  const { heapBytes, externalBytes, timers } = await ask<Usage>(tool, "probe", () => tool.child.kill("SIGUSR2"))
  return {
    "heap KiB": Math.round(heapBytes / 1024),
    "external KiB": Math.round(externalBytes / 1024),
    descriptors: readdirSync(`/proc/${tool.pid}/fd`).length,
    timers,
    // Without buckets, because the first request of a rare API would add 21 series with them.
    series: metrics.match(/^(?!\w+_bucket\{)\w/gm)?.length ?? 0,
  }
}

/** Prints one line for each measure of a process. */
function judge(name: string, samples: readonly Sample[]): boolean[] {
  return measures.map((measure) => {
    const values = samples.map((sample) => sample[measure])
    const { from, to, isFlat } = growthOf(values, growthMax[measure])
    print(`${isFlat ? "PASS" : "FAIL"} ${name}, ${measure}: from ${from} to ${to}, allowed +${growthMax[measure]}`)
    return isFlat
  })
}

export async function churn(options: Readonly<Record<string, string>>): Promise<boolean> {
  const minutes = positive(options, "minutes", 30)
  const roundsPerSample = Math.ceil((minutes * 60_000) / roundMs / samplesMax)
  const cluster = await Cluster.create({ settings, optionsOf: () => ({ nodeOptions }) })
  await cluster.start()
  const nodes = cluster.nodes.map((node) => node.process)
  const site: Site = { bootstrap: cluster.bootstrap, urls: nodes.map(({ url }) => url) }
  const args = [...nodeOptions, fileURLToPath(new URL("application.js", import.meta.url)), JSON.stringify(site)]
  const application = new RunningTool("the application", start(process.execPath, args))

  const beganMs = performance.now()
  const elapsedMinutes = (): number => (performance.now() - beganMs) / 60_000
  const rows: Sample[][] = []
  let counts: Progress["counts"] = {}
  for (let round = 1; elapsedMinutes() < minutes; round++) {
    const done = ask<Progress>(application, "round", () => application.child.stdin!.write(`${round}\n`))
    const [progress] = await Promise.all([done, sleep(roundMs)]).finally(() => cluster.expectAlive())
    counts = progress.counts
    if (round % roundsPerSample !== 0) continue
    const ofNodes = nodes.map(async (node) => sampleOf(node, await metricsOf(node.url)))
    const row = await Promise.all([...ofNodes, sampleOf(application, progress.metrics)])
    rows.push(row)
    const values = measures.map((measure) => `${measure} ${row.map((sample) => sample[measure]).join(" ")}`)
    print(`${elapsedMinutes().toFixed(1)} min, ${round} rounds: ${values.join(", ")}`)
  }
  await application.kill()
  await cluster.stop()
  expect(rows.length >= samplesMin, `${rows.length} samples are too few to judge: raise --minutes`)

  const names = [...cluster.nodes.map(({ id }) => `node ${id}`), "application"]
  const samplesAt = (column: number): Sample[] => rows.map((row) => row[column]!)
  const isFlat = names.flatMap((name, column) => judge(name, samplesAt(column))).every(Boolean)
  for (const kind of Object.keys(counts).sort()) print(`${counts[kind]} ${kind}`)
  print(`${isFlat ? "PASS" : "FAIL"} churn for ${minutes} minutes`)
  return isFlat
}
