/**
 * Runs the tests of the examples as a user would: with the packed package, under node:test, vitest and jest.
 *
 * The other packages of `examples/package.json` are installed once. The package is packed and unpacked in each run.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Check } from "../check.js"
import { expect, installer, run, tail, workDirectory } from "../work.js"
import { installPacked } from "./packed.js"

const project = join(workDirectory, "examples")
const timeoutMs = 300_000
/** The script of each runner, and how its output states the number of tests that passed. */
const runners = {
  "node:test": ["test:node", /^(?:#|ℹ) pass (\d+)/m],
  vitest: ["test:vitest", /Tests +(\d+) passed/],
  jest: ["test:jest", /Tests: +(\d+) passed/],
} as const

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

async function checkMocking(): Promise<void> {
  writeFileSync(join(project, "mocking.cjs"), mockingTest)
  const jest = ["run", "test:jest", "--", "--testMatch", "<rootDir>/mocking.cjs"]
  const { code, stdout, stderr } = await run("npm", jest, { cwd: project, env: { NO_COLOR: "1" }, timeoutMs })
  expect(code === 0, `jest cannot mock the entries:\n${tail(stdout + stderr, 80)}`)
}

const installExamples = installer(async (): Promise<void> => {
  mkdirSync(project, { recursive: true })
  for (const name of readdirSync(project))
    if (name !== "node_modules") rmSync(join(project, name), { recursive: true, force: true })
  // npm would keep the earlier package, because the version is the same.
  for (const name of ["ottla", "kafkajs", ".package-lock.json"])
    rmSync(join(project, "node_modules", name), { recursive: true, force: true })
  await installPacked("examples", project)
})

export const examples: Check = {
  name: "examples",
  about: "the packed package",
  needsBroker: false,
  async run() {
    await installExamples()
    const counts = new Set<string | undefined>()
    for (const [runner, [script, passed]] of Object.entries(runners)) {
      const { code, stdout, stderr } = await run("npm", ["run", script], {
        cwd: project,
        env: { NO_COLOR: "1" },
        timeoutMs,
      })
      expect(code === 0, `${runner}: exit code ${code}\n${tail(stdout + stderr, 80)}`)
      counts.add(passed.exec(stdout + stderr)?.[1])
    }
    expect(counts.size === 1 && !counts.has(undefined), `the runners passed ${[...counts].join(", ")} tests`)
    await checkMocking()
    return `${[...counts][0]} tests pass under each of ${Object.keys(runners).join(", ")}; jest mocks each entry`
  },
}
