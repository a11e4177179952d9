/**
 * Runs the tests of the examples as a user would: with the packed package, under node:test, vitest and jest.
 *
 * The other packages of `examples/package.json` are installed once. The package is packed and unpacked in each run.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Check } from "../check.js"
import { expect, workDirectory } from "../work.js"
import { clearProject, installPacked, runScript } from "./packed.js"

const project = join(workDirectory, "examples")
/** The script of each runner, and how its output states the number of tests that passed. */
const runners = {
  "node:test": ["test:node", /^(?:#|ℹ) pass (\d+)/m],
  vitest: ["test:vitest", /Tests +(\d+) passed/],
  jest: ["test:jest-esm", /Tests: +(\d+) passed/],
} as const
type Runner = keyof typeof runners

/** A test for Jest: each function and class of each entry can be replaced, in both ways that Jest has. */
const mockingTest = `
const entries = Object.keys(require("ottla/package.json").exports).filter((path) => !path.endsWith(".json"))
test.each(entries.map((path) => path.replace(".", "ottla")))("%s can be mocked", (entry) => {
  const actual = require(entry)
  const names = Object.keys(actual).filter((name) => typeof actual[name] === "function")
  expect(names).not.toEqual([])
  for (const name of names) jest.spyOn(actual, name).mockRestore()
  jest.mock(entry)
  expect(names.filter((name) => !jest.isMockFunction(require(entry)[name]))).toEqual([])
  jest.unmock(entry)
})`

/** Returns the number of tests that pass. `script`: if the project has another name for it. Errors: one fails. */
export async function passedTests(
  folder: string,
  runner: Runner,
  script: string = runners[runner][0],
): Promise<number> {
  const count = Number(runners[runner][1].exec(await runScript(folder, script))?.[1])
  expect(count > 0, `${runner} has run no test in ${folder}`)
  return count
}

export const examples: Check = {
  name: "examples",
  about: "the packed package",
  needsBroker: false,
  async run() {
    clearProject(project)
    await installPacked("examples", project)
    const counts = new Set<number>()
    for (const runner of Object.keys(runners) as Runner[]) counts.add(await passedTests(project, runner))
    expect(counts.size === 1, `the runners passed ${[...counts].join(", ")} tests`)
    // Without its flag for ES modules, Jest gets the CommonJS entries, and cannot run NestJS.
    await passedTests(project, "jest", "test:jest")
    writeFileSync(join(project, "mocking.cjs"), mockingTest)
    await runScript(project, "test:jest", "--testMatch", "<rootDir>/mocking.cjs")
    return `${[...counts][0]} tests pass under each of ${Object.keys(runners).join(", ")}; jest mocks each entry`
  },
}
