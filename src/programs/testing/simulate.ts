/**
 * `simulate`: runs a test's code once for each seed, with new simulated brokers and in virtual time.
 *
 * Random faults of brokers and their network happen only between `faults.begin()` and `faults.end()`, which the test
 * calls. The first seed that fails ends the run. Everything random in a world comes from its seed, so that a failed
 * seed fails again in the same way. Invariant: a seed's world has no effect on the next one.
 */
import { ConfigError } from "../../client/errors.js"
import type { ClientCore } from "../../client/core.js"
import type { ClientOptions } from "../../client/options/options.js"
import { drainWorks } from "../../core/sim/drain.js"
import type { SeededRandom } from "../../core/sim/random.js"
import { StuckError } from "../../core/sim/scheduler.js"
import { World } from "../../core/sim/world.js"
import type { Broker } from "./broker.js"
import { type Duration, durationMs } from "../../client/options/duration.js"
import type { TopicSpec } from "./observer.js"
import type { RealWorld } from "./real-world.js"
import type { OpenRegistry } from "./registry.js"
import { ignoredSettings, type TestSettings, textsOf } from "./settings.js"
import { brokerIn } from "./simulated-broker.js"
import { type Misfortune, WorldFaults } from "./world-faults.js"
import { worldGlobals } from "./world-globals.js"
import type { Renewable } from "../../client/options/renewable.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"
import { loadBalancer } from "../node/parts/balancer.js"

export interface SimulateOptions {
  /** Number of seeds, beginning with 1 or `seed`. Default: 100; with `minutes`, as many as there is time for. */
  readonly seeds?: number
  /** The first seed. Without `seeds` and `minutes`, the only one. */
  readonly seed?: number
  /** No new seed starts after this number of minutes (real time). */
  readonly minutes?: number
  readonly brokers?: 1 | 3
  readonly topics?: Readonly<Record<string, number | TopicSpec>>
  readonly settings?: TestSettings
  /** Provides `broker.registry`, a schema registry. */
  readonly registry?: boolean
  /** Maximum virtual time of one seed. Default: 1 hour. */
  readonly virtualTimeMax?: Duration
}

/** The world that the test's code receives. */
export interface SimulatedWorld {
  readonly seed: number
  readonly broker: Broker
  /** Random values from the seed. Use them instead of `node:crypto`. */
  readonly random: SeededRandom
  /** Faults happen between `begin` and `end`. */
  readonly faults: WorldFaults
  /** Creates a client that is connected to `broker`. */
  client(options?: Renewable<Omit<ClientOptions, "bootstrap">>): ClientCore
  /** Resolves after this virtual time. */
  sleep(duration: Duration): Promise<void>
}

/** Thrown when a seed fails. `cause` is the original error. */
export class SimulationError extends Error {
  override name = "SimulationError"
  constructor(
    readonly seed: number,
    message: string,
    cause: unknown,
  ) {
    super(message, { cause })
  }
}

const defaultSeeds = 100
const defaultVirtualMsMax = 3_600_000
/** A run with more events is an endless loop that does not let virtual time pass. */
const eventsMax = 50_000_000
const shownMisfortunesMax = 40

/**
 * Runs `scenario` once for each seed, each time in a new world. Resolves with the number of seeds.
 *
 * Inside, `setTimeout`, `setInterval`, `setImmediate`, `Date`, `performance.now` and `Math.random` belong to the
 * virtual world. Imports from `node:timers` or `node:timers/promises`, `AbortSignal.timeout`, `node:crypto`, sockets,
 * files, threads and other processes stay real: with them a seed is not repeatable, and waiting for them fails. Do not
 * run other tests in the same process meanwhile.
 *
 * Errors: SimulationError, with the seed and the command that runs it alone; ConfigError.
 */
export async function simulate(
  options: SimulateOptions,
  scenario: (world: SimulatedWorld) => Promise<void>,
  real: RealWorld,
  wantedSeed?: string,
): Promise<{ readonly seeds: number }> {
  refuseUnknownOptions("simulate", options, {
    seeds: true,
    seed: true,
    minutes: true,
    brokers: true,
    topics: true,
    settings: true,
    registry: true,
    virtualTimeMax: true,
  })
  const { first, count } = seedsOf(options, wantedSeed)
  const uses = { brokers: options.brokers ?? 1, hasHttp: false, hasUsers: false, hasFiles: false }
  const settings = textsOf(options.settings)
  if (settings["ottla.http.listeners"])
    throw new ConfigError("simulate: settings: ottla.http.listeners: a simulation has no HTTP API; use createBroker")
  for (const line of ignoredSettings(settings, uses)) real.warn(`simulate: ${line}`)
  const endMs = real.monotonicMs() + (options.minutes ?? Number.POSITIVE_INFINITY) * 60_000
  // A run ends inside the world, where the globals are virtual. This returns to the real event loop.
  const leaveWorld = () => new Promise<void>((resolve) => real.inOwnTurn(resolve))
  if (!(await new Promise<boolean>((resolve) => real.inOwnTurn(() => resolve(drainWorks())))))
    throw new ConfigError(
      "simulate: this runtime is not supported, because its promises cannot be run in turns; use a current version of Node.js",
    )
  // An import would complete outside the simulated time.
  if (uses.brokers > 1) await loadBalancer()
  const openRegistry = options.registry ? await (await import("./registry.js")).loadRegistry() : undefined
  let done = 0
  for (; done < count && (done === 0 || real.monotonicMs() < endMs); done++) {
    const outcome = await runSeed(first + done, options, openRegistry, scenario)
    await leaveWorld()
    if (outcome.failure === undefined) continue
    const again = await runSeed(first + done, options, openRegistry, scenario)
    await leaveWorld()
    const isSame = again.failure !== undefined && again.traceHash === outcome.traceHash
    throw new SimulationError(first + done, failureText(outcome, isSame), outcome.failure.error)
  }
  return { seeds: done }
}

