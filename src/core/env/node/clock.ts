/**
 * Implements `Clock` (`env.ts`) with the wall clock and the monotonic clock of the machine. Code that also runs in the
 * simulator uses only `env.clock`.
 */
import type { Clock } from "../env.js"

export const nodeClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
}
