import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { runProgram } from "../../../programs/cli/fixtures/command.js"
import { commandLine } from "./shell.js"

test("a shell reads each word unchanged, and the line has no character that a terminal acts on", async () => {
  const unit = fc.constantFrom(..."ab01 '\"\\$`!*?~#;&|<>(){}[]=%\n\r\t\x1b\x7f\u0085\u202eé😀")
  const words = await fc.sample(fc.string({ unit }), { seed: 1, numRuns: 2000 })
  const line = commandLine(["printf", "%s\\0", words])
  assert.doesNotMatch(line, /\p{Cc}|\u202e/u)
  assert.deepEqual((await runProgram("bash", [], { input: line })).out.split("\0").slice(0, -1), words)
})

test("optional words are omitted, but not 0 or empty text", () =>
  assert.equal(commandLine(["a", false, undefined, ["-p", 0], null, ""]), "a -p 0 ''"))
