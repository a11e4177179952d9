import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type TestContext, test } from "node:test"
import { Passed } from "./harness/passed.js"
import { sinceLastRelease } from "./harness/since-release.js"

const { storedParts } = await import(new URL("../../scripts/full-results.mjs", import.meta.url).href)

/** A repository with a release and a later commit, and a part with two steps. */
function afterRelease(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "ottla-results-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const settings = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"].flatMap((one) => [
    "-c",
    one,
  ])
  const git = (...args: string[]) => execFileSync("git", [...settings, ...args], { cwd: folder, encoding: "utf8" })
  git("init", "-q")
  const [release, later] = ["release", "later"].map((message) => {
    git("commit", "-q", "--allow-empty", "-m", message)
    return git("rev-parse", "--short=8", "HEAD").trim()
  })
  const part = storedParts(folder, sinceLastRelease(folder, release))[2]
  const pass = (name: string, commit = later) => new Passed(part.file, commit).add(name, 1)
  return { part, pass, release }
}

test("a part has passed only if each of its steps has, on a commit after the last release", (t) => {
  const { part, pass, release } = afterRelease(t)
  pass("step churn")
  for (const commit of [release, "0123abcd", ""]) pass("step mutants", commit)
  assert.equal(part.describe(), "full 3 has NOT PASSED since the last release: mutants")
  pass("step mutants")
  assert.ok(part.hasPassed())
})

test("an unfinished part keeps its results since the last release, and a part that has passed begins again", (t) => {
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
