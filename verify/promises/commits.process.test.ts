import assert from "node:assert/strict"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { pathToFileURL } from "node:url"
import { runOk } from "../harness/processes.js"
import { buildCommit, findCommit } from "./commits.js"

const folder = mkdtempSync(join(tmpdir(), "ottla-release-"))
const [origin, clone] = [join(folder, "origin"), join(folder, "clone")]
const settings = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"].flatMap((each) => [
  "-c",
  each,
])
const git = async (...args: string[]): Promise<string> =>
  (await runOk("git", [...settings, ...args], { cwd: origin })).trim()
let oldHash = ""

before(async () => {
  mkdirSync(join(origin, "scripts"), { recursive: true })
  await git("init", "--quiet")
  for (const version of ["old", "new"]) {
    const script = `import { writeFileSync } from "node:fs"; writeFileSync("built", "${version}")`
    writeFileSync(join(origin, "scripts", "prepare.mjs"), script)
    await git("add", ".")
    await git("commit", "--quiet", "-m", version)
  }
  oldHash = await git("rev-parse", "HEAD~")
  await git("clone", "--quiet", "--depth=1", pathToFileURL(origin).href, clone)
})
after(() => rmSync(folder, { recursive: true, force: true }))

test("a commit that a shallow clone lacks is fetched, and built with its own script", async () => {
  assert.equal(await findCommit(clone, oldHash), oldHash)
  const build = await buildCommit(clone, join(folder, "work"), oldHash)
  assert.equal(readFileSync(join(build, "built"), "utf8"), "old")
})

test("the error for a commit that cannot be fetched says what to do", async () => {
  await assert.rejects(findCommit(clone, "missing"), /does not have the commit missing.*--unshallow/)
})
