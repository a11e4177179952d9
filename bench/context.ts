/**
 * The steps that all groups of measurements share: start a new broker or cluster, warm the memory, and run the systems
 * alternately.
 *
 * `Context` has everything that a group gets from `broker.ts`. The data of a new broker or cluster is deleted after its
 * run.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { WireClient } from "../verify/harness/wire-client.js"
import { type ClusterSystem, type Servers, stopTogether } from "./clusters.js"
import type { Generator } from "./generator.js"
import { settleDisk, warmMemory } from "../verify/harness/machine.js"
import type { PhaseListener } from "./measure.js"
import type { openOtherHost } from "./other-host.js"
import type { Samples } from "./report.js"
import { host, type Server, type System } from "./systems.js"

export interface Context {
  /** Ottla first, then Apache Kafka if it is available. */
  readonly systems: readonly System[]
  /** The same systems as clusters of three nodes. */
  readonly clusters: readonly ClusterSystem[]
  readonly generator: Generator
  /** Path of the compiled `limits.c`, or the reason why it is missing. */
  readonly limits: { readonly path: string } | { readonly missing: string }
  /** Path of the compiled `drain.c`, if there is a compiler. */
  readonly drainProgram?: string
  readonly directory: string
  readonly quick: boolean
  readonly runs: number
  readonly samples: Samples
  /** The selected rows. */
  readonly rows: ReadonlySet<string>
  /** Creates the other host at the first call. */
  readonly otherHost?: typeof openOtherHost
  /** Set while a profile is recorded. */
  readonly onPhase?: PhaseListener
  say(line: string): void
}

/** The part of the context that starts brokers and runs them alternately. */
export type RunContext = Pick<Context, "directory" | "runs" | "samples" | "onPhase" | "say">

/**
 * More memory is warmed than the load writes: the page allocator does not return the same pages in the same order, and
 * the load generator needs memory too.
 */
const warmFactor = 1.25
const warmExtraBytes = 500_000_000

/**
 * Warms memory right before a load. The load must end within a few seconds: in measurements, freed pages were still
 * warm after 4 s, but the hypervisor had taken them back after 10 s. This limits the size of the loads.
 */
export function warm(context: Context, bytes: number): void {
  settleDisk()
  warmMemory(context.directory, bytes * warmFactor + warmExtraBytes)
}

/** V8 writes a profile only at a clean stop. Otherwise the faster way is enough. */
const end = (context: RunContext, brokers: Record<"stop" | "kill", () => Promise<unknown>>): Promise<unknown> =>
  context.onPhase === undefined ? brokers.kill() : brokers.stop()

/** Starts a new broker for `work`. Afterwards, also after an error, stops it and deletes its data. */
export async function onFreshServer(
  context: RunContext,
  system: System,
  work: (server: Server, client: WireClient, logDirectory: string) => Promise<void>,
): Promise<void> {
  const directory = join(context.directory, system.name)
  rmSync(directory, { recursive: true, force: true })
  await system.prepare(directory)
  const server = await system.start(directory)
  try {
    const client = await WireClient.connect({ host, port: server.port })
    try {
      await work(server, client, join(directory, "data"))
    } finally {
      client.close()
    }
  } finally {
    await end(context, server)
    rmSync(directory, { recursive: true, force: true })
    settleDisk()
  }
}

/** Like `onFreshServer`, with a new cluster of three nodes. */
export async function onFreshCluster(
  context: RunContext,
  system: ClusterSystem,
  work: (cluster: Servers, client: WireClient) => Promise<void>,
): Promise<void> {
  const directory = join(context.directory, `${system.name}-cluster`)
  rmSync(directory, { recursive: true, force: true })
  const cluster = await system.create({ home: directory })
  try {
    await cluster.start()
    const client = await WireClient.connect(cluster.node(1).address)
    try {
      await work(cluster, client)
    } finally {
      client.close()
    }
  } finally {
    await end(context, { kill: () => cluster.kill(), stop: () => stopTogether(cluster) })
    rmSync(directory, { recursive: true, force: true })
    settleDisk()
  }
}

/**
 * Runs the systems alternately and in a changing order (A B B A ...), so that changes on the machine affect both
 * equally. A system that fails is left out of this group, and the reason is reported.
 */
export const alternate = (
  context: Context,
  group: string,
  run: (system: System, index: number) => Promise<void>,
  systems: readonly System[] = context.systems,
): Promise<void> => byTurns(context, group, systems, run)

export async function byTurns<S extends Pick<System, "title">>(
  context: RunContext,
  group: string,
  systems: readonly S[],
  run: (system: S, index: number) => Promise<void>,
): Promise<void> {
  const failed = new Set<S>()
  for (let index = 0; index < context.runs; index++) {
    for (const system of index % 2 === 0 ? systems : systems.toReversed()) {
      if (failed.has(system)) continue
      context.say(`${group}: ${system.title}, run ${index + 1} of ${context.runs}`)
      try {
        await run(system, index)
      } catch (error) {
        failed.add(system)
        reportFailure(context, `${group}, ${system.title}, from run ${index + 1} on`, error)
      }
    }
  }
}

/** Tells the user now, and in the report, that `what` was not measured. */
export function reportFailure(context: RunContext, what: string, error: unknown): void {
  const { message } = error as Error
  context.samples.skipped.set(what, message.split("\n")[0]!)
  context.say(`${what}: failed: ${message}`)
}
