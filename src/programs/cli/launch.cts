#!/usr/bin/env node
/**
 * Starts the `ottla` command: sets the size of Node's thread pool, then loads the command.
 *
 * All disk operations run in this thread pool. Its size must be set before its first use, and loading an ES module uses
 * it. Therefore this file is a CommonJS module.
 */
const threadsPerBroker = 4
/** For a single broker: ten threads for concurrent syncs, and six for operations that must not wait for them. */
const threadsMin = 16
const threadsMax = 128

function brokersOnThisMachine(): number {
  const at = process.argv.indexOf("--brokers")
  const count = at < 0 ? "1" : process.argv[at + 1]
  return count === "auto" ? (require("node:os") as typeof import("node:os")).availableParallelism() : Number(count) || 1
}

process.env.UV_THREADPOOL_SIZE ??= String(
  Math.min(threadsMax, Math.max(threadsMin, threadsPerBroker * brokersOnThisMachine())),
)
// The first process of a container gets no signal for which it has no listener.
if (process.pid === 1)
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => {
      const { signals } = (require("node:os") as typeof import("node:os")).constants
      if (process.listenerCount(signal) === 1) process.exit(128 + signals[signal])
    })
// Since version 22.8, Node keeps compiled code in the temporary folder, separately for each version and processor.
const modules = require("node:module") as { enableCompileCache?(): unknown }
modules.enableCompileCache?.()
// In the same folder of `dist`.
const command = ["server", "dev"].includes(process.argv[2] ?? "") ? "./server-main.mjs" : "./main.mjs"
void import(command)
