/** A process of `npm run simulate` that runs one seed after another for its parent process, and ends with it. */
import { loadBalancer } from "../../src/programs/node/parts/balancer.js"
import { loadMirrorLinks } from "../../src/services/mirror/exact/links.js"
import type { JobAnswer } from "./jobs.js"
import { runTask, type SeedTask } from "./seeds.js"

/** Simulated connections fail thousands of times, and complete stack traces would take most of the time. */
const batchStackFrames = 3

function answer(message: JobAnswer, then: () => void = () => {}): void {
  process.send!(message, undefined, undefined, then)
}

Error.stackTraceLimit = batchStackFrames
const ready = Promise.all([loadMirrorLinks(), loadBalancer()])
process.on("message", (task: SeedTask) => {
  Object.assign(globalThis, { ottlaMutant: task.mutant })
  void ready.then(() => runTask(task)).then((report) => answer({ report }))
})
process.on("uncaughtException", (error) => {
  answer({ uncaught: error instanceof Error ? (error.stack ?? error.message) : String(error) }, () => process.exit(1))
})
process.on("disconnect", () => process.exit())