function seedsOf(options: SimulateOptions, wantedSeed: string | undefined): { first: number; count: number } {
  const { seed, seeds, minutes } = options
  if (wantedSeed !== undefined) {
    if (/^\d+$/.test(wantedSeed)) return { first: Number(wantedSeed), count: 1 }
    throw new ConfigError(`OTTLA_SEED=${wantedSeed} is not a seed: write a whole number`)
  }
  for (const [name, value] of Object.entries({ seed, seeds }))
    if (value !== undefined && !(Number.isInteger(value) && value >= 0))
      throw new ConfigError(`simulate: ${name}: ${value} is not a whole number from 0`)
  if (minutes !== undefined && !(minutes > 0))
    throw new ConfigError(`simulate: minutes: ${minutes} is not greater than 0`)
  const most = minutes === undefined ? (seed === undefined ? defaultSeeds : 1) : Number.POSITIVE_INFINITY
  return { first: seed ?? 1, count: seeds ?? most }
}

interface Outcome {
  readonly seed: number
  readonly failure: { readonly error: unknown } | undefined
  readonly traceHash: string
  readonly happened: readonly Misfortune[]
  /** Reasons of processes that stopped by themselves. */
  readonly stopped: readonly string[]
}

async function runSeed(
  seed: number,
  options: SimulateOptions,
  openRegistry: OpenRegistry | undefined,
  scenario: (world: SimulatedWorld) => Promise<void>,
): Promise<Outcome> {
  const world = new World(seed)
  const { broker, cluster, applications } = brokerIn(world, options, openRegistry)
  const { failures } = broker
  const worldFaults = new WorldFaults(world, cluster, world.random.fork("faults"), applications)
  const { clock, timers } = cluster.clients.env
  const aroundTurn = worldGlobals({ clock, timers, random: world.random.fork("chance") })
  const run = async () => {
    await cluster.start()
    await broker.createTopics(options.topics ?? {})
    await scenario({
      seed,
      broker,
      random: world.random.fork("scenario"),
      faults: worldFaults,
      client: (clientOptions) => broker.client(clientOptions),
      sleep: (duration) => world.sleep(durationMs(duration)),
    })
    if (failures.length > 0) throw new Error(failures.join("; "))
  }
  const virtualMsMax = durationMs(options.virtualTimeMax ?? defaultVirtualMsMax)
  let failure: { error: unknown } | undefined
  try {
    await world.run(run, { virtualMsMax, eventsMax, aroundTurn })
  } catch (error) {
    failure = { error }
  }
  return { seed, failure, traceHash: world.traceHash, happened: worldFaults.happened, stopped: failures }
}

function failureText({ seed, failure, happened, stopped }: Outcome, isRepeatable: boolean): string {
  const { error } = failure!
  const lines = [`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`]
  lines.push(...stopped.filter((reason) => !lines[0]!.includes(reason)))
  if (error instanceof StuckError)
    lines.push(
      "The scenario waits for something that never happens. In a simulated world, sockets, files, node:timers/promises and AbortSignal.timeout do not work: use the world's client and sleep, or the global timers.",
    )
  lines.push(
    isRepeatable
      ? `Run it alone: OTTLA_SEED=${seed} before the command that ran this test, or simulate({ seed: ${seed} }, ...).`
      : "The second run of this seed went differently: the scenario uses time, random values or input from outside the world (see the documentation of simulate).",
  )
  if (happened.length > 0) lines.push("Faults before the failure:")
  const left = happened.length - shownMisfortunesMax
  if (left > 0) lines.push(`  (${left} earlier ones)`)
  for (const { atMs, what } of happened.slice(-shownMisfortunesMax))
    lines.push(`  ${(atMs / 1000).toFixed(3)} s  ${what}`)
  return lines.join("\n")
}
