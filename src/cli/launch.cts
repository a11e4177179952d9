#!/usr/bin/env node
/**
 * Starts the `ottla` command: sets the size of Node's thread pool and the garbage collection, then loads the command.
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

/** The modules of Node that the start of a server uses. `net` loads `cluster` when it listens. */
const startModules = "cluster crypto dns/promises fs/promises http os zlib".split(" ")

/** Other commands end before these flags have an effect. */
async function setServerFlags(): Promise<void> {
  // After a flag has changed, Node compiles its own modules instead of using their cached code.
  const [v8] = await Promise.all([import("node:v8"), ...startModules.map((name) => import(`node:${name}`))])
  // V8 collects the whole heap of an idle process repeatedly to reduce its memory. In a node with ten thousand
  // partitions, this costs more than all other work, so a very long delay disables it. `--no-memory-reducer` has no
  // effect at this point. The first such collection is already scheduled, and frees what the start has left.
  v8.setFlagsFromString(`--gc-memory-reducer-start-delay-ms=${2 ** 31 - 1}`)
  // After one moment in which many requests wait, V8 would create the objects of all later requests in the old
  // generation. Each small collection then takes 5 ms instead of 0.6 ms.
  v8.setFlagsFromString("--no-allocation-site-pretenuring")
}

async function launch(words: readonly string[]): Promise<void> {
  if (words.some((word) => /^(server|dev|(kafka-)?server-start(\.sh)?)$/.test(word))) await setServerFlags()
  // In the same folder of `dist`.
  const command = words[0] === "server" || words[0] === "dev" ? "./server-main.mjs" : "./main.mjs"
  await import(command)
}

void launch(process.argv.slice(2, 4))
