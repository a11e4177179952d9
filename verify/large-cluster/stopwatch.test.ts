import assert from "node:assert/strict"
import { test } from "node:test"
import { Worker } from "node:worker_threads"
import { hangMs } from "../harness/until.js"
import { startStopwatch } from "./stopwatch.js"

const busyMs = 100
const busyThread = `
  const done = require("node:worker_threads").workerData
  const start = process.cpuUsage()
  while (process.cpuUsage(start).user < ${busyMs * 1000});
  Atomics.store(done, 0, 1)
  Atomics.notify(done, 0)
`

test("the CPU time of other threads is not counted", { skip: process.platform !== "linux" }, () => {
  const done = new Int32Array(new SharedArrayBuffer(4))
  new Worker(busyThread, { eval: true, workerData: done, execArgv: [] })
  const stop = startStopwatch()
  assert.notEqual(Atomics.wait(done, 0, 0, hangMs), "timed-out")
  assert.ok(stop() < busyMs / 2)
})
