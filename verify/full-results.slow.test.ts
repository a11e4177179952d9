import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type TestContext, test } from "node:test"
import { Passed } from "./harness/passed.js"
import { Candidate } from "./harness/candidate.js"

const { storedParts } = await import(new URL("../../scripts/full-results.mjs", import.meta.url).href)
const { areas, fullParts } = await import(new URL("../../scripts/steps.mjs", import.meta.url).href)

/**
 * A repository with two releases, a commit before each, an early commit, a candidate and a fix, and a part with two
 * steps. Each commit changes `src`. `quiet` changes only with the first commit.
 */
function afterRelease(t: TestContext, repeated = "other", areaOf = { churn: ["src"], mutants: ["src"] }) {
  const folder = mkdtempSync(join(tmpdir(), "ottla-results-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const settings = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"].flatMap((one) => [
    "-c",
    one,
  ])
  const git = (...args: string[]) => execFileSync("git", [...settings, ...args], { cwd: folder, encoding: "utf8" })
  git("init", "-q")
  writeFileSync(join(folder, "quiet"), "")
  const messages = ["for older", "older", "for release", "release", "early", "candidate", "fix"]
  const [forOlder, older, forRelease, release, early, later, fix] = messages.map((message) => {
    writeFileSync(join(folder, "src"), message)
    git("add", "src", "quiet")
    git("commit", "-q", "-m", message)
    return git("rev-parse", "--short=8", "HEAD").trim()
  })
  const candidate = new Candidate(folder, [older!, release!], `# comment\r\n${later}\r\n${fix} ${repeated}`)
  const part = storedParts(folder, candidate, areaOf)[2]
  const pass = (name: string, commit = later, step = name.replace("step ", "")) =>
    new Passed(part.file, commit, step).add(name, 1)
  return { part, pass, forOlder, forRelease, release, early, fix, candidate }
}

test("a step whose area has changed has passed only on the candidate or after it", (t) => {
  const { part, pass, release, early } = afterRelease(t)
  pass("step churn")
  assert.equal(part.describe(), "full 3 is DUE: mutants")
  for (const commit of ["0123abcd", "", release, early]) pass("step mutants", commit)
  assert.equal(part.describe(), "full 3 is DUE: mutants (src has changed)")
  part.begin()
  pass("step mutants")
  assert.ok(part.hasPassed())
})

test("a step whose area has not changed runs for each second release", (t) => {
  const { part, pass, forOlder, forRelease } = afterRelease(t, "other", { churn: ["quiet"], mutants: ["quiet"] })
  pass("step churn", forRelease)
  pass("step mutants", forOlder)
  assert.equal(part.describe(), "full 3 is DUE: mutants (it has not run for the last release)")
  part.begin()
  assert.deepEqual(
    ["step churn", "step mutants"].filter((name) => new Passed(part.file).has(name)),
    ["step churn"],
  )
})

test("a fix repeats a step that it names, also if its area has not changed", (t) => {
  const { part, pass, forRelease, fix } = afterRelease(t, "churn", { churn: ["quiet"], mutants: ["quiet"] })
  for (const name of ["step churn", "step mutants"]) pass(name, forRelease)
  assert.equal(part.describe(), `full 3 is DUE: churn (the fix ${fix} repeats it)`)
})

test("each step of full has an area, and its paths exist", () => {
  assert.deepEqual(Object.keys(areas).sort(), Object.values(fullParts).flat(2).sort())
  const paths = Object.values<string[]>(areas).flat()
  assert.deepEqual(
    paths.filter((path) => !path.startsWith(":!") && !existsSync(path)),
    [],
  )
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

test("only a commit with the last fix has all fixes, whichever checks that names", (t) => {
  const { release, early, fix, candidate } = afterRelease(t)
  assert.deepEqual([release!, early!, candidate.commit!, fix!].map(candidate.hasAllFixes), [false, false, false, true])
})

test("a fix after the candidate must name checks, and these must pass again", (t) => {
  assert.match(afterRelease(t, "").candidate.problems.join(), /names no checks for the fix/)
  const { part, pass, fix, candidate } = afterRelease(t, "churn")
  for (const name of ["step churn", "step mutants"]) pass(name)
  assert.deepEqual([candidate.problems, part.describe()], [[], `full 3 is DUE: churn (the fix ${fix} repeats it)`])
  pass("step churn", fix)
  assert.ok(part.hasPassed())
})

for (const [word, kept] of [
  ["mutants", []],
  ["first", ["second"]],
] as const)
  test(`a fix that names "${word}" repeats the step, and keeps ${kept.length} of its two checks`, (t) => {
    const { part, pass, fix } = afterRelease(t, word)
    for (const name of ["first", "second", "step mutants"]) pass(name, undefined, "mutants")
    pass("step churn")
    assert.equal(part.describe(), `full 3 is DUE: mutants (the fix ${fix} repeats it)`)
    part.begin()
    assert.deepEqual(
      ["first", "second"].filter((name) => new Passed(part.file).has(name)),
      kept,
    )
  })

test("a word of a fix must be in the name of a check", (t) => {
  assert.deepEqual(afterRelease(t, "mutnats churn").candidate.unknownWords(["mutants", "step churn"]), ["mutnats"])
})
