/**
 * Runs the tests of each release, and small programs of a release, against the current code.
 *
 * A tier also runs the current tests, so there the files that have not changed are left out.
 * `OTTLA_RELEASED_FILES` is a regular expression that selects test files by their paths.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import type { Failures } from "../../verify/harness/failures.js"
import { checkout, releases, shortName } from "../../verify/promises/releases.js"
import { unlistedSkip } from "../../verify/skips.js"
import type { Check, CheckContext } from "../check.js"
import { atEnd, expect } from "../work.js"
import { type Difference, type Differences, judge, parseDifferences, type TestResult, testId } from "./differences.js"
import { type FileResult, runFiles, type TestFile } from "./run-files.js"
import { buildFolder, unpackTests } from "./unpack.js"

/** The programs were written for 0.3. */
const releaseOfPrograms = "2e13f11"
const programsFile = "compat/released/programs.ts"
/** So many files do not fail because the machine is busy. */
const repeatedFilesMax = 10

function readDifferences(): Differences {
  const differences = parseDifferences(readFileSync(join(checkout, "compat/released/differences.txt"), "utf8"))
  for (const { id } of differences.tests)
    expect(
      releases.some((release) => id.startsWith(shortName(release))),
      `differences.txt names a release whose tests do not run: ${id}`,
    )
  return differences
}

function resultsOf(release: string, { file, tests, output }: FileResult): TestResult[] {
  if (tests.length === 0) return [{ id: testId(release, file, "the file"), failure: "it has no test" }]
  return tests.map(({ name, skip, failure }) => ({
    id: testId(release, file, name),
    failure:
      skip === undefined ? failure && `${failure}\n${output}`.trim() : unlistedSkip(`${file}: ${name}`, `${skip}`),
  }))
}

/** A file with an unexpected result runs once more, alone, and that run counts. */
async function judgeFiles(
  release: string,
  folder: string,
  files: readonly TestFile[],
  listed: readonly Difference[],
  failures: Failures,
): Promise<string> {
  const isUnexpected = (result: FileResult): boolean => {
    const own = listed.filter(({ id }) => id.startsWith(testId(release, result.file, "")))
    return judge(resultsOf(release, result), own).problems.length > 0
  }
  const first = await runFiles(folder, files)
  const unexpected = first.filter(isUnexpected).map(({ file }) => file)
  const repeated = unexpected.length > repeatedFilesMax ? [] : unexpected
  const second = await runFiles(
    folder,
    repeated.map((path) => ({ path, needsOwnProcess: true })),
    1,
  )
  const counted = [...first.filter(({ file }) => !repeated.includes(file)), ...second]
  for (const file of repeated) failures.add("repeated", `${release} ${file}`)
  for (const { file } of counted.filter(isUnexpected)) failures.add("failed", `${release} ${file}`)
  const results = counted.flatMap((result) => resultsOf(release, result))
  const { summary, problems } = judge(results, listed)
  const report = [summary, ...repeated.map((file) => `it ran twice: ${file}`), ...problems].join("\n")
  expect(problems.length === 0, report)
  return report
}

async function testRelease(release: string, { isInTier, failures }: CheckContext): Promise<string> {
  const { tests, ...formerNames } = readDifferences()
  const name = shortName(release)
  const selection = new RegExp(process.env.OTTLA_RELEASED_FILES ?? "")
  // Beside the current build, the tests find the same packages and files.
  const folder = mkdtempSync(`${buildFolder}-released-`)
  const remove = atEnd(() => rmSync(folder, { recursive: true, force: true }))
  const all = await unpackTests(release, folder, formerNames)
  const selected = all.filter(({ path }) => selection.test(path))
  expect(selected.length > 0, `no test file of ${name} matches ${selection}`)
  const files = selected.filter(({ isUnchanged }) => !(isInTier && isUnchanged))
  const listed = tests.filter(({ id }) => {
    const [, ofRelease, file] = /^(\S+) (\S+):/.exec(id)!
    return ofRelease === name && file !== programsFile && selection.test(file!)
  })
  const scope = `${files.length} of ${all.length} files${isInTier ? ", which differ from the current tests" : ""}`
  return `${scope}: ${await judgeFiles(name, folder, files, listed, failures).finally(remove)}`
}

function testPrograms({ failures }: CheckContext): Promise<string> {
  const listed = readDifferences().tests.filter(({ id }) => id.startsWith(testId(releaseOfPrograms, programsFile, "")))
  return judgeFiles(releaseOfPrograms, buildFolder, [{ path: programsFile, needsOwnProcess: true }], listed, failures)
}

export const releasedTestChecks: readonly Check[] = [
  ...releases.map((release) => ({
    name: `released-tests-${shortName(release)}`,
    about: "the tests of a release, with the current code",
    needsBroker: false,
    run: (context: CheckContext) => testRelease(release, context),
  })),
  { name: "released-tests-programs", about: "programs of 0.3", needsBroker: false, run: testPrograms },
]
