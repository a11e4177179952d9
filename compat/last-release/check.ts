/**
 * Checks that programs which follow the manual of the last release work with the packed package, after the upgrade
 * steps of the changelog.
 *
 * The manual, the examples and the shop come from git. Their programs use only some options, so each name that the
 * manual documents must also still exist. The folder stays after a run, to look at and for its packages.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { transformSync } from "esbuild"
import { findCommit } from "../../verify/promises/commits.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { page } from "../../verify/harness/manual-pages.js"
import { type Manual, manualRuns, writePrograms } from "../../verify/harness/manual-programs.js"
import { lastRelease, shortName } from "../../verify/promises/releases.js"
import type { Check } from "../check.js"
import { passedTests } from "../clients/examples.js"
import { clearProject, installPackage, runScript } from "../clients/packed.js"
import { driverPackages, driverPrograms } from "../postgres/drivers.js"
import { expect, repository, runOk, tail, workDirectory } from "../work.js"
import { applySteps } from "./apply-steps.js"
import { documentedNamesOf, namesOf } from "./documented-names.js"
import { upgradeSteps } from "./upgrade-steps.js"

/** Inside the checkout, whose packages serve the programs of the manual, as they do for the present one. */
const project = join(workDirectory, "last-release")
const released = join(project, "release")
const programs = join(project, "programs")
const namesFile = join(released, "names.txt")
const pageLists = "verify/harness/manual-pages.ts"
const compilerOptions = { strict: true, module: "nodenext", types: ["node"], skipLibCheck: true, noEmit: true }
const shownLinesMax = 80

async function unpack(): Promise<void> {
  const archive = join(project, "release.tar")
  const paths = ["README.md", "docs", "examples", "package.json", "src", pageLists, ":!src/*.test.ts"]
  const commit = await findCommit(repository, lastRelease)
  for (const folder of [released, programs]) mkdirSync(folder)
  await runOk("git", ["archive", "--output", archive, commit, "--", ...paths], { cwd: repository })
  await runOk("tar", ["xf", archive], { cwd: released })
}

/**
 * One installation serves all programs. Jest does not run here, and Prisma needs a generated client. The compiler is
 * the native one, which needs a fifth of the time.
 */
function install(): Promise<string> {
  const manifestOf = (...path: string[]) => JSON.parse(readFileSync(join(...path, "package.json"), "utf8"))
  const manifests = [manifestOf(released, "examples"), manifestOf(released, "examples/shop")]
  const wanted: Record<string, string> = Object.assign(
    Object.fromEntries(driverPackages.map((each) => each.split(/(?<=.)@/))),
    ...manifests.flatMap(({ dependencies, devDependencies }) => [dependencies, devDependencies]),
    { typescript: manifestOf(repository).devDependencies["typescript-native"] },
  )
  return installPackage(
    project,
    Object.fromEntries(Object.entries(wanted).filter(([name]) => !/jest|prisma/.test(name))),
  )
}

async function releasedManual(): Promise<Manual> {
  const { code } = transformSync(readFileSync(join(released, pageLists), "utf8"), { loader: "ts" })
  return { ...(await import(`data:text/javascript,${encodeURIComponent(code)}`)), root: released }
}

async function compareNames(): Promise<string> {
  const present = new Set(await namesOf(repository))
  const documented = readFileSync(namesFile, "utf8").match(/.+/g)!
  const gone = documented.filter((name) => !present.has(name))
  expect(gone.length === 0, `${gone.length} lines of names.txt are gone:\n${tail(gone.join("\n"), shownLinesMax)}`)
  return `${documented.length} documented names exist`
}

/** The lines for the drivers of PostgreSQL are only compiled, because they need a server. */
async function compileManual(manual: Manual): Promise<string> {
  const drivers = driverPrograms(page("reference/postgres", released)).filter(([name]) => name !== "Prisma")
  for (const [name, text] of drivers) writeFileSync(join(programs, `driver-${name.replace(/\W/g, "-")}.ts`), text)
  const count = writePrograms(manual, programs).length + drivers.length
  writeFileSync(join(programs, "package.json"), JSON.stringify({ type: "module", scripts: { build: "tsc" } }))
  writeFileSync(join(programs, "tsconfig.json"), JSON.stringify({ compilerOptions }))
  await runScript(programs, "build")
  return `${count} programs of the manual compile`
}

async function runManual(manual: Manual, packageRoot: string): Promise<string> {
  const broker = await BrokerProcess.start({ program: join(packageRoot, "dist/ottla.js") })
  try {
    const ports = [broker.port, broker.options.httpPort] as const
    for (const each of Object.values(manualRuns)) await each({ manual, folder: programs, packageRoot, ports })
    return "they and its commands print what it says"
  } finally {
    await broker.kill()
  }
}

/** The programs of the tutorial are the files of the shop. */
async function testShop(): Promise<string> {
  const shop = join(released, "examples/shop")
  await runScript(shop, "build")
  return `${await passedTests(shop, "vitest", "test")} tests of the shop pass`
}

/** Runs all parts also after a failure, so that one run shows each program that needs a step. */
async function checkLastRelease(): Promise<string> {
  clearProject(project)
  await unpack()
  writeFileSync(namesFile, `${(await documentedNamesOf(released)).join("\n")}\n`)
  applySteps(upgradeSteps, readFileSync(join(repository, "CHANGELOG.md"), "utf8"), released)
  const [packageRoot, manual] = [await install(), await releasedManual()]
  const parts = [
    compareNames,
    () => compileManual(manual),
    () => runManual(manual, packageRoot),
    async () => `${await passedTests(join(released, "examples"), "node:test")} tests of the examples pass`,
    testShop,
  ]
  const [results, failures]: [string[], string[]] = [[], []]
  for (const part of parts)
    await part().then(
      (result) => results.push(result),
      (error: Error) => failures.push(error.message),
    )
  const advice = "Repair the package. An intended break needs a step in compat/last-release/upgrade-steps.ts."
  expect(failures.length === 0, [advice, ...failures].join("\n"))
  return `after ${upgradeSteps.length} upgrade steps: ${results.join("; ")}`
}

export const lastReleasePrograms: Check = {
  name: "last-release",
  about: `the manual and the examples of ${shortName(lastRelease)}`,
  needsBroker: false,
  run: checkLastRelease,
}
