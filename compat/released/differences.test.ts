import assert from "node:assert/strict"
import { test } from "node:test"
import { judge, parseDifferences } from "./differences.js"

const [corrected, open, other] = ["a", "b", "c"].map((name) => `1234567 x.test.ts: ${name}`) as [string, string, string]
const { tests } = parseDifferences(
  `# A comment.\ncorrected: It was wrong.\n${corrected}\n\nopen: It is wrong.\n${open}\n`,
)
const failing = (...ids: string[]) => ids.map((id) => ({ id, failure: "not equal" }))

test("an open break is printed, and does not count as accepted", () => {
  assert.deepEqual(judge([...failing(corrected, open), { id: other }], tests), {
    summary: `3 run, 1 passed, 1 accepted, 1 open\nOPEN BREAK ${open}\n  It is wrong.`,
    problems: [],
  })
})

test("a failure that is not listed is a problem", () => {
  assert.match(judge(failing(corrected, open, other), tests).problems.join(), /does not list it:\n.*: c\nnot equal$/)
})

test("a listed test that passes or does not exist is a problem", () => {
  const { problems } = judge([{ id: corrected }], tests)
  assert.deepEqual(
    problems.map((problem) => problem.split("\n")[1]),
    [corrected, open],
  )
})

test("a timed test may pass or fail, but must exist", () => {
  const timed = parseDifferences(`timed: It has 40 ms.\n${other}`).tests
  const problems = [[{ id: other }], failing(other), []].map((results) => judge(results, timed).problems.length)
  assert.deepEqual(problems, [0, 0, 1])
})

test("a test needs a reason in its own paragraph", () => {
  assert.throws(() => parseDifferences(`internal: Gone.\n${corrected}\n\n${other}`), /differences.txt:4/)
  assert.throws(() => parseDifferences(`accepted: Because.\n${corrected}`), /differences.txt:1/)
})
