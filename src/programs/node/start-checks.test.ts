import assert from "node:assert/strict"
import { test } from "node:test"
import { DiskError } from "../../core/env/env.js"
import { startError, StartError } from "./start-checks.js"

test("a log directory that cannot be created is refused with the setting that names it", () => {
  const error = startError(new DiskError("EACCES", "makeDirectory", "/var/lib/ottla"))
  assert.ok(error instanceof StartError)
  assert.match(error.message, /\/var\/lib\/ottla cannot be created: EACCES.*log\.dirs/)
})
