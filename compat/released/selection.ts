/**
 * Decides which test files of a release are about public behaviour.
 *
 * Such a file is in a folder of a public entry, of the HTTP API or of the commands. It starts a broker or a command, or
 * it imports from these folders only names that an entry exports. Its fixtures count as a part of it. All other files
 * are unit tests of internal modules.
 */
import { exportsOf, importsOf, type Modules, nearest, wholeModule } from "./modules.js"

/** The releases up to 0.2 have no folders for areas. In the first one, folders of fixtures have the name testing. */
const publicPath =
  /^src\/(programs\/|services\/|core\/)?(client|kafkajs|streams|testing|gateway|registry|cli|command|server|env\/node\/close-on-signal)[/.]/
const entry = /^src\/(programs\/|client\/)?(client|kafkajs|postgres|streams|testing)\/index\.js$/
/** The helpers that start a simulated broker or a process, and the module that runs a command line. */
const starter =
  /\/((node\/fixtures|broker\/testing)\/[\w-]+|harness\/(broker-process|processes)|testing\/index|cli\/run)\.js$/

export const isPublicPath = (path: string): boolean => publicPath.test(path)

const isTestFile = (path: string): boolean => isPublicPath(path) && path.endsWith(".test.js")

/** These files come from the release. The simulator and the harness are the current ones, as is the product. */
const isOfTests = (path: string): boolean =>
  isPublicPath(path) && /\.test\.js$|\/fixtures\/|^src\/(client|gateway|cli)\/(.+\/)?testing\//.test(path)

/** Returns a test file and the fixtures that it uses. */
export function withFixtures(file: string, modules: Modules): string[] {
  const files = new Set([file])
  for (const path of files)
    for (const module of importsOf(path, modules.get(path)!).keys())
      if (isOfTests(module) && modules.has(module)) files.add(module)
  return [...files]
}

export function publicTests(modules: Modules): string[] {
  const publicNames = new Set([...modules].flatMap(([path, code]) => (entry.test(path) ? exportsOf(code) : [])))
  const isPublic = (file: string): boolean => {
    const imports = withFixtures(file, modules).flatMap((path) => [...importsOf(path, modules.get(path)!)])
    if (imports.some(([module]) => starter.test(module))) return true
    const tested = imports.filter(([module]) => isPublicPath(module) && !isOfTests(module))
    return (
      tested.length > 0 &&
      tested.every(([, names]) => names.every((name) => name === wholeModule || publicNames.has(name)))
    )
  }
  return [...modules.keys()].filter((path) => isTestFile(path) && isPublic(path))
}

const importsAndPaths = /^import [^;]*;\n|"\.\.?\/[^"]+\.js"|^\/\/# sourceMappingURL=.*/gm
/** The forms of `verify/harness/series.ts`, without the arguments that the long series has. */
const seriesForms = /if \((isLong|isSampled\(\))\)|const isSampled = sampler\(\d+\);|\b(byTier|everyNth)\(\s*\d+,/g

/** Returns the code as the long series runs it. The forms add parentheses and spaces, so only strings keep theirs. */
const asLongSeries = (code: string): string =>
  code.replace(seriesForms, "").replace(/("(?:\\.|[^"\\\n])*")|[\s()]/g, "$1")

/**
 * The result tells whether `current` has the same test file and fixtures, apart from imports, paths, and the choice of
 * what runs only in the long series.
 */
export function unchangedIn(current: Modules): (file: string, modules: Modules) => boolean {
  const textOf = (file: string, modules: Modules): string =>
    withFixtures(file, modules)
      .map((path) => asLongSeries(modules.get(path)!.replace(importsAndPaths, "")))
      .sort()
      .join("")
  const texts = new Set([...current.keys()].filter(isTestFile).map((file) => textOf(file, current)))
  return (file, modules) => texts.has(textOf(file, modules))
}

/** In release 0.2 the names of test files have no kinds. So such a file has the kind of its current successor. */
export function needsOwnProcess(file: string, current: Modules): boolean {
  const stemOf = (path: string): string => path.slice(path.lastIndexOf("/"), path.indexOf("."))
  const successors = [...current.keys()].filter((path) => isTestFile(path) && stemOf(path) === stemOf(file))
  return [file, nearest(file.replace(/[^/]+$/, ""), successors)].some(
    (path) => path === undefined || path.includes(".process."),
  )
}
