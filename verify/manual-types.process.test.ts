/** Checks the programs and options of the manual without running anything. */
import assert from "node:assert/strict"
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { resolve } from "node:path"
import { test } from "node:test"
import ts from "typescript"
import { blocksOf, page, pagesThatAreCompiled, pagesWithPrograms } from "./harness/manual-pages.js"
import { writePrograms } from "./harness/manual-programs.js"
import { entriesOf, programOf } from "./promises/declarations.js"

test("every program of the manual compiles", (t) => {
  const folder = mkdtempSync(resolve("build", "manual-"))
  t.after(() => rmSync(folder, { recursive: true }))
  const files = writePrograms({ root: ".", pagesWithPrograms, pagesThatAreCompiled }, folder)
  const paths = Object.fromEntries(entriesOf(resolve()).map(({ name, source }) => [name, [source]]))
  const program = programOf(files, { paths })
  // The step `types` checks the source of the package.
  const errors = files
    .map((file) => program.getSourceFile(file))
    .flatMap((source) => [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)])
  assert.equal(ts.formatDiagnostics(errors, ts.createCompilerHost({})), "")
})

test("every page that contains a program is tested", () => {
  const names = readdirSync("docs", { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md"))
    .map((name) => name.replace(/\.md$/, ""))
  const withPrograms = names.filter((name) => blocksOf("ts", page(name)).length > 0)
  // `npm run compat -- shop postgres-drivers` runs the programs of the last two.
  assert.deepEqual(
    withPrograms.sort(),
    [...pagesWithPrograms, ...pagesThatAreCompiled, "tutorial", "reference/postgres"].sort(),
  )
})

test("the client's page describes every option", () => {
  const declared = readFileSync("src/client/options/options.ts", "utf8").split("const defaultPort")[0]!
  const text = page("reference/client")
  for (const [, name] of declared.matchAll(/^ {2}readonly (\w+)\??:/gm))
    assert.ok(text.includes(`\`${name}`), `${name} is missing in docs/reference/client.md`)
})
