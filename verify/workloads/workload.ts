/** Runs one seed of one workload, from drawing the options to the result. */
import { StuckError } from "../../src/core/sim/scheduler.js"
import { type LogLine, World, type WorldOptions } from "../../src/core/sim/world.js"

export interface Workload {
  readonly name: string
  /** Imports the code that its runs would load on demand. */
  load?(): Promise<unknown>
  /** Returns more about a seed that has failed. It may run further worlds. */
  explain?(seed: string): Promise<string>
  /** Draws the options of a seed; `apply` sets them in the world. */
  prepare(seed: string): {
    readonly options: Readonly<Record<string, unknown>>
    readonly world: WorldOptions
    readonly run: Scenario
  }
}

/** Rejects if there was a violation. Returns counts for the summary. */
export type Scenario = (world: World) => Promise<Readonly<Record<string, number>>>

export interface SeedResult {
  readonly seed: string
  readonly workload: string
  readonly options: Readonly<Record<string, unknown>>
  readonly error: unknown
  readonly traceHash: string
  readonly eventCount: number
  readonly virtualMs: number
  readonly counts: Readonly<Record<string, number>>
  readonly logLines: readonly LogLine[]
  readonly traceText: string
}

/** A seed with more events does not end, which is a liveness failure. */
export const eventsPerSeedMax = 3_000_000

export async function runSeed(workload: Workload, seed: string, traceText = false): Promise<SeedResult> {
  await workload.load?.()
  const { options, world: worldOptions, run } = workload.prepare(seed)
  const world = new World(seed, { buggifyArmChance: 0.5, ...worldOptions, traceText })
  let error: unknown
  let counts: Readonly<Record<string, number>> = {}
  try {
    counts = await world.run(() => run(world), { eventsMax: eventsPerSeedMax })
  } catch (thrown) {
    error = thrown
    if (thrown instanceof StuckError) world.log("simulator", "error", "the run is stuck")
  }
  return {
    seed,
    workload: workload.name,
    options,
    error,
    traceHash: world.traceHash,
    eventCount: world.eventCount,
    virtualMs: world.nowMs,
    counts,
    logLines: world.logLines,
    traceText: world.trace.text,
  }
}
