import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { test } from "node:test"
import { hangMs } from "./until.js"

/** Starts a child process that keeps the output open, and prints its id. */
const program = `
import { exitOnSignals, start } from ${JSON.stringify(new URL("./processes.js", import.meta.url).href)}
const stdio = ["ignore", "inherit", "inherit"]
exitOnSignals()
const child = start(process.execPath, ["-e", "setInterval(() => {}, 1000)"], { stdio })
console.log(child.pid)
setInterval(() => {}, 1000)
`

test("a program that gets SIGTERM ends the processes that it has started", async () => {
  const parent = spawn(process.execPath, ["--input-type=module", "-e", program], {
    stdio: ["ignore", "pipe", "inherit"],
  })
  const closed = once(parent, "close")
  const [line] = (await once(parent.stdout, "data")) as [Buffer]
  const child = Number(line.toString())
  parent.kill("SIGTERM")
  // The output is closed when the last process that has it open has ended.
  let isLeft = false
  const late = setTimeout(() => (isLeft = process.kill(child, "SIGKILL")), hangMs)
  await closed
  clearTimeout(late)
  assert.ok(!isLeft, "the child process was still running")
})
