import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { test } from "node:test"
import { everyNth } from "./harness/series.js"
import { unlistedSkip } from "./skips.js"

test("a skip is allowed only with the listed name and the listed reason", () => {
  assert.equal(unlistedSkip("src/core/env/disk.test.ts", "network namespaces are not available: not root"), undefined)
  assert.match(unlistedSkip("src/core/env/disk.test.ts", "ip is missing")!, /does not allow/)
  assert.match(unlistedSkip("kcat", "network namespaces are not available")!, /does not allow/)
})

test("a check or command that is called by its name fails if it cannot run", () => {
  for (const name of everyNth(2, ["power-cut", "kcat"])) {
    const { status, stdout } = spawnSync(process.execPath, ["build/compat/main.js", name], { env: { PATH: "" } })
    assert.match(String(stdout), /FAIL .*it cannot run/)
    assert.equal(status, 1)
  }
})
