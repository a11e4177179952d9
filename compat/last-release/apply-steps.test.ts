import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import { temporaryDirectory } from "../work.js"
import { applySteps, type UpgradeStep } from "./apply-steps.js"

const changelog = "# Changelog\n\n## Next\n\n- A group must say `from`.\n\n## Earlier\n\n- A group needs a name.\n"
const step: UpgradeStep = { changelog: "must say `from`", files: ["a.ts"], replace: "group", by: "$&, from" }

/** Returns the files of a small release after one step. */
function filesAfter(changes: Partial<UpgradeStep>): string[] {
  const root = temporaryDirectory("steps")
  const files = { "a.ts": "{ group } { group }", "b.ts": "{ group }", "c.ts": "{ topics }" }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text)
  applySteps([{ ...step, ...changes }], changelog, root)
  return Object.keys(files).map((name) => readFileSync(join(root, name), "utf8"))
}

test("a step replaces each match, and only in its files", () => {
  for (const replace of ["group", /gr\w+/g])
    assert.deepEqual(filesAfter({ replace }), ["{ group, from } { group, from }", "{ group }", "{ topics }"])
})

test("a step must change each of its files", () => {
  assert.throws(() => filesAfter({ files: ["a.ts", "c.ts"] }), /changes nothing in c\.ts/)
  assert.throws(() => filesAfter({ files: [] }), /names no file/)
})

test("the words of a step must be in the top section of the changelog", () => {
  for (const words of ["needs a name", "Changelog", ""])
    assert.throws(() => filesAfter({ changelog: words }), /lacks the step/)
})
