import assert from "node:assert/strict"
import { test } from "node:test"
import { type Entry, lineOf, nextTurn, notPassed, openFailures, parseHistory, searchedIn } from "./history.js"

const entry = (job: string, result: Entry["result"], seed = 1, commit = "old"): Entry => ({
  time: "t",
  job,
  commit,
  seed,
  result,
})
const block = (result: Entry["result"], commit = "new"): Entry => ({
  ...entry("simulation", result, 1, commit),
  block: { seeds: 10, seconds: 60 },
})
const jobs = ["a", "b", "c"]

test("the next job is the one that has waited longest, also after a job that did not finish", () => {
  assert.equal(nextTurn(jobs, [], "old").job, "a")
  assert.equal(nextTurn(jobs, [entry("a", "passed"), entry("b", "unfinished")], "old").job, "c")
  assert.equal(nextTurn(jobs, [entry("b", "passed"), entry("a", "passed"), entry("c", "passed")], "old").job, "b")
})

test("a failure is open until its job passes with the same seed", () => {
  const history = [entry("a", "failed", 7), entry("a", "passed", 8), entry("a", "unfinished", 7)]
  assert.deepEqual(
    openFailures(history).map(({ seed }) => seed),
    [7],
  )
  assert.deepEqual(openFailures([...history, entry("a", "passed", 7)]), [])
})

test("a failure is repeated with its seed once on each later commit", () => {
  const history = [entry("b", "failed", 7)]
  assert.deepEqual(nextTurn(jobs, history, "old"), { job: "a", seed: undefined })
  assert.deepEqual(nextTurn(jobs, history, "new"), { job: "b", seed: 7 })
  assert.equal(nextTurn(jobs, [...history, entry("b", "failed", 7, "new")], "new").job, "a")
})

test("a job is due until it has passed on a commit that counts", () => {
  const history = [entry("a", "passed"), entry("b", "unfinished", 1, "new"), entry("c", "passed", 1, "new")]
  assert.deepEqual(
    notPassed(jobs, history, (commit) => commit === "new"),
    ["a", "b"],
  )
})

test("the results are read as they were written, also with the line ends of Windows, and a damaged line is refused", () => {
  const entries = [entry("compat wire", "passed"), entry("b", "failed", 7), block("found")]
  assert.deepEqual(parseHistory(`# comment\n${entries.map(lineOf).join("")}`.replaceAll("\n", "\r\n")), entries)
  assert.throws(() => parseHistory("t a old 1 passed"), /separated by tabs/)
})

test("a failed seed of a block is repeated alone, and a finished block after the last fix counts, whatever it finds", () => {
  const history = [
    block("passed"),
    entry("simulation/log", "failed", 7),
    block("found"),
    block("passed", "old"),
    block("unfinished"),
    block("passed"),
  ]
  assert.deepEqual(nextTurn(["simulation"], history, "new"), { job: "simulation/log", seed: 7 })
  assert.deepEqual(
    searchedIn(history, (commit) => commit === "new"),
    { seeds: 50, failedSeeds: 1, seconds: 300, lateSeconds: 180 },
  )
})
