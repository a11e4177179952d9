/**
 * Access to the real world for `ottla/testing`: clock, event loop, ports, files and the variable OTTLA_SEED.
 *
 * No other file of this folder uses them directly. The original functions come from Node's modules and are stored when
 * this file is loaded, so that fake timers do not affect the broker.
 */
import { performance } from "node:perf_hooks"
import timers, { clearTimeout, setImmediate, setTimeout } from "node:timers"
import { createNodeEnv } from "../../core/env/node/index.js"
import type { Disk, Network, Timer } from "../../core/env/env.js"
import type { Tls } from "../../core/env/tls.js"

export interface RealWorld {
  wallMs(): number
  monotonicMs(): number
  /** With `keepsAlive`, the process does not end before the timer has run. */
  after(delayMs: number, run: () => void, keepsAlive: boolean): Timer
  /** Runs the function in its own turn of the event loop. */
  inOwnTurn(run: () => void): void
  /** Whether a test runner has replaced the global timers. */
  hasFakeTimers(): boolean
  /** Prints a message for the author of the test to standard error. */
  warn(text: string): void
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

/** Closing a listener waits for one turn with the global `setImmediate`, which a test may have replaced. */
const withOwnTurns = (network: Network): Network => ({
  connect: (address, signal) => network.connect(address, signal),
  async listen(address, accept) {
    const listener = await network.listen(address, accept)
    const close = () => Promise.race([listener.close(), new Promise<void>((resolve) => startTurn(resolve))])
    return { host: listener.host, port: listener.port, close }
  },
})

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
    // vitest and jest add `clock` to their functions. node:test replaces the function of the module too.
    hasFakeTimers: () => "clock" in globalThis.setTimeout || timers.setTimeout !== startTimer,
    warn: (text) => void process.stderr.write(`ottla/testing: ${text}\n`),
    network: withOwnTurns(env.network),
    disk: env.disk,
    tls: env.tls!,
  }
}

/** The seed in the variable `OTTLA_SEED`. */
export const wantedSeed = (): string | undefined => process.env.OTTLA_SEED || undefined
