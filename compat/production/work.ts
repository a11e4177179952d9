/** Defines a work: an application that runs during the whole rehearsal, and knows what its results must be. */
import { setTimeout as sleep } from "node:timers/promises"
import type { Site } from "./site.js"

export interface WorkContext {
  readonly site: Site
  /** Reports an acknowledged write. The ledger measures the gaps of each writer in each partition. */
  wrote(writer: string, partition: number, atUs?: number): void
  /** Ends the rehearsal if this task of the work rejects. The returned promise never rejects. */
  watch(task: Promise<unknown>): Promise<void>
}

export interface Work {
  start(context: WorkContext): Promise<RunningWork>
}

export interface RunningWork {
  /** Called before each step. `isFault`: it kills a node, cuts a link or slows a disk down. */
  beginStep?(isFault: boolean): Promise<void>
  /** Counts by their names, such as the position of each reader. Each must grow after each step. */
  progress(): Readonly<Record<string, number>>
  /** Ends the writes. */
  stop(): Promise<void>
  /** Lets the readers catch up, closes the clients, and compares the results with what was acknowledged. */
  judge(): Promise<Verdict>
}

export interface Verdict {
  readonly summary: string
  readonly violations: readonly string[]
}

/** The limit for readers to catch up, and for a cluster to recover from a step. */
export const patience = { withinMs: 90_000, everyMs: 250 } as const

export const numbersBelow = (count: number): number[] => Array.from({ length: count }, (_, number) => number)

/** Names the counts of the partitions for `progress`. */
export const byPartition = (name: string, counts: readonly number[]): Record<string, number> =>
  Object.fromEntries(counts.map((count, partition) => [`${name} in partition ${partition}`, count]))

/** The time between two writes of a loop, and so the least gap. All nodes may have to share two cores. */
export const tickMs = 500

/** Calls `act` at each tick, in one loop for each lane. Returns a function that ends the loops. */
export function repeat(
  { watch }: WorkContext,
  lanes: number,
  act: (round: number, lane: number) => Promise<unknown>,
): () => Promise<void> {
  let isStopped = false
  const loop = async (lane: number): Promise<void> => {
    for (let round = 0; !isStopped; round++) {
      await act(round, lane)
      await sleep(tickMs - (Date.now() % tickMs) + 1)
    }
  }
  const ended = watch(Promise.all(numbersBelow(lanes).map(loop)))
  return () => {
    isStopped = true
    return ended
  }
}
