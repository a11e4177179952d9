import assert from "node:assert/strict"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { type TestContext, test } from "node:test"

const { runGroup } = await import(new URL("../../scripts/testing/run.mjs", import.meta.url).href)

/** Runs the texts as files of one process. Returns the outcomes of each file. */
async function outcomes(t: TestContext, ...texts: string[]): Promise<string[]> {
  const folder = mkdtempSync(join("build", "runner-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const files = texts.map((text, index) => {
    writeFileSync(join(folder, `${index}.js`), `import { after, describe, test } from "node:test"\n${text}`)
    return join(basename(folder), `${index}.ts`)
  })
  const found: string[] = []
  await runGroup(files, ({ tests }: { tests: { failure?: string; skip?: string }[] }) =>
    found.push(tests.map(({ failure, skip }) => (failure ? "failed" : skip ? "skipped" : "ok")).join()),
  )
  return found
}

const good = 'test("good", () => {})'

test("each file of a shared process gets its own results", async (t) => {
  const texts = [good, 'test("bad", () => { throw 1 })', 'test("other", { skip: true }, () => {})', good]
  assert.deepEqual(await outcomes(t, ...texts), ["ok", "failed", "skipped", "ok"])
})

const faults = {
  "an error while it loads": 'throw new Error("x")',
  "an exit with code 0": 'test("a", () => process.exit(0))',
  "a promise that never settles": 'test("a", () => new Promise(() => {}))',
  "an unhandled rejection":
    'test("a", async () => { Promise.reject(new Error("x")); await new Promise(setImmediate) })',
  "an error in a timer":
    'test("a", () => new Promise((end) => setImmediate(() => { setImmediate(end); throw new Error("x") })))',
  "a failure in a suite": 'describe("s", () => test("a", () => { throw 1 }))',
}

for (const [fault, text] of Object.entries(faults))
  test(`a file fails with ${fault}, and the next one runs`, async (t) => {
    assert.match((await outcomes(t, good, text, good)).join(" "), /^ok \S*failed\S* ok$/)
  })

test("a file fails with its last hook", async (t) => {
  assert.match((await outcomes(t, `after(() => { throw new Error("x") })\n${good}`))[0]!, /failed/)
})
