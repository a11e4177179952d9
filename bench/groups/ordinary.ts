/**
 * Measures ordinary loads and the load of the mission: batches of keyed JSON records with acks=all in many partitions.
 *
 * Rows share warm brokers. All runs of a row write to one topic, so work that a broker postpones falls into later runs.
 */
import { byTurns, type Context, reportFailure } from "../context.js"
import { diskWrites, diskWrittenBytes, settleDisk, warmMemory } from "../../verify/harness/machine.js"
import { inPhase } from "../measure.js"
import { type Brokers, onBrokersFor } from "../ordinary/brokers.js"
import { prepareFlood } from "../ordinary/flood.js"
import type { JavaClients } from "../ordinary/java-clients.js"
import { leadersOf } from "../ordinary/leaders.js"
import { lightClients } from "../ordinary/light-clients.js"
import { readFlood } from "../ordinary/read-flood.js"
import { isFlood, type Run, type Shape, shapeOf } from "../ordinary/shape.js"
import type { Row } from "../rows.js"
import { withCpuOf } from "../systems.js"
import { deleteTopic } from "../warm-brokers.js"

export interface OrdinaryContext extends Context {
  readonly java: JavaClients
  /** Replaces the duration of each run. */
  readonly seconds: number | undefined
  onFinished(row: string): void
}

/** On a cloud volume, five runs together include several checkpoints of Ottla's journal. */
const runSeconds = {
  local: { flood: 1.5, read: 3, producers: 3, steady: 4, group: 2, replicated: 4 },
  cloud: { flood: 3, read: 3, producers: 3, steady: 10, group: 10, replicated: 8 },
} as const
/** The first load of its kind on a broker has the long warm-up. On two cores, the JVM compiles for this long. */
const warmSeconds = {
  flood: 40,
  read: 8,
  producers: 10,
  steady: 25,
  group: 3,
  replicated: 30,
  again: 2,
  againForEachBroker: 10,
  quick: 1,
} as const
/** The page cache that a second of a load can fill. */
const warmBytesPerSecond = { flood: 300e6, other: 15e6 } as const
const warmBytesMax = 2e9

export async function ordinary(context: OrdinaryContext, rows: readonly Row[]): Promise<void> {
  const wanted = rows.map(({ row }) => shapeOf(row)!)
  for (const count of new Set(wanted.map(({ nodeBrokers }) => nodeBrokers))) {
    const shapes = wanted.filter(({ nodeBrokers }) => nodeBrokers === count)
    await onBrokersFor(context, shapes, async (all) => {
      for (const shape of shapes) {
        const isFirst = shapes.find(({ kind }) => kind === shape.kind) === shape
        await measureRow(context, shape, all, context.quick ? warmSeconds.quick : warmUpSecondsOf(shape, isFirst))
        context.onFinished(shape.name)
      }
    })
  }
}

/** Each broker of a node compiles its code by itself, and has only its part of the cores for that. */
function warmUpSecondsOf({ kind, nodeBrokers }: Shape, isFirst: boolean): number {
  if (nodeBrokers <= 1) return warmSeconds[isFirst ? kind : "again"]
  return nodeBrokers * warmSeconds[isFirst ? kind : "againForEachBroker"]
}

function loadOf({ java }: OrdinaryContext, shape: Shape, topic: string): (brokers: Brokers) => Run {
  if (shape.kind === "replicated") return ({ client }) => lightClients(shape, topic, client)
  if (shape.kind !== "flood" && shape.kind !== "read")
    return ({ servers }) => java.prepare(shape, topic, servers[0]!.port)
  const flood = prepareFlood(shape, topic)
  if (shape.kind === "read") return ({ client }) => readFlood(flood, topic, client)
  return ({ client }) =>
    async (seconds, measured) => {
      const leaders = await leadersOf(client, topic)
      await measured(() => flood(leaders, { seconds }))
    }
}

async function measureRow(
  context: OrdinaryContext,
  shape: Shape,
  all: readonly Brokers[],
  warmUpSeconds: number,
): Promise<void> {
  const { samples } = context
  const topic = shape.name.replaceAll("/", ".")
  const load = loadOf(context, shape, topic)
  const runs = new Map<Brokers, Run>()
  for (const brokers of all) {
    try {
      const isHeaderOnly = shape.isHeaderOnly && brokers.name === "ottla"
      await brokers.client.createTopic(
        topic,
        shape.partitions,
        isHeaderOnly ? { "ottla.batch.validation": "header" } : {},
      )
      const run = load(brokers)
      await run(warmUpSeconds, async (work) => void (await work()))
      settle(shape, brokers)
      runs.set(brokers, run)
    } catch (error) {
      reportFailure(context, `${shape.name}, ${brokers.title}`, error)
    }
  }
  await byTurns(context, shape.name, [...runs.keys()], (each) => measureRun(context, shape, each, runs.get(each)!))
  for (const { name, title, client, logDirectories } of runs.keys()) {
    samples.add(`${shape.name}/worst-p99`, name, Math.max(...samples.of(`${shape.name}/p99`, name)))
    await deleteTopic(client, topic, logDirectories).catch((error: Error) => context.say(`${title}: ${error.message}`))
  }
}

/**
 * Writes what a system has left in the page cache, so that these writes are counted and do not disturb the other
 * system. Ottla gets no such help on a cloud volume: it would do the work of the checkpoints.
 */
function settle({ isCloud }: Shape, { name, logDirectories }: Brokers): void {
  if (!isCloud || name !== "ottla") settleDisk(logDirectories)
}

async function measureRun(context: OrdinaryContext, shape: Shape, brokers: Brokers, run: Run): Promise<void> {
  const { name: row, kind, isCloud } = shape
  const seconds = context.seconds ?? runSeconds[isCloud ? "cloud" : "local"][kind]
  const add = (figure: string, value: number | undefined): void =>
    context.samples.add(`${row}/${figure}`, brokers.name, value)
  warmMemory(
    context.directory,
    Math.min(warmBytesMax, seconds * warmBytesPerSecond[isFlood(shape) ? "flood" : "other"]),
  )
  await run(seconds, async (work) => {
    const writesBefore = diskWrites(brokers.logDirectories)
    const bytesBefore = diskWrittenBytes(brokers.logDirectories)
    const { result, cpu } = await inPhase(context, { row }, () => withCpuOf(brokers.servers, work))
    settle(shape, brokers)
    add("rate", result.records / result.seconds)
    add("cpu", cpu === undefined ? undefined : (cpu * 1e6) / result.records)
    add("p50", result.p50Ms)
    add("p99", result.p99Ms)
    const writes = diskWrites(brokers.logDirectories) - writesBefore
    const bytes = diskWrittenBytes(brokers.logDirectories) - bytesBefore
    add("disk", writes / result.seconds)
    add("record-writes", (writes * 1000) / result.records)
    add("record-bytes", bytes / result.records)
    add("disk-rate", bytes / 1e6 / result.seconds)
    add("client-cores", result.clientCores)
  })
}
