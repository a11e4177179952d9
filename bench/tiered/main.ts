/**
 * `npm run bench -- tiered`: measures producing during uploads and reading from the store, and writes the section in
 * bench/RESULTS.md. Options: `--store NAME`, `--runs N`, `--quick`, `--no-write`.
 */
import { once } from "node:events"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { parseArgs } from "node:util"
import { type S3Product, S3Server, s3Products } from "../../compat/tiered/s3-servers.js"
import { atEnd, endEverything, expect, freePort, repository, start } from "../../compat/work.js"
import { machineLine } from "../../verify/harness/machine.js"
import { writeSection } from "../../verify/harness/page.js"
import { median } from "../../verify/harness/statistics.js"
import { rangeBytes, rangesInFlight } from "./loads.js"
import { manySegmentsText } from "./many-segments.js"
import { type FigureName, type Figures, measure, segmentBytes, steadyMbPerSecond } from "./measure.js"

const delayMs = 20

const { values: options } = parseArgs({
  options: {
    store: { type: "string", default: "versitygw" },
    runs: { type: "string" },
    quick: { type: "boolean" },
    "no-write": { type: "boolean" },
  },
})
const runs = Number(options.runs ?? (options.quick ? 1 : 3))
expect(Number.isInteger(runs) && runs > 0, `--runs ${options.runs}: use a positive number`)
expect(Object.hasOwn(s3Products, options.store), `--store: use ${Object.keys(s3Products).join(", ")}`)
const product = options.store as S3Product
const sizes = { runs, fastBytes: (options.quick ? 4 : 10) * segmentBytes, steadyMs: options.quick ? 3000 : 6000 }

const rows: readonly (readonly [FigureName, string, string])[] = [
  ["produce", "producing, MB/s", "without tiered storage"],
  ["p99", `producing ${steadyMbPerSecond} MB/s, p99 in ms`, "without tiered storage"],
  ["cpu", "CPU of the broker until all is copied, s per GB", "without tiered storage"],
  ["read", "reading from the store, MB/s", `${rangesInFlight} plain reads of ${rangeBytes >> 20} MiB at a time`],
  ["first", "first record from the store, ms", "a plain read of 1 KB"],
]

const text = (value: number): string => (value >= 100 ? value.toFixed(0) : value.toPrecision(3))

function table(figures: Figures): string {
  const measured = rows.filter(([name]) => figures[name].tiered.length > 0)
  const readCpu = median(figures.readCpu.tiered)
  const lines = measured.map(([name, work, reference]) => {
    const [tiered, plain] = [median(figures[name].tiered)!, median(figures[name].plain)!]
    return `| ${work} | ${text(tiered)} | ${text(plain)} | ${(tiered / plain).toFixed(2)} | ${reference} |`
  })
  return `| work | tiered | reference | ratio | the reference is |
|---|---|---|---|---|
${lines.join("\n")}

When the producer has ended, ${median(figures.copied.tiered)!.toFixed(0)} % of its records are in the store. The store uses ${text(median(figures.storeCpu.tiered)!)} s of CPU per GB.${readCpu === undefined ? "" : ` Reading costs the broker ${text(readCpu)} s per GB.`}`
}

async function listening(name: string, ...args: number[]): Promise<{ port: number; pid: number }> {
  const port = await freePort()
  const child = start(process.execPath, [fileURLToPath(new URL(name, import.meta.url)), ...[port, ...args].map(String)])
  await once(child.stdout!, "data")
  return { port, pid: child.pid! }
}

for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => {
    endEverything()
    process.exit(130)
  })

try {
  mkdirSync(join(repository, "bench", ".work"), { recursive: true })
  const folder = mkdtempSync(join(repository, "bench", ".work", "tiered-"))
  atEnd(() => rmSync(folder, { recursive: true, force: true }))
  // A real store does not share the disk of the broker.
  const objects = mkdtempSync("/dev/shm/ottla-bench-")
  atEnd(() => rmSync(objects, { recursive: true, force: true }))
  const server = await S3Server.start(product, objects)
  const direct = await measure(server, { port: server.port, pid: server.pid, keepsObjects: true }, folder, sizes)
  const proxy = await listening("delay-proxy.js", server.port, delayMs)
  const delayed = await measure(server, { port: proxy.port, pid: server.pid, keepsObjects: true }, folder, sizes)
  const sink = await listening("discarding-store.js")
  const discarded = await measure(server, { ...sink, keepsObjects: false }, folder, sizes)
  const section = `\`npm run bench -- tiered\` measures one broker with ${product} ${s3Products[product].version} as its store. The store and the client run on the same machine, so they use the same processors. The store keeps its objects in memory. Records have 1 KB, segments ${segmentBytes >> 20} MiB. Figures are medians of ${runs} alternating runs.

${machineLine(folder)}, ${new Date().toISOString().slice(0, 10)}.

${table(direct)}

Behind a proxy that delays each request by ${delayMs} ms, as S3 does:

${table(delayed)}

A real store does not use the processors of the broker. This one only receives the bytes and discards them:

${table(discarded)}

The additional CPU of the broker is for reading each byte from the page cache, computing its checksum once, and sending it.

${options.quick ? "" : await manySegmentsText(folder, runs)}
`
  process.stdout.write(section)
  if (!options["no-write"] && !options.quick) writeSection(repository, "Tiered storage", section)
} finally {
  endEverything()
}
