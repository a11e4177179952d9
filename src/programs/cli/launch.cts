#!/usr/bin/env node
/**
 * Starts the `ottla` command: refuses an old Node, sets the size of its thread pool, then loads the command.
 *
 * All disk operations run in this thread pool. Its size must be set before its first use, and loading an ES module uses
 * it. Therefore this file is a CommonJS module.
 */
const nodeMajorMin = 26
// Bun and Deno report the version of Node that they imitate.
if (Number.parseInt(process.versions.node, 10) < nodeMajorMin && !process.versions.bun && !process.versions.deno) {
  process.stderr.write(`ottla: Node.js ${nodeMajorMin} or later is needed, and this is ${process.versions.node}\n`)
  process.exit(1)
}

const threadsPerBroker = 4
/** For a single broker: ten threads for concurrent syncs, and six for operations that must not wait for them. */
const threadsMin = 16
const threadsMax = 128

/** The values of a flag, written as `--name value` or `--name=value`. */
const valuesOf = (flag: string): string[] =>
  process.argv.flatMap((word, at) =>
    process.argv[at - 1] === flag ? [word] : word.startsWith(`${flag}=`) ? [word.slice(flag.length + 1)] : [],
  )

/** Skips a pipe, which can be read only once. The command itself reports a file that cannot be read. */
function textOf(path: string): string {
  const { readFileSync, statSync } = require("node:fs") as typeof import("node:fs")
  try {
    return statSync(path).isFile() ? new TextDecoder("utf-8", { fatal: true }).decode(readFileSync(path)) : ""
  } catch {
    return ""
  }
}

const countIn = (settings: string): string | undefined =>
  [...settings.matchAll(/^[ \t]*ottla\.node\.brokers[ \t=:]+(\w+)/gm)].at(-1)?.[1]

/** Looks for `ottla.node.brokers` without the modules that load the settings. A miss only leaves the pool smaller. */
function brokersOnThisMachine(): number {
  if (process.argv[2] !== "server") return 1
  const isContainer = process.argv[3] === "container"
  const count =
    valuesOf("--brokers")[0] ??
    countIn(valuesOf("--set").join("\n")) ??
    (isContainer ? process.env.KAFKA_OTTLA_NODE_BROKERS : undefined) ??
    countIn(textOf(valuesOf("--config")[0] ?? (isContainer ? "/mnt/shared/config/server.properties" : "")))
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
// Node keeps compiled code in the temporary folder, separately for each version and processor.
const modules = require("node:module") as { enableCompileCache?(): unknown }
modules.enableCompileCache?.()
// In the same folder of `dist`.
const command = ["server", "dev"].includes(process.argv[2] ?? "") ? "./server-main.mjs" : "./main.mjs"
void import(command)
