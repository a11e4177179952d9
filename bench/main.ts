/**
 * `npm run bench [-- SUITE] [options]`: runs one suite of benchmarks. Without a suite it measures the broker.
 *
 * The header of each suite's file has its options.
 */
import { ownValue } from "../src/core/base/own-value.js"

const suites: Readonly<Record<string, () => Promise<unknown>>> = {
  aged: () => import("./aged/main.js"),
  beside: () => import("./beside/main.js"),
  clients: () => import("./clients/main.js"),
  commands: () => import("./commands/main.js"),
  http: () => import("./http/main.js"),
  "large-cluster": () => import("./large-cluster/main.js"),
  postgres: () => import("./postgres/main.js"),
  queues: () => import("./queues/main.js"),
  regression: () => import("./regression/main.js"),
  screenshots: () => import("./console/screenshots.js"),
  streams: () => import("./streams/main.js"),
}

const suite = ownValue(suites, process.argv[2] ?? "")
if (suite !== undefined) process.argv.splice(2, 1)
else if (process.argv.includes("--help")) process.stdout.write(`other suites: ${Object.keys(suites).join(", ")}\n\n`)
await (suite ?? (() => import("./broker.js")))()
