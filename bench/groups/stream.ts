/**
 * Measures how fast one broker stores records and sends them: the newest ones, from the page cache and from the disk,
 * to this host and to another one.
 *
 * One broker of each system serves all rows and all runs. It first gets every selected load without measurement.
 */
import { freePort } from "../../verify/harness/free-port.js"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { type Context, onFreshServer, warm } from "../context.js"
import { drain, drainInC, type Load, type LoadResult } from "../generator.js"
import { dropCaches, settleDisk } from "../../verify/harness/machine.js"
import { measureLoad } from "../measure.js"
import type { OtherHost } from "../other-host.js"
import { Samples } from "../report.js"
import { deletesSoon, type Extras, type Server, type System } from "../systems.js"
import { deleteTopic, onWarmBrokers } from "../warm-brokers.js"

export const partitions = 4
/**
 * Bytes to read from each partition. All partitions together are well below the amount of recent data that a broker
 * keeps in memory.
 */
const recentBytes = 16_000_000
/** Small records need more space than their values, for their fields and the indexes. */
const smallRecordsSpaceFactor = 1.3

/** A load has only about 2,000 requests. The CPU time of Apache Kafka falls during its first ten loads of a kind. */
const warmRounds = 10
/** One read from the page cache takes a third of a second on a fast machine, which is too short to measure. */
const cachedPasses = 4

/** The rows that read the records of `produce-1k`, in the order in which they run. */
const reads: readonly {
  readonly row: string
  readonly reader: "newest" | "client" | "headers" | "other host"
  readonly isCold?: true
}[] = [
  { row: "consume-recent", reader: "newest" },
  { row: "consume-cached", reader: "client" },
  { row: "drain-cached", reader: "headers" },
  { row: "remote-cached", reader: "other host" },
  { row: "consume-cold", reader: "client", isCold: true },
]

interface Run {
  readonly context: Context
  readonly system: System["name"]
  readonly server: Server
  readonly client: WireClient
  readonly logDirectory: string
  /** The other host and the port for it. */
  readonly remote: { readonly otherHost: OtherHost; readonly port: number } | undefined
  /** Makes the names of topics and groups unique. */
  readonly name: string
}

export async function stream(context: Context): Promise<void> {
  const otherHost = await otherHostIfNeeded(context)
  await onWarmBrokers(context, "stream", context.systems, async (system, ready) => {
    const remote = otherHost && { otherHost, port: await freePort() }
    await onFreshServer(context, system.with(extrasFor(remote)), async (server, client, logDirectory) => {
      const run = { context, system: system.name, server, client, logDirectory, remote }
      const { onPhase: _, ...unobserved } = context
      for (let index = 0; index < (context.quick ? 1 : warmRounds); index++)
        await allRows({ ...run, name: `warm${index}`, context: { ...unobserved, samples: new Samples() } })
      await ready((index) => allRows({ ...run, name: `run${index}` }))
    })
  })
}

async function otherHostIfNeeded(context: Context): Promise<OtherHost | undefined> {
  const rows = reads.filter(({ row, reader }) => reader === "other host" && context.rows.has(row))
  const otherHost = rows.length === 0 ? undefined : await context.otherHost?.()
  if (otherHost === undefined || !("missing" in otherHost)) return otherHost
  for (const { row } of rows) context.samples.skipped.set(row, otherHost.missing)
  return undefined
}

const extrasFor = (remote: Run["remote"]): Extras =>
  remote === undefined
    ? { settings: [deletesSoon] }
    : {
        listeners: [`OTHER_HOST://${remote.otherHost.brokerAddress}:${remote.port}`],
        settings: [
          deletesSoon,
          "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OTHER_HOST:PLAINTEXT",
        ],
        isInsecure: true,
      }

async function allRows(run: Run): Promise<void> {
  const { rows } = run.context
  if (["produce-1k", ...reads.map(({ row }) => row)].some((row) => rows.has(row))) await produceAndRead(run)
  if (rows.has("produce-100")) await produceSmall(run)
}

/** Creates a topic for `work` and deletes it afterwards. */
async function withTopic(
  { server, client, logDirectory, name }: Run,
  shape: Pick<Load, "topic" | "records" | "recordBytes">,
  work: (load: Load) => Promise<void>,
): Promise<void> {
  const { records, recordBytes } = shape
  const topic = `${shape.topic}.${name}`
  await client.createTopic(topic, partitions)
  await work({ port: server.port, topic, partitions, records, recordBytes })
  await deleteTopic(client, topic, [logDirectory])
}

const bytesOf = ({ records, recordBytes }: Load): number => records * recordBytes

function measure(
  { context, system, server }: Run,
  row: string,
  load: Load,
  work: () => Promise<LoadResult>,
): Promise<void> {
  return measureLoad(context, { row, system, servers: [server], bytes: bytesOf(load) }, work)
}

function produceAndRead(run: Run): Promise<void> {
  const { context } = run
  const shape = { topic: "large", records: context.quick ? 1_000_000 : 2_000_000, recordBytes: 1000 }
  return withTopic(run, shape, async (load) => {
    warm(context, bytesOf(load))
    await measure(run, "produce-1k", load, () => context.generator.produce(load))
    settleDisk()
    for (const { row, reader, isCold } of reads) {
      const read = context.rows.has(row) ? readerOf(run, reader, load) : undefined
      if (read === undefined) continue
      const reason = isCold ? dropCaches() : undefined
      if (reason !== undefined) {
        context.samples.skipped.set(row, reason)
        continue
      }
      // A broker need not keep what it writes in the page cache.
      if (!isCold) await read()
      const passes = isCold || context.quick || reader === "client" ? 1 : cachedPasses
      const records = load.records * passes
      await measure(run, row, { ...load, records }, async () => {
        let seconds = 0
        for (let pass = 0; pass < passes; pass++) seconds += (await read()).seconds
        return { rate: records / seconds, seconds }
      })
    }
  })
}

function readerOf(
  { context, remote }: Run,
  reader: (typeof reads)[number]["reader"],
  load: Load,
): (() => Promise<LoadResult>) | undefined {
  const { drainProgram } = context
  const headers = (whole: Load) => (drainProgram === undefined ? drain(whole) : drainInC(drainProgram, whole))
  switch (reader) {
    case "newest":
      return () => drain(load, recentBytes)
    case "client":
      return () => context.generator.consume(load)
    case "headers":
      return () => headers(load)
    case "other host":
      return remote && (() => headers({ ...load, ...remote }))
  }
}

function produceSmall(run: Run): Promise<void> {
  const { context } = run
  return withTopic(
    run,
    { topic: "small", records: context.quick ? 3_000_000 : 8_000_000, recordBytes: 100 },
    (load) => {
      warm(context, bytesOf(load) * smallRecordsSpaceFactor)
      return measure(run, "produce-100", load, () => context.generator.produce(load))
    },
  )
}
