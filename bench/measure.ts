/**
 * Runs the measured phase of a row: records the rate and the CPU time of the brokers and of the load generator.
 *
 * Every group marks its measured phases with `inPhase` or `measureLoad`, so that a profile has no warm-up in it.
 */
import { availableParallelism } from "node:os"
import { crc32c } from "../src/base/crc32c.js"
import type { Context } from "./context.js"
import type { LoadResult } from "./generator.js"
import { endedChildrenCpuSeconds, kernelSeconds } from "./machine.js"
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
  /** Each of the servers stores all bytes, so it must check their checksums. */
  readonly isStored?: boolean
  /** Further rows that get the same figures. */
  readonly alsoRows?: readonly string[]
}

/** A lower bound: the fastest of many passes over bytes that are in the processor's cache. */
function checksumSeconds(bytes: number): number {
  const piece = Buffer.alloc(256 * 1024, 1)
  const passesMs = Array.from({ length: 1000 }, () => {
    const startedMs = performance.now()
    crc32c(piece)
    return performance.now() - startedMs
  })
  return (Math.min(...passesMs) / 1000) * (bytes / piece.length)
}

/** Adds one run of a row to the samples. `work` resolves after the processes of its load have ended. */
export async function measureLoad(
  context: Context,
  load: MeasuredLoad,
  work: () => Promise<LoadResult>,
): Promise<void> {
  const { row, system, servers, bytes, alsoRows = [] } = load
  const inKernel = (): number => servers.reduce((sum, { pid }) => sum + (kernelSeconds(pid) ?? Number.NaN), 0)
  const [before, kernelBefore] = [endedChildrenCpuSeconds(), inKernel()]
  const { result, cpu } = await inPhase(context, load, () => withCpuOf(servers, work))
  const generatorCpu = (endedChildrenCpuSeconds() ?? Number.NaN) - (before ?? Number.NaN)
  const kernelCpu = inKernel() - kernelBefore + (load.isStored ? checksumSeconds(bytes * servers.length) : 0)
  const kernelRate = (result.rate * result.seconds * availableParallelism()) / (kernelCpu + generatorCpu)
  for (const each of [row, ...alsoRows].filter((name) => context.rows.has(name))) {
    context.samples.addLoad(each, system, result.rate, cpu, bytes)
    if (system === "ottla") context.samples.addLoad(each, "kernel", kernelRate, kernelCpu, bytes)
    context.samples.add(`${each}/generator-cpu`, system, generatorCpu / (bytes / 1e9))
  }
}
