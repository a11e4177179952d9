/**
 * `npm run bench -- mirror`: measures exact mirroring, and writes the section in bench/RESULTS.md.
 * `--no-write` keeps the page. `--quick` is a short trial that keeps it too.
 */
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { Cluster, ottlaCluster } from "../clusters.js"
import { machineLine, warmMemory } from "../../verify/harness/machine.js"
import { writeSection } from "../../verify/harness/page.js"
import { exitOnSignals } from "../processes.js"
import { median, quantile } from "../../verify/harness/statistics.js"
import { deletesSoon, host, ottla } from "../systems.js"
import { type Copying, catchUp, lag, loadPartitions, mirrorName, promotion, recordBytes, type Sites } from "./rows.js"

const isQuick = process.argv.includes("--quick")
const [runs, promotions, bytes, lagSeconds] = isQuick ? [1, 1, 150e6, 3] : [5, 3, 900e6, 20]
const lagBytesPerSecond = 50e6
const promotedPartitions = 1000

const root = process.cwd()
const work = join(root, "bench", ".work", "mirror")
const clear = () => rmSync(work, { recursive: true, force: true })
clear()
mkdirSync(join(work, "destination"), { recursive: true })
exitOnSignals(clear)
const say = (line: string) => process.stderr.write(`${line}\n`)

async function measure(sites: Sites): Promise<string> {
  const copies: Record<"mirror" | "replica", Copying>[] = []
  // The first run warms the brokers.
  for (let run = 0; run <= runs; run++) {
    warmMemory(work, bytes * 3)
    const result = await catchUp(sites, run, bytes)
    say(`catching up, run ${run}: ${JSON.stringify(result)}`)
    if (run > 0) copies.push(result)
  }
  const lags = await lag(sites, lagBytesPerSecond, lagSeconds)
  const times: number[] = []
  for (let run = 0; run < promotions; run++) times.push(await promotion(sites, run, promotedPartitions))
  const row = (title: string, figure: keyof Copying, digits: number): string => {
    const [mirror, replica] = (["mirror", "replica"] as const).map(
      (by) => median(copies.map((each) => each[by][figure]))!,
    )
    return `| ${title} | ${mirror!.toFixed(digits)} | ${replica!.toFixed(digits)} | ${(mirror! / replica!).toFixed(2)} |`
  }
  return `\`npm run bench -- mirror\` copies ${bytes / 1e6} MB in ${loadPartitions} partitions, with records of ${recordBytes} bytes, from one broker: alternately by an exact mirror and by a new replica. All brokers run on the same machine. Figures are medians of ${runs} runs, for the promotion of ${promotions}.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

| | mirror | replica | ratio |
|---|---|---|---|
${row("catching up, MB/s", "megabytesPerSecond", 0)}
${row("CPU of the copying broker, s/GB", "cpuSecondsPerGigabyte", 2)}
| lag at ${lagBytesPerSecond / 1e6} MB/s for ${lagSeconds} s, p50 and p99 in ms | ${[0.5, 0.99].map((q) => quantile(lags, q)!.toFixed(0)).join(", ")} | | |
| promoting 1,000 partitions without a lost record or offset, s | ${(median(times)! / 1000).toFixed(2)} | | |
`
}

const cluster = new Cluster(ottlaCluster(root), join(work, "source"))
await cluster.system.prepare(cluster.directory)
await cluster.start()
const destination = await ottla(root, { settings: [deletesSoon] }).start(join(work, "destination"))
const [leader, follower] = [cluster.server(1), cluster.server(2)]
const source = new Client({ bootstrap: `${host}:${leader.port}` })
const destinationClient = new Client({ bootstrap: `${host}:${destination.port}` })
try {
  const destinationAdmin = destinationClient.admin()
  await destinationAdmin.mirrors.create({
    name: mirrorName,
    settings: { "bootstrap.servers": `${host}:${leader.port}` },
  })
  const sourceAdmin = source.admin()
  const text = await measure({ leader, follower, destination, sourceAdmin, destinationClient, destinationAdmin })
  process.stdout.write(text)
  if (!isQuick && !process.argv.includes("--no-write")) writeSection(root, "Mirroring", text)
} finally {
  await Promise.all([source.close(), destinationClient.close()])
  await Promise.all([cluster.kill(), destination.kill()])
  clear()
}
