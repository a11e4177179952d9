// Runs the test files of its arguments one after the other, in this process.
import asyncHooks from "node:async_hooks"
import { subscribe } from "node:diagnostics_channel"
import { setImmediate, setTimeout } from "node:timers/promises"
import { pathToFileURL } from "node:url"
import { inspect } from "node:util"
import { cpuMsWithChildren } from "../../build/verify/harness/thread-cpu.js"
import { cpuTimes, fileEnd } from "./reporter.mjs"

// Node's test runner tracks each promise until it is collected, which makes simulated clusters much slower. Without
// this, an unhandled rejection fails its file instead of its test.
const { createHook } = asyncHooks
const begun = []

asyncHooks.createHook = ({ init }) =>
  createHook({
    init(id, type, trigger, resource) {
      if (type !== "Test") return
      begun.push(resource)
      init(id, type, trigger, resource)
    },
  })
const { mock, test } = await import("node:test")
asyncHooks.createHook = createHook

// A test may wait forever for the callback that has thrown, so the process ends.
for (const event of ["uncaughtException", "unhandledRejection"])
  process.on(event, (error) => {
    process.stderr.write(`${event}: ${inspect(error)}\n`)
    process.exit(1)
  })

/**
 * Lets the memory of finished tests be collected. Node keeps the reason with which it has aborted the signal of each,
 * and the frames of that error's stack hold the test's simulated world. A growing heap makes each later file slower.
 */
function forgetStacks() {
  for (const { signal } of begun.splice(0)) if (signal?.reason instanceof Error) signal.reason.stack = ""
}

const lastProgramsMs = 3000
const programs = []
subscribe("child_process", ({ process }) => programs.push(process))

/** Waits for the programs that a file has ended without waiting. Their CPU time would count for the next file. */
async function programsEnded() {
  const isRunning = ({ pid, exitCode, signalCode }) => pid !== undefined && exitCode === null && signalCode === null
  for (let waitedMs = 0; waitedMs < lastProgramsMs && programs.some(isRunning); waitedMs += 10) await setTimeout(10)
  programs.length = 0
}

for (const file of process.argv.splice(2)) {
  const beforeMs = cpuMsWithChildren()
  await import(pathToFileURL(file))
  await test(fileEnd, async () => {
    await programsEnded()
    cpuTimes.push(cpuMsWithChildren() - beforeMs)
  })
  // Newer versions of Node report results later. They must be written before the next file can end the process.
  await setImmediate()
  forgetStacks()
  mock.reset()
}
