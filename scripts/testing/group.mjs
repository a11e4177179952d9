// Runs the test files of its arguments one after the other, in this process.
import asyncHooks from "node:async_hooks"
import { setImmediate } from "node:timers/promises"
import { pathToFileURL } from "node:url"
import { inspect } from "node:util"
import { fileEnd } from "./reporter.mjs"

// Node's test runner tracks each promise until it is collected, which makes simulated clusters much slower. Without
// this, an unhandled rejection fails its file instead of its test.
const { createHook } = asyncHooks

asyncHooks.createHook = ({ init }) =>
  createHook({ init: (id, type, trigger, resource) => type === "Test" && init(id, type, trigger, resource) })
const { test } = await import("node:test")
asyncHooks.createHook = createHook

// A test may wait forever for the callback that has thrown, so the process ends.
for (const event of ["uncaughtException", "unhandledRejection"])
  process.on(event, (error) => {
    process.stderr.write(`${event}: ${inspect(error)}\n`)
    process.exit(1)
  })

for (const file of process.argv.splice(2)) {
  await import(pathToFileURL(file))
  await test(fileEnd, () => {})
  // Newer versions of Node report results later. They must be written before the next file can end the process.
  await setImmediate()
}
