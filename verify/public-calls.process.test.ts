/** Compares the functions and methods that the package exports with those that tests call. */
import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import type ts from "typescript"
import { alternativesOf, entriesOf, exportsOf, isForeign, membersOf, programOf } from "./promises/declarations.js"
import { checkout, importFrom } from "./promises/releases.js"

const testFiles: Readonly<Record<string, RegExp>> = { src: /(\.test|fixtures.*)\.ts$/, "verify/golden": /\.ts$/ }

/** Programs do not call these. They implement the first three, and the test broker calls the last for each request. */
const calledByOttla: readonly string[] = [".authenticate", ".authenticationProvider", ".oauthBearerProvider", ".meet"]

/** The names that tests call. Methods of different classes that have the same name are not told apart. */
function calledNames(): Set<string> {
  const called = new Set<string>(calledByOttla)
  for (const [folder, isTest] of Object.entries(testFiles))
    for (const file of readdirSync(join(checkout, folder), { recursive: true, encoding: "utf8" })) {
      if (!isTest.test(file)) continue
      const text = readFileSync(join(checkout, folder, file), "utf8")
      for (const [name] of text.matchAll(/\.?\b\w+(?=[(<`])/g)) called.add(name).add(name.replace(".", ""))
    }
  return called
}

function methodsOf(checker: ts.TypeChecker, type: ts.Type | undefined): string[] {
  const objects = type === undefined ? [] : alternativesOf(type).filter((each) => !checker.isArrayType(each))
  return objects
    .flatMap((each) => [...membersOf(each)])
    .filter(([name, member]) => {
      const memberType = checker.getTypeOfSymbol(member)
      const isMethod = memberType.getCallSignatures().length > 0 && memberType.getProperties().length === 0
      return isMethod && !isForeign(member) && !name.startsWith("@")
    })
    .map(([name]) => name)
}

test("a test calls each public function and method", async () => {
  const called = calledNames()
  const entries = entriesOf(checkout)
  const program = programOf(entries.map(({ source }) => source))
  const untested: string[] = []
  for (const { name: entry, source, bundle } of entries)
    for (const [name, { type, value }] of exportsOf(program, source, await importFrom(checkout, bundle))) {
      if (value?.getCallSignatures().length && !called.has(name)) untested.push(`${entry}: ${name}`)
      for (const method of [type, value].flatMap((each) => methodsOf(program.getTypeChecker(), each)))
        if (!called.has(`.${method}`)) untested.push(`${entry}: ${name}.${method}`)
    }
  assert.deepEqual(untested, [])
})
