/**
 * Access to the real world for `ottla/testing`: clock, event loop, ports, files and the variable OTTLA_SEED.
 *
 * No other file of this folder uses them directly. The original functions are stored when this file is loaded, so that
 * fake timers, which a test installs later, do not affect the broker.
 */
import { createNodeEnv } from "../env/node/index.js"
import type { Disk, Network, Timer } from "../env/env.js"
import type { Tls } from "../env/tls.js"

export interface RealWorld {
  wallMs(): number
  monotonicMs(): number
  /** With `keepsAlive`, the process does not end before the timer has run. */
  after(delayMs: number, run: () => void, keepsAlive: boolean): Timer
  /** Runs the function in its own turn of the event loop. */
  inOwnTurn(run: () => void): void
  readonly network: Network
  readonly disk: Disk
  readonly tls: Tls
}

const dateNow = Date.now
const monotonicNow = performance.now.bind(performance)
const startTimer = setTimeout
const stopTimer = clearTimeout
const startTurn = setImmediate

const timerMsMax = 2 ** 31 - 1

/** Each call returns an independent world. It opens nothing until it is used. */
export function createRealWorld(): RealWorld {
  const env = createNodeEnv({ native: false, level: "error" })
  return {
    wallMs: () => dateNow(),
    monotonicMs: () => monotonicNow(),
    after(delayMs, run, keepsAlive) {
      const timer = startTimer(run, Math.min(timerMsMax, Math.max(0, delayMs)))
      if (!keepsAlive) timer.unref()
      return { cancel: () => stopTimer(timer) }
    },
    inOwnTurn: (run) => void startTurn(run),
    network: env.network,
    disk: env.disk,
    tls: env.tls!,
  }
}

/** The seed in the variable `OTTLA_SEED`. */
export const wantedSeed = (): string | undefined => process.env.OTTLA_SEED || undefined
