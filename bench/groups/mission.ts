/**
 * Measures the load that Ottla is made for: keyed records of 1 KB with lz4 and acks=all, on three replicas.
 *
 * Ottla and the model get each load alternately, and run on the same Node.js. docs/reference/performance.md has the
 * method.
 */
import { settleDisk, warmMemory } from "../../verify/harness/machine.js"
import type { ClusterSystem } from "../clusters.js"
import { byTurns, type Context, reportFailure } from "../context.js"
import { inPhase } from "../measure.js"
import { type Rate, type Send, withClients } from "../mission/clients.js"
import { modelNodes, type Nodes, ottlaNodes, type ThreeNodes } from "../mission/nodes.js"
import { type Load, loads, missionName } from "../mission/rows.js"
import { warmUp, warmUpText } from "../mission/warm-up.js"
import { readingGroups } from "../rows.js"
import { withCpuOf } from "../systems.js"
import type { Tool } from "../tools.js"
import { withAllOpen } from "../warm-brokers.js"

export interface MissionContext extends Context {
  /** Replaces the duration of each run. */
  readonly seconds: number | undefined
  /** Compiles `latency.c`. */
  latencyProgram(): Promise<Tool>
  readonly ownCluster: ClusterSystem
}

const runSeconds = { cold: 10, steady: 5, own: 5, highest: 4 } as const
/** The page cache that a second of a load can fill. */
const warmBytesPerSecond = { steady: 15e6, own: 15e6, highest: 150e6 } as const
const warmBytesMax = 2e9

interface WarmUpPlan {
  /** The loads of one step. The last one gives its CPU per record. */
  readonly step: readonly (readonly [rate: Rate, seconds: number])[]
  readonly stepsMax: number
}

/**
 * When the cores are full, slower code only puts more records into each request, so the CPU per record looks flat too
 * early. A steady step therefore ends with a low rate.
 */
const steadyPlan: WarmUpPlan = {
  step: [
    [1000, 3],
    [200, 2],
  ],
  stepsMax: 13,
}
const warmUpPlans: Readonly<Record<"steady" | "own" | "highest", WarmUpPlan>> = {
  steady: steadyPlan,
  own: steadyPlan,
  highest: { step: [["highest", 2]], stepsMax: 9 },
}

type Kind = keyof typeof warmUpPlans
const kindOf = ({ rate, hasOwnClient }: Load): Kind =>
  rate === "highest" ? "highest" : hasOwnClient ? "own" : "steady"

/** Nodes whose clients are ready. */
interface Driven extends Nodes {
  readonly send: Send
}

export async function mission(context: MissionContext): Promise<void> {
  const selected = loads.filter(({ row }) => context.rows.has(row))
  const program = await context.latencyProgram()
  if ("missing" in program) return reportFailure(context, missionName, new Error(program.missing))
  const systems = [ottlaNodes(context, context.ownCluster, program.path)]
  if (context.onPhase === undefined) systems.push(modelNodes(context))
  for (const load of selected.filter(({ isCold }) => isCold)) await measureCold(context, load, systems)
  const warm = selected.filter(({ isCold }) => !isCold)
  if (warm.length > 0) await measureWarm(context, warm, systems)
}

function drive(nodes: Nodes, kind: Kind, work: (driven: Driven) => Promise<void>): Promise<void> {
  const command = (kind === "own" && nodes.ownClients) || nodes.clients(kind === "highest" ? readingGroups : 0)
  return withClients(command, (send) => work({ ...nodes, send }))
}

function measureCold(context: MissionContext, load: Load, systems: readonly ThreeNodes[]): Promise<void> {
  return byTurns(context, load.row, systems, ({ open }) =>
    open((nodes) => drive(nodes, kindOf(load), (driven) => measureRun(context, load, driven))),
  )
}

/** The highest rate comes last, because it leaves much data and other compiled code behind. */
function measureWarm(context: MissionContext, all: readonly Load[], systems: readonly ThreeNodes[]): Promise<void> {
  const measureAll = async (started: readonly Nodes[]): Promise<void> => {
    for (const kind of ["steady", "own", "highest"] as const) {
      const own = all.filter((load) => kindOf(load) === kind)
      if (own.length > 0) await measureKind(context, kind, own, started)
    }
  }
  return withAllOpen<ThreeNodes, Nodes>(context, missionName, systems, ({ open }, ready) => open(ready), measureAll)
}

function measureKind(context: MissionContext, kind: Kind, all: readonly Load[], started: readonly Nodes[]) {
  const names = all.map(({ row }) => row)
  const open = (nodes: Nodes, ready: (driven: Driven) => Promise<void>): Promise<void> =>
    drive(nodes, kind, async (driven) => {
      const text = await warm(context, warmUpPlans[kind], driven)
      context.say(text)
      for (const row of names) context.samples.addNote(row, text)
      await ready(driven)
    })
  return withAllOpen<Nodes, Driven>(context, names.join(", "), started, open, async (systems) => {
    for (const load of all) await byTurns(context, load.row, systems, (driven) => measureRun(context, load, driven))
  })
}

/** Resolves with a sentence that says whether the CPU per record became flat. */
async function warm(context: Context, { step, stepsMax }: WarmUpPlan, driven: Driven): Promise<string> {
  const result = await warmUp(context.quick ? 1 : stepsMax, async () => {
    let cpuUs = Number.NaN
    for (const [rate, seconds] of step) cpuUs = (await sendWithCpu(driven, rate, seconds)).cpuUs
    context.say(`${driven.title} needs ${cpuUs.toFixed(1)} us of CPU per record`)
    return cpuUs
  })
  settleDisk([context.directory])
  const stepSeconds = step.reduce((sum, [, seconds]) => sum + seconds, 0)
  return warmUpText(driven.title, result, stepSeconds)
}

async function sendWithCpu({ servers, send }: Driven, rate: Rate, seconds: number) {
  const { result, cpu = Number.NaN } = await withCpuOf(servers, () => send(rate, seconds))
  return { ...result, cpuUs: (cpu * 1e6) / result.records }
}

async function measureRun(context: MissionContext, load: Load, driven: Driven): Promise<void> {
  const { row, rate, isCold } = load
  const seconds = context.seconds ?? runSeconds[isCold ? "cold" : kindOf(load)]
  warmMemory(context.directory, Math.min(warmBytesMax, seconds * warmBytesPerSecond[kindOf(load)]))
  const outcome = await inPhase(context, { row }, () => sendWithCpu(driven, rate, seconds))
  // What Ottla has left in the page cache must not be written during the next run.
  settleDisk([context.directory])
  const figures = {
    rate: outcome.records / outcome.seconds,
    p50: outcome.p50Ms,
    p99: outcome.p99Ms,
    cpu: outcome.cpuUs,
  }
  for (const [name, value] of Object.entries(figures)) context.samples.add(`${row}/${name}`, driven.subject, value)
}
