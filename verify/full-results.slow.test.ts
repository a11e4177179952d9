import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type TestContext, test } from "node:test"
import { Passed } from "./harness/passed.js"
import { Candidate } from "./harness/candidate.js"

const { storedParts } = await import(new URL("../../scripts/full-results.mjs", import.meta.url).href)

/** A repository with a release, an early commit, a candidate and a fix, and a part with two steps. */
function afterRelease(t: TestContext, repeated = "other") {
  const folder = mkdtempSync(join(tmpdir(), "ottla-results-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const settings = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"].flatMap((one) => [
    "-c",
    one,
  ])
  const git = (...args: string[]) => execFileSync("git", [...settings, ...args], { cwd: folder, encoding: "utf8" })
  git("init", "-q")
  const [release, early, later, fix] = ["release", "early", "candidate", "fix"].map((message) => {
    writeFileSync(join(folder, "src"), message)
    git("add", "src")
    git("commit", "-q", "-m", message)
    return git("rev-parse", "--short=8", "HEAD").trim()
  })
  const candidate = new Candidate(folder, release, `# comment\r\n${later}\r\n${fix} ${repeated}`)
  const part = storedParts(folder, candidate.counts)[2]
  const pass = (name: string, commit = later, step = name.replace("step ", "")) =>
    new Passed(part.file, commit, step).add(name, 1)
  return { part, pass, release, early, fix, candidate }
}

test("a part has passed only if each of its steps has, on the candidate or after it", (t) => {
  const { part, pass, release, early } = afterRelease(t)
  pass("step churn")
  for (const commit of [release, early, "0123abcd", ""]) pass("step mutants", commit)
  assert.equal(part.describe(), "full 3 has NOT PASSED on the candidate: mutants")
  pass("step mutants")
  assert.ok(part.hasPassed())
})

test("an unfinished part keeps its results since the candidate, and a part that has passed begins again", (t) => {
  const { part, pass, release } = afterRelease(t)
  const kept = () => ["old", "new"].filter((name) => new Passed(part.file).has(name))
  pass("old", release)
  pass("new")
  part.begin()
  assert.deepEqual(kept(), ["new"])
  pass("step churn")
  pass("step mutants")
  part.begin()
  assert.deepEqual(kept(), [])
})

test("a fix after the candidate must name checks, and these must pass again", (t) => {
  assert.match(afterRelease(t, "").candidate.problems.join(), /names no checks for the fix/)
  const { part, pass, fix, candidate } = afterRelease(t, "churn")
  for (const name of ["step churn", "step mutants"]) pass(name)
  assert.deepEqual([candidate.problems, part.describe()], [[], "full 3 has NOT PASSED on the candidate: churn"])
  pass("step churn", fix)
  assert.ok(part.hasPassed())
})

for (const [word, kept] of [
  ["mutants", []],
  ["first", ["second"]],
] as const)
  test(`a fix that names "${word}" repeats the step, and keeps ${kept.length} of its two checks`, (t) => {
    const { part, pass } = afterRelease(t, word)
    for (const name of ["first", "second", "step mutants"]) pass(name, undefined, "mutants")
    pass("step churn")
    assert.equal(part.describe(), "full 3 has NOT PASSED on the candidate: mutants")
    part.begin()
    assert.deepEqual(
      ["first", "second"].filter((name) => new Passed(part.file).has(name)),
      kept,
    )
  })

test("a word of a fix must be in the name of a check", (t) => {
  assert.deepEqual(afterRelease(t, "mutnats churn").candidate.unknownWords(["mutants", "step churn"]), ["mutnats"])
})
