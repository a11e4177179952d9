/** Creates the `Env` (`env.ts`) of a real process, from the implementations in this folder. */
import { pbkdf2 } from "node:crypto"
import { promisify } from "node:util"
import { BufferPool, freeBytesDefault } from "../../base/buffer-pool.js"
import type { Env } from "../env.js"
import { LongWork } from "../long-work.js"
import { windowsDisk } from "../windows/windows-disk.js"
import { nodeClock } from "./clock.js"
import { NodeDisk } from "./disk.js"
import { createLogger, type LoggerOptions } from "./logger.js"
import { loadNative } from "./native.js"
import { NodeNetwork } from "./network.js"
import { nodeRandom } from "./random.js"
import { runPromises, runWithin } from "./run-within.js"
import { NodeTimers } from "./timers.js"
import { nodeTls } from "./tls.js"
import { nodeWeb } from "./web.js"

export interface NodeEnvOptions extends LoggerOptions {
  /** False: does not use the foreign-function package, even if it is installed. */
  native?: boolean
  /** Whether timers keep the process alive. Default: false. */
  timersKeepAlive?: boolean
}

export function createNodeEnv(options: NodeEnvOptions = {}): Env {
  const native = options.native === false ? undefined : loadNative()
  const log = createLogger(options)
  const disk = new NodeDisk(native)
  const buffers = new BufferPool(freeBytesDefault, process.env.OTTLA_TEST_OVERWRITE === "1")
  return {
    clock: nodeClock,
    timers: new NodeTimers(options.timersKeepAlive),
    // Paused work keeps the process alive, because a server that stops may wait for it.
    longWork: new LongWork(nodeClock, new NodeTimers(true)),
    buffers,
    // A pause between two attempts keeps the process alive, as the call of the system does.
    disk:
      process.platform === "win32"
        ? windowsDisk({ disk, timers: new NodeTimers(true), log, random: nodeRandom })
        : disk,
    network: new NodeNetwork(native, log, buffers),
    random: nodeRandom,
    log,
    tls: nodeTls,
    web: nodeWeb,
    pbkdf2: promisify(pbkdf2),
    runWithin,
    runPromises,
  }
}
