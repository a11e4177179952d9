/**
 * `npm run bench -- console`: measures the web console in Chromium, and writes the section in
 * bench/RESULTS.md.
 * `--no-write` keeps the page.
 */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import { launchChromium } from "../../src/services/console/browser/fixtures/chromium.js"
import { cpuSeconds, machineLine } from "../../verify/harness/machine.js"
import { writeSection } from "../../verify/harness/page.js"
import { exitOnSignals } from "../processes.js"
import { startBroker } from "../registry/server.js"
import { median } from "../../verify/harness/statistics.js"
import { firstPage, framesPerSecond, nextRecordMs, openPage, openRecord, otherPageMs, searchMs } from "./browsing.js"
import { runShop } from "./shop.js"

const runs = 5
/** A page of a large cluster refreshes only once a minute. */
const cpuMs = { small: 20_000, large: 65_000 }
const partitions = 10_000
const manyRecords = 2_000_000
const places = [
  ...["topics", "topics/orders", "topics/orders?tab=partitions", "topics/orders?tab=charts", "groups"],
  ...["groups/shipping", "brokers", "schemas", "schemas/orders-value", "transactions", "security"],
  ...["topics/orders?columns=item,cents", "queues", "mirrors", "brokers?tab=moves+of+replicas"],
]

const root = process.cwd()
const work = join(root, "bench", ".work", "console")
mkdirSync(work, { recursive: true })
exitOnSignals()
const lines = ["| work | measured |", "|---|---:|"]

function row(title: string, value: number, unit: string): void {
  lines.push(`| ${title} | ${value.toFixed(unit === "%" ? 1 : 0)} ${unit} |`)
  process.stderr.write(`${lines.at(-1)}\n`)
}

async function medianOf(measure: () => Promise<number>): Promise<number> {
  const found: number[] = []
  while (found.length < runs) found.push(await measure())
  return median(found)!
}

async function measurePages(): Promise<void> {
  const [broker, browser] = [await startBroker(root, work, true), await launchChromium()]
  const { url } = broker
  const bootstrap = `127.0.0.1:${broker.port}`
  const percentOfCore = async (ms: number, place?: string): Promise<number> => {
    const page = place === undefined ? undefined : await openPage(browser, `${url}/#/${place}`)
    const before = cpuSeconds(broker.pid)!
    await pause(ms)
    const seconds = cpuSeconds(broker.pid)! - before
    await page?.close()
    return (seconds * 1000 * 100) / ms
  }
  const pageCosts = async (cluster: string, ms: number, open: readonly string[]): Promise<void> => {
    // The broker first finishes the work that new topics and records cause.
    await pause(cpuMs.small)
    const idle = await percentOfCore(cpuMs.small)
    row(`${cluster}: share of a core without an open page`, idle, "%")
    for (const place of open) row(`the same: added by \`#/${place}\``, (await percentOfCore(ms, place)) - idle, "%")
  }
  try {
    const stop = await runShop(bootstrap, url)
    await pause(10_000)
    await stop()
    const { ms, bytes } = await firstPage(browser, url)
    row("first page, in a new browser and a broker that has served none", ms, "ms")
    row("its size on the network", bytes / 1000, "kB")
    const page = await openPage(browser, url)
    const times: [number, string][] = []
    for (const place of places) times.push([await medianOf(() => otherPageMs(page, url, place)), place])
    const [slowestMs, slowest] = times.sort(([a], [b]) => b - a)[0]!
    row(`${places.length} other pages, from the click until they have their data`, median(times.map(([t]) => t))!, "ms")
    row(`the slowest of them, \`#/${slowest}\``, slowestMs, "ms")
    await otherPageMs(page, url, "topics/orders")
    await openRecord(page)
    row("the next record, from the key until its details are shown", await medianOf(() => nextRecordMs(page)), "ms")
    await page.goto("about:blank")
    await pageCosts("21 partitions", cpuMs.small, ["", "topics/orders", "groups/shipping"])

    await using client = new Client({ bootstrap })
    const producer = client.producer()
    for (let first = 0; first < manyRecords; first += 10_000)
      await producer.sendAll(
        Array.from({ length: 10_000 }, (_, at) => ({
          topic: "page-views",
          value: JSON.stringify({ id: first + at, page: "/tea", referrer: "x".repeat(60) }),
        })),
      )
    row(
      "2 million records of 100 B: the newest",
      await medianOf(() => otherPageMs(page, url, "topics/page-views")),
      "ms",
    )
    for (const [what, filter] of Object.entries({ text: "contains=missing", expression: "where=value.id==-1" }))
      row(`searching all of them, ${what}`, await searchMs(page, url, `topics/page-views?${filter}`), "ms")

    const [created] = await client.admin().createTopics([{ name: "wide", partitions }], { timeoutMs: 120_000 })
    if (created!.error !== undefined) throw created!.error
    await producer.sendAll(
      Array.from({ length: partitions }, (_, partition) => ({ topic: "wide", partition, value: "v" })),
    )
    for (const place of ["topics", "topics/wide", "brokers?tab=tiered+storage", "topics/wide?tab=partitions"])
      row(`10,000 partitions: \`#/${place}\``, await medianOf(() => otherPageMs(page, url, place)), "ms")
    row("scrolling its 10,000 rows", await medianOf(() => framesPerSecond(page)), "frames/s")
    await page.close()
    await pageCosts("10,000 partitions", cpuMs.large, ["", "topics/wide?tab=partitions"])
  } finally {
    await Promise.all([browser.close(), broker.kill()])
  }
}

await measurePages()

const text = `\`npm run bench -- console\` measures one broker and a headless Chromium without a GPU on the same machine. Times of other pages are medians of ${runs} runs. The broker's CPU is measured without clients for ${cpuMs.small / 1000} s, and with a page of 10,000 partitions for ${cpuMs.large / 1000} s.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

${lines.join("\n")}
`
process.stdout.write(text)
if (!process.argv.includes("--no-write")) writeSection(root, "Console", text)
