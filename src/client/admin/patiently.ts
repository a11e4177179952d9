/** Repeats a step of a queue's start while the brokers are not available. An admin call fails at once then. */
import { backoffMs, pause } from "../../core/env/waiting.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClientError } from "../errors.js"

/** Errors: those of `step`, retriable ones after `withinMs`; the signal's reason. */
export async function patiently<T>(
  { env, options }: Cluster,
  withinMs: number,
  signal: AbortSignal,
  step: () => Promise<T>,
): Promise<T> {
  const endMs = env.clock.monotonicMs() + withinMs
  for (let attempts = 1; ; attempts++) {
    signal.throwIfAborted()
    try {
      return await step()
    } catch (error) {
      if (!(error instanceof ClientError) || !error.retriable || env.clock.monotonicMs() >= endMs) throw error
    }
    await pause(env.timers, backoffMs(attempts, options.retryBackoffMs, options.retryBackoffMaxMs), signal)
  }
}
