/** Runs built test files with the runner of `npm test`, and returns the result of each test. */
import { availableParallelism } from "node:os"
import { join, relative } from "node:path"
import { checkout, importFrom } from "../../verify/promises/releases.js"
import { buildFolder } from "./unpack.js"

const processesMax = 8
const outputCharactersMax = 2_000

export interface TestFile {
  /** The path of its source. */
  readonly path: string
  readonly needsOwnProcess: boolean
}

export interface FileResult {
  readonly file: string
  readonly tests: readonly { readonly name: string; readonly skip?: unknown; readonly failure?: string | undefined }[]
  readonly output: string
}

interface Runner {
  runGroup(files: readonly string[], ended: (result: FileResult) => void): Promise<void>
}

/** The files are built below `folder`. `processes` of them run at a time. */
export async function runFiles(
  folder: string,
  files: readonly TestFile[],
  processes: number = Math.min(processesMax, availableParallelism() + 1),
): Promise<FileResult[]> {
  const { runGroup } = await importFrom<Runner>(checkout, "scripts/testing/run.mjs")
  const forRunner = ({ path }: TestFile): string => join(relative(buildFolder, folder), path)
  const sharing = files.filter(({ needsOwnProcess }) => !needsOwnProcess)
  const groups = [
    ...Array.from({ length: processes }, (_, lane) => sharing.filter((_, index) => index % processes === lane)),
    ...files.filter(({ needsOwnProcess }) => needsOwnProcess).map((file) => [file]),
  ].filter((group) => group.length > 0)
  const results: FileResult[] = []
  const ended = ({ file, tests, output }: FileResult): void => {
    const { path } = files.find((each) => forRunner(each) === file)!
    results.push({ file: path, tests, output: output.slice(-outputCharactersMax) })
  }
  await Promise.all(
    Array.from({ length: processes }, async () => {
      while (groups.length > 0) await runGroup(groups.shift()!.map(forRunner), ended)
    }),
  )
  return results
}
