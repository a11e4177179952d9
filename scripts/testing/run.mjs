// Runs one group of test files in a child process, and collects the results of each file.
import { spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { root } from "../prepare.mjs"
import { fileEnd, resultMark } from "./reporter.mjs"

/** A process without a result for this time hangs. Tests on a very busy machine stay far below it. */
const silenceMsMax = 600_000
const outputCharactersMax = 20_000
/** Programs that a test has left behind can keep the output of its process open. */
const lastOutputMs = 5000

/** Simulated clusters create many short-lived objects, for which the default young generation is too small. */
const nodeFlags = ["--enable-source-maps", "--min-semi-space-size=16"]

export const builtFile = (file) => join("build", file.replace(/\.ts$/, ".js"))

/** Calls `ended` with `{ file, tests, ms, cpuMs, output }` for each file. After a crash, a new process goes on. */
export async function runGroup(files, ended) {
  const reporter = `--test-reporter=${new URL("./reporter.mjs", import.meta.url)}`
  const args = [...nodeFlags, reporter, join("scripts", "testing", "group.mjs"), ...files.map(builtFile)]
  const child = spawn(process.execPath, args, { cwd: root, stdio: ["ignore", "pipe", "pipe"] })
  const left = [...files]
  let [tests, output, sinceMs, cpuMs, isComplete] = [[], "", performance.now(), 0, false]
  const endFile = () => {
    ended({ file: left.shift(), tests, output, ms: performance.now() - sinceMs, cpuMs })
    ;[tests, output, sinceMs, cpuMs] = [[], "", performance.now(), 0]
  }
  const keep = (text) => (output = (output + text).slice(-outputCharactersMax))
  const silence = setTimeout(() => {
    keep(`no test has ended for ${silenceMsMax / 1000} s\n`)
    child.kill("SIGKILL")
  }, silenceMsMax)
  let hasFailure = false
  child.stderr.on("data", keep)
  createInterface(child.stdout).on("line", (line) => {
    const [text, json] = line.split(resultMark)
    if (text !== "") keep(`${text}\n`)
    if (json === undefined) return
    silence.refresh()
    const result = JSON.parse(json)
    hasFailure ||= result.failure !== undefined
    cpuMs = result.cpuMs ?? 0
    if (result.name !== fileEnd) tests.push(result)
    else if (left.length > 1 && result.failure === undefined) endFile()
    else isComplete = result.failure === undefined
  })
  child.once("exit", () => {
    for (const stream of [child.stdout, child.stderr]) setTimeout(() => stream.destroy(), lastOutputMs).unref()
  })
  const [code, signal] = await once(child, "close")
  clearTimeout(silence)
  if (!isComplete || (code !== 0 && !hasFailure))
    tests.push({ name: "the process of the tests", failure: `it ended with ${signal ?? `exit code ${code}`}` })
  endFile()
  if (left.length > 0) await runGroup(left, ended)
}
