import assert from "node:assert/strict"
import { test } from "node:test"
import { parseOptions, UsageError } from "./options.js"

test("names and options can be mixed, and an option overrides the environment", () => {
  const options = parseOptions(["latency", "--runs", "7", "start", "--peer", "none"], { OTTLA_KAFKA: "/kafka" })
  assert.deepEqual(options.names, ["latency", "start"])
  assert.equal(options.runs, 7)
  assert.equal(options.peer, "none")
})

test("the default is five runs, and fewer with --quick", () => {
  assert.equal(parseOptions([], {}).runs, 5)
  assert.ok(parseOptions(["--quick"], {}).runs < 5)
  assert.equal(parseOptions(["--quick", "--runs", "9"], {}).runs, 9)
})

test("the group mission has three runs, unless --runs is given", () => {
  assert.deepEqual([parseOptions([], {}).missionRuns, parseOptions(["--runs", "5"], {}).missionRuns], [3, 5])
})

test("the figures of another build are not stored", () => {
  const { build, writes } = parseOptions(["--build", "../before"], {})
  assert.deepEqual({ build, writes }, { build: "../before", writes: false })
})

test("a profile is one run of Ottla alone, and its figures are not stored", () => {
  const { names, runs, peer, writes } = parseOptions(["--profile", "latency"], { OTTLA_KAFKA: "/kafka" })
  assert.deepEqual({ names, runs, peer, writes }, { names: ["latency"], runs: 1, peer: "none", writes: false })
  assert.deepEqual([parseOptions([], {}).writes, parseOptions(["--no-write"], {}).writes], [true, false])
})

test("an unknown option or an invalid value is refused", () => {
  for (const args of [["--fast"], ["--runs"], ["--runs", "0"], ["--runs", "many"], ["--seconds", "0"], ["--profile"]]) {
    assert.throws(() => parseOptions(args, {}), UsageError, args.join(" "))
  }
})
