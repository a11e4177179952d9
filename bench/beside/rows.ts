/** Defines the other work of each row. Rates count the bytes of records before compression. */
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { succeeded } from "../../compat/tiered/succeeded.js"
import { Client } from "../../src/client/index.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { median } from "../../verify/harness/statistics.js"
import { until } from "../../verify/harness/until.js"
import { drain } from "../generator.js"
import type { Outcome, Shape } from "../ordinary/shape.js"
import { runLong } from "../run.js"
import { host, type OttlaServer } from "../systems.js"
import { removeTopic } from "../warm-brokers.js"
import { type Beside, type Row, type Site, scaled } from "./contract.js"
import { objectStore, tlsListener } from "./extras.js"
import {
  cleanedTo,
  configure,
  fill,
  floodOf,
  folderOf,
  importOf,
  recordBytes,
  records,
  segmentsOf,
  topic,
  untilFreed,
} from "./other-topic.js"

async function timedMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return performance.now() - startMs
}

const segmentBytesMin = 1 << 20
/** Linux reports freed memory to the host of a virtual machine every 2 s, which can stop the disk for 100 ms. */
const freedMemoryMs = 5000
const scrapeEveryMs = 1000

const rateOf = (outcome: Outcome): number => (outcome.records * recordBytes) / 1e6 / outcome.seconds

const timedRate = async (count: number, work: () => Promise<unknown>): Promise<number> =>
  rateOf({ records: count, seconds: (await timedMs(work)) / 1000 })

const segmentSize = ({ suite }: Site, bytes: number): Record<string, string> => ({
  "segment.bytes": String(Math.max(segmentBytesMin, scaled(suite, bytes))),
})

const activeOffset = (site: Site): number => Math.max(...segmentsOf(site).map((name) => Number.parseInt(name, 10)))

const quiet = (_site: Site, beside: Beside): Promise<void> => beside(async () => undefined)

const importWith =
  (codec: Shape["codec"]): Row["run"] =>
  async ({ suite, server, client }, beside) => {
    const partitions = 6
    const send = importOf(codec, partitions)
    await client.createTopic(topic, partitions)
    await beside(async () => rateOf(await send(server.port, { records: scaled(suite, records) })))
  }

/** Removes only the segments from the page cache, and needs no root. */
async function uncache(site: Site): Promise<void> {
  settleDisk(site.logDirectories)
  for (const name of segmentsOf(site))
    await runLong("dd", [`if=${name}`, "iflag=nocache", "count=0"], { cwd: folderOf(site) })
  await sleep(freedMemoryMs)
}

async function replay(site: Site, beside: Beside): Promise<void> {
  const load = { port: site.server.port, topic, partitions: 1, records: await fill(site), recordBytes }
  await uncache(site)
  await beside(async () => rateOf({ ...load, ...(await drain(load)) }))
}

const checkRate = "ottla.log.check.bytes.per.second"

const defaultCheckRate = 5e6
const checkedRecords = (site: Site): number => scaled(site.suite, Math.round(60e6 / recordBytes))

async function backgroundCheck(site: Site, beside: Beside): Promise<void> {
  await using ottla = new Client({ bootstrap: `${host}:${site.server.port}` })
  const setRate = async (value: number) =>
    succeeded(
      await ottla
        .admin()
        .incrementalAlterConfigs([{ type: "broker", name: "", changes: [{ name: checkRate, value: String(value) }] }]),
    )
  const checkedBytes = async (): Promise<number> => {
    const text = await (await fetch(`${(site.server as OttlaServer).url}/metrics`)).text()
    return Number(/^ottla_log_checked_bytes_total\S* (\S+)$/m.exec(text)![1])
  }
  await fill(site)
  await uncache(site)
  const count = checkedRecords(site)
  const before = await checkedBytes()
  let last = before
  const isChecked = async (): Promise<boolean> => {
    const bytes = await checkedBytes()
    // A very high rate ends the pause between two checks.
    if (bytes === last) for (const rate of [1e12, defaultCheckRate]) await setRate(rate)
    last = bytes
    return bytes - before >= count * recordBytes
  }
  await beside(() => timedRate(count, () => until("the records are checked", isChecked, { everyMs: 500 })))
  await setRate(0)
}

async function compaction(site: Site, beside: Beside): Promise<void> {
  await fill(site, segmentSize(site, 20e6), importOf("lz4", 1, scaled(site.suite, 150_000)))
  const end = activeOffset(site)
  await beside(async () => {
    const rate = await timedRate(end, async () => {
      await configure(site, "cleanup.policy", "compact")
      await until("the partition is compacted", () => cleanedTo(site.logDirectories[0]!, topic) >= end)
    })
    await until("the old segments are deleted", () => segmentsOf(site).every((name) => name.endsWith(".log")))
    await untilFreed(site)
    return rate
  })
}

async function deletion(site: Site, beside: Beside): Promise<void> {
  const count = await fill(site)
  await beside(() =>
    timedRate(count, async () => {
      await removeTopic(site.client, topic, site.logDirectories)
      await untilFreed(site)
    }),
  )
}

