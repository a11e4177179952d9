import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import { version } from "./version.js"

test("the command has the version of the package", () => {
  assert.equal(version, (JSON.parse(readFileSync("package.json", "utf8")) as { version: string }).version)
})
