/** Measures programs with default options: awaited sends beside other libraries, and a stream over many partitions. */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { succeeded } from "../../compat/upgrade/stage.js"
import { Client } from "../../src/client/index.js"
import { settleDisk } from "../../verify/harness/machine.js"
import { median } from "../../verify/harness/statistics.js"
import { ownClients, withClients } from "../mission/clients.js"
import type { Outcome } from "../ordinary/shape.js"
import { bullMqVersion, installBullMq, startRedis } from "../queues/redis.js"
import { runLong } from "../run.js"
import { host, ottla } from "../systems.js"
import { type Library, versions } from "./libraries.js"

export interface Setup {
  readonly directory: string
  readonly runs: number
}

export interface Table {
  readonly text: string
  /** The figures of the first row, by the names of the columns. */
  readonly first: Readonly<Record<string, number>>
}

const worker = fileURLToPath(new URL("./awaited-worker.js", import.meta.url))
export const shown = (figure: number): string => figure.toLocaleString("en", { maximumSignificantDigits: 3 })

export async function withBroker<T>(directory: string, work: (port: number) => Promise<T>): Promise<T> {
  const system = ottla(process.cwd())
  rmSync(directory, { recursive: true, force: true })
  await system.prepare(directory)
  const server = await system.start(directory)
  try {
    return await work(server.port)
  } finally {
    await server.kill()
    rmSync(directory, { recursive: true, force: true })
    settleDisk()
  }
}

/** Runs the worker with the arguments of each column in turn. The first column also warms the broker. */
async function compare({ runs }: Setup, columns: Record<string, readonly unknown[]>): Promise<Table> {
  const figuresOf = async (name: string): Promise<Record<string, number>> =>
    JSON.parse(/^\{.*/m.exec(await runLong(process.execPath, [worker, ...columns[name]!.map(String)]))![0])
  const names = Object.keys(columns)
  const rows = Object.keys(await figuresOf(names[0]!))
  const samples = names.map((): Record<string, number>[] => [])
  for (let run = 0; run < runs; run++)
    for (const [column, name] of names.entries()) {
      settleDisk()
      samples[column]!.push(await figuresOf(name))
    }
  const mediansOf = (row: string): number[] => samples.map((all) => median(all.map((each) => each[row]!))!)
  const lines = rows.map((row) => {
    const [own, ...others] = mediansOf(row)
    return `| ${[row, shown(own!), ...others.map((each) => `${shown(each)} (${shown(own! / each)})`)].join(" | ")} |`
  })
  const text = [`| | ${names.join(" | ")} |`, `|---|${"---:|".repeat(names.length)}`, ...lines].join("\n")
  return { text, first: Object.fromEntries(mediansOf(rows[0]!).map((each, column) => [names[column], each])) }
}

/** `first` has the rate of one caller with each library. */
export async function awaitedSends(setup: Setup, libraries: readonly Library[], modules: string): Promise<Table> {
  const { directory, runs } = setup
  const redisVersion = await installBullMq()
  const [ofRecords, ofJobs] = await withBroker(directory, async (port) => {
    const records = await compare(
      setup,
      Object.fromEntries(libraries.map((name) => [name, ["records", name, port, modules]])),
    )
    const redis = await startRedis(join(directory, "redis"))
    const jobs = compare(setup, { ottla: ["jobs", "ottla", port], BullMQ: ["jobs", "bullMq", redis.port] })
    return [records, await jobs.finally(() => redis.kill())] as const
  })
  const others = libraries.filter((name) => name !== "ottla").map((name) => `${name} ${versions[name]}`)
  const text = `\`npm run bench -- clients awaited\` runs programs that await each send of a keyed record of 1 KB, with default options and one warm Ottla node. The client of Ottla alternates with ${others.join(", ")}. BullMQ ${bullMqVersion} uses Redis ${redisVersion} with a sync for each write. Figures are medians of ${runs} runs of 2 s. The brackets have Ottla's figure divided by that one.

${ofRecords.text}

${ofJobs.text}`
  return { text, first: ofRecords.first }
}

const partitionsPerTopic = 10
const rate = 1000

/** Creates the topics, and the first segment of each partition. */
async function fill(bootstrap: string, topics: readonly string[]): Promise<void> {
  await using client = new Client({ bootstrap })
  const producer = client.producer()
  for (const topic of topics) {
    succeeded(await client.admin().createTopics([{ name: topic, partitions: partitionsPerTopic }]))
    await producer.sendAll(
      Array.from({ length: partitionsPerTopic }, (_, partition) => ({ topic, partition, value: "" })),
    )
  }
}

export async function partitionsText({ directory, runs }: Setup): Promise<string> {
  const lines: string[] = []
  for (const partitions of [10, 1000, 10_000]) {
    const topics = Array.from({ length: partitions / partitionsPerTopic }, (_, index) => `topic-${index}`)
    const outcomes: Outcome[] = []
    await withBroker(directory, async (port) => {
      await fill(`${host}:${port}`, topics)
      await withClients(ownClients(`${host}:${port}`, topics), async (send) => {
        await send(rate, 20)
        while (outcomes.length < runs) outcomes.push(await send(rate, 5))
      })
    })
    const figures = (["p50Ms", "p99Ms", "clientCores"] as const).map(
      (key) => median(outcomes.map((each) => each[key]!))!,
    )
    lines.push(`| ${[partitions, ...figures].map(shown).join(" | ")} |`)
  }
  return `\`npm run bench -- clients partitions\` sends ${shown(rate)} keyed records of 1 KB a second to one node, in topics of ${partitionsPerTopic} partitions. One process has the producer and the consumer, with default options. Times are from the planned send to the handler, as medians of ${runs} runs of 5 s after a warm-up.

| partitions | p50, ms | p99, ms | cores of the client |
|---:|---:|---:|---:|
${lines.join("\n")}`
}
