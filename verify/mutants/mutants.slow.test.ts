import assert from "node:assert/strict"
import { existsSync } from "node:fs"
import { test } from "node:test"
import { foundByTests } from "./found-by-tests.js"
import { mutants } from "./mutants.js"
import { withFault } from "./mutated-code.js"

test("every mutant still fits its place in the built program", () => {
  for (const mutant of mutants) {
    assert.ok(mutant.edits.length > 0 && mutant.edits.every(({ find, replace }) => find !== replace), mutant.name)
    withFault(mutant)
  }
})

test("mutants have names of their own", () => {
  assert.equal(new Set(mutants.map(({ name }) => name)).size, mutants.length)
})

test("the list of tests names only mutants and files that exist", () => {
  const names = new Set(mutants.map(({ name }) => name))
  for (const [file, found] of Object.entries(foundByTests)) {
    assert.ok(existsSync(new URL(`../../../${file}`, import.meta.url)), file)
    for (const name of found) assert.ok(names.has(name), name)
  }
})
