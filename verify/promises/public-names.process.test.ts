import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import { Names } from "./names.js"
import { publicNames } from "./public-names.js"
import { checkout, releases, shortName, storedNames } from "./releases.js"

let found: Promise<Names> | undefined
function currentNames(): Promise<Names> {
  found ??= publicNames(checkout)
  return found
}

test("a name counts only for its own owner", () => {
  const released = Names.parse("# comment\nb: y x z\na: x\n")
  assert.equal(String(released.without(Names.parse("b: x new\nc: y\n"))), "a: x\nb: y z\n")
})

for (const release of releases.map(shortName))
  test(`every public name of ${release} still exists`, async () => {
    const gone = String(
      storedNames(release)
        .without(await currentNames())
        .without(storedNames("exceptions")),
    )
    assert.ok(gone === "", `these public names of ${release} have disappeared:\n${gone}`)
  })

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

test("a test calls each public function and method", async () => {
  const called = calledNames()
  const untested = new Names()
  for (const [owner, names] of (await currentNames()).byOwner) {
    const prefix = owner.startsWith("members ") ? "." : ""
    const functions = [...names].filter((name) => /^\w+\(\)$/.test(name))
    untested.add(
      owner,
      functions.filter((name) => !called.has(prefix + name.slice(0, -2))),
    )
  }
  assert.ok(untested.byOwner.size === 0, `no test calls these:\n${untested}`)
})
