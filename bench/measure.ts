/**
 * Runs the measured phase of a row: records the rate and the CPU time of the brokers and of the load generator.
 *
 * Every group marks its measured phases with `inPhase` or `measureLoad`, so that a profile has no warm-up in it.
 */
import type { Context } from "./context.js"
import type { LoadResult } from "./generator.js"
import { endedChildrenCpuSeconds } from "../verify/harness/machine.js"
import { type Server, type System, withCpuOf } from "./systems.js"

export interface Phase {
  readonly row: string
  /** Bytes of records that the phase handles, if the row has figures per GB. */
  readonly bytes?: number
}

/** Called when a measured phase begins. The returned function is called at its end. */
export type PhaseListener = (phase: Phase) => () => void

export async function inPhase<T>(context: Context, phase: Phase, work: () => Promise<T>): Promise<T> {
  const end = context.onPhase?.(phase)
  try {
    return await work()
  } finally {
    end?.()
  }
}

export interface MeasuredLoad extends Required<Phase> {
  readonly system: System["name"]
  readonly servers: readonly Server[]
}

/** Adds one run of a row to the samples. `work` resolves after the processes of its load have ended. */
export async function measureLoad(
  context: Context,
  load: MeasuredLoad,
  work: () => Promise<LoadResult>,
): Promise<void> {
  const { row, system, servers, bytes } = load
  const before = endedChildrenCpuSeconds()
  const { result, cpu } = await inPhase(context, load, () => withCpuOf(servers, work))
  const generatorCpu = (endedChildrenCpuSeconds() ?? Number.NaN) - (before ?? Number.NaN)
  if (!context.rows.has(row)) return
  context.samples.addLoad(row, system, result.rate, cpu, bytes)
  context.samples.add(`${row}/generator-cpu`, system, generatorCpu / (bytes / 1e9))
}