async function retention(site: Site, beside: Beside): Promise<void> {
  await fill(site, segmentSize(site, 265e6))
  await uncache(site)
  await beside(() =>
    timedRate(activeOffset(site), async () => {
      await configure(site, "retention.bytes", "1")
      await until("only the active segment is left", () => segmentsOf(site).length === 1)
      await untilFreed(site)
    }),
  )
}

const creation = ({ suite, client }: Site, beside: Beside): Promise<void> =>
  beside(() => timedMs(() => client.createTopic(topic, scaled(suite, 1000))))

/** The clients have the lowest priority, because real ones do not use the processors of the broker. */
function storm({ suite, extras }: Site, beside: Beside): Promise<void> {
  const program = fileURLToPath(new URL("./tls-clients.js", import.meta.url))
  const { port } = new URL(extras!.listeners![0]!)
  const args = ["-n", "19", process.execPath, program, port, String(scaled(suite, 1000))]
  return beside(async () => 1000 * Number(await runLong("nice", args)))
}

async function scrape({ suite, server, client }: Site, beside: Beside): Promise<void> {
  // This topic stays for all runs.
  await client.createTopic("scraped", scaled(suite, 3000))
  const get = async (): Promise<void> => {
    const response = await fetch(`${(server as OttlaServer).url}/metrics`)
    if (!response.ok) throw new Error(`/metrics has the status ${response.status}`)
    await response.arrayBuffer()
  }
  await beside(async () => {
    const scrapes = Array.from({ length: Math.ceil((suite.seconds * 1000) / scrapeEveryMs) }, (_, index) =>
      sleep(index * scrapeEveryMs).then(() => timedMs(get)),
    )
    return median(await Promise.all(scrapes))
  })
}

async function catchUp(site: Site, beside: Beside): Promise<void> {
  const { client, cluster } = site
  const hasBrokers = (count: number): Promise<boolean> =>
    until(`${count} brokers serve`, async () => (await client.metadata([])).brokers.length === count, { everyMs: 10 })
  await client.createTopic(topic, 1)
  await cluster!.node(3).stop()
  await hasBrokers(2)
  const count = await fill(site)
  await beside(async () => {
    // The rate counts from the moment at which the controller unfences the broker.
    const copied = hasBrokers(3).then(() =>
      timedRate(count, () => client.untilServed([{ name: topic, partitions: 1 }], { inSync: true, everyMs: 50 })),
    )
    return (await Promise.all([copied, cluster!.node(3).start()]))[0]
  })
}

async function upload(site: Site, beside: Beside): Promise<void> {
  await fill(site, segmentSize(site, 130e6))
  await using ottla = new Client({ bootstrap: `${host}:${site.server.port}` })
  const isCopied = async (): Promise<boolean> => {
    const { remote } = succeeded(await ottla.admin().describeRemoteLogs([{ topic, partition: 0 }]))[0]!
    return remote?.copyLagSegments === 0 && remote.bytes > 0
  }
  await beside(() =>
    timedRate(activeOffset(site), async () => {
      await configure(site, "remote.storage.enable", "true")
      await until("the segments are in the store", isCopied)
    }),
  )
}

async function flood({ suite, server, client }: Site, beside: Beside): Promise<void> {
  const partitions = 100
  const send = floodOf(`flood/lz4/${partitions}/50`, { connections: 64 })
  await client.createTopic(topic, partitions)
  await beside(async () => rateOf(await send(server.port, { seconds: suite.seconds })))
}

const setting = (text: string): Pick<Row, "extras"> => ({ extras: async () => ({ settings: [text] }) })

export const rows: Readonly<Record<string, Row>> = {
  quiet: { text: "no other work", run: quiet },
  partitions: { text: "no other work, but the light stream has 500 partitions", lightPartitions: 500, run: quiet },
  import: { text: "800 MB are produced in batches of 1 MB", unit: "MB/s", run: importWith("none") },
  zstd: { text: "the same import with zstd", unit: "MB/s", run: importWith("zstd") },
  replay: { text: "800 MB are read from a cold disk", unit: "MB/s", run: replay },
  compaction: {
    text: "800 MB with 150,000 keys and lz4 are compacted",
    unit: "MB/s",
    ...setting("log.cleaner.backoff.ms=200"),
    run: compaction,
  },
  check: {
    text: "60 MB are checked for damage in the background, at the default rate",
    unit: "MB/s",
    isOttlaOnly: true,
    ...setting(`${checkRate}=0`),
    run: backgroundCheck,
  },
  deletion: { text: "a topic of 800 MB is deleted", unit: "MB/s", run: deletion },
  retention: {
    text: "800 MB expire that are not in the page cache",
    unit: "MB/s",
    ...setting("log.retention.check.interval.ms=200"),
    run: retention,
  },
  creation: { text: "1,000 partitions are created", unit: "ms", run: creation },
  storm: { text: "1,000 TLS clients connect at once", unit: "ms", extras: tlsListener, run: storm },
  scrape: { text: "one scrape each second, with 3,000 partitions", unit: "ms", isOttlaOnly: true, run: scrape },
  "catch-up": { text: "one of three nodes starts and copies 800 MB", unit: "MB/s", needsCluster: true, run: catchUp },
  upload: { text: "800 MB go to an object store", unit: "MB/s", isOttlaOnly: true, extras: objectStore, run: upload },
  flood: { text: "64 connections send small batches with lz4 at the highest rate", unit: "MB/s", run: flood },
}
