/**
 * Measures ordinary loads: small batches of keyed JSON records with acks=all in many partitions.
 *
 * Rows share warm brokers. All runs of a row write to one topic, so work that a broker postpones falls into later runs.
 */
import { byTurns, type Context, reportFailure } from "../context.js"
import { diskWrites, settleDisk, warmMemory } from "../../verify/harness/machine.js"
import { inPhase } from "../measure.js"
import { type Brokers, onBrokersFor } from "../ordinary/brokers.js"
import { prepareFlood } from "../ordinary/flood.js"
import type { JavaClients } from "../ordinary/java-clients.js"
import { lightClients } from "../ordinary/light-clients.js"
import { type Run, type Shape, shapeOf } from "../ordinary/shape.js"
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
  local: { flood: 1.5, steady: 4, group: 2, replicated: 4 },
  cloud: { flood: 3, steady: 10, group: 10, replicated: 8 },
} as const
/** The first load of its kind on a broker has the long warm-up. On two cores, the JVM compiles for this long. */
const warmSeconds = { flood: 40, steady: 25, group: 3, replicated: 30, again: 2, quick: 1 } as const
/** The page cache that a second of a load can fill. */
const warmBytesPerSecond = { flood: 300e6, other: 15e6 } as const
const warmBytesMax = 2e9

export async function ordinary(context: OrdinaryContext, rows: readonly Row[]): Promise<void> {
  for (const isCluster of [false, true]) {
    const shapes = rows.map(({ row }) => shapeOf(row)!).filter(({ kind }) => (kind === "replicated") === isCluster)
    if (shapes.length === 0) continue
    await onBrokersFor(context, shapes, async (all) => {
      for (const shape of shapes) {
        const isFirst = shapes.find(({ kind }) => kind === shape.kind) === shape
        await measureRow(context, shape, all, warmSeconds[context.quick ? "quick" : isFirst ? shape.kind : "again"])
        context.onFinished(shape.name)
      }
    })
  }
}

function loadOf({ java }: OrdinaryContext, shape: Shape, topic: string): (brokers: Brokers) => Run {
  if (shape.kind === "replicated") return ({ client }) => lightClients(shape, topic, client)
  if (shape.kind !== "flood") return ({ servers }) => java.prepare(shape, topic, servers[0]!.port)
  const flood = prepareFlood(shape, topic)
  return ({ servers }) =>
    (seconds, measured) =>
      measured(() => flood(servers[0]!.port, { seconds }))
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
      await brokers.client.createTopic(topic, shape.partitions)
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
  warmMemory(context.directory, Math.min(warmBytesMax, seconds * warmBytesPerSecond[kind === "flood" ? kind : "other"]))
  await run(seconds, async (work) => {
    const writesBefore = diskWrites(brokers.logDirectories)
    const { result, cpu } = await inPhase(context, { row }, () => withCpuOf(brokers.servers, work))
    settle(shape, brokers)
    add("rate", result.records / result.seconds)
    add("cpu", cpu === undefined ? undefined : (cpu * 1e6) / result.records)
    add("p50", result.p50Ms)
    add("p99", result.p99Ms)
    add("disk", (diskWrites(brokers.logDirectories) - writesBefore) / result.seconds)
  })
}
