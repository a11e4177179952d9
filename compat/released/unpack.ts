/** Takes the tests of a release out of git, and builds them into a folder in which they import the current code. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { build } from "esbuild"
import { findCommit } from "../../bench/regression/release.js"
import { checkout } from "../../verify/promises/releases.js"
import { runOk, temporaryDirectory } from "../work.js"
import type { FormerNames } from "./differences.js"
import { Forwarding } from "./forwarding.js"
import { importsOf, type Modules } from "./modules.js"
import type { TestFile } from "./run-files.js"
import { isPublicPath, needsOwnProcess, publicTests, unchangedIn, withFixtures } from "./selection.js"

export const buildFolder: string = join(checkout, "build")

const pathsIn = (root: string, folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((path) => `${folder}/${path}`)

function currentModules(): Modules {
  const paths = ["src", "verify"].flatMap((folder) => pathsIn(buildFolder, folder))
  const modules = paths.filter((path) => path.endsWith(".js"))
  return new Map(modules.map((path) => [path, readFileSync(join(buildFolder, path), "utf8")]))
}

async function releasedModules(release: string): Promise<Modules> {
  const folder = temporaryDirectory("released")
  const archive = join(folder, "sources.tar")
  const commit = await findCommit(
    { run: (program, args) => runOk(program, args, { cwd: checkout }) },
    checkout,
    release,
  )
  await runOk("git", ["archive", "--output", archive, commit, "src", "tsconfig.json"], { cwd: checkout })
  await runOk("tar", ["xf", archive], { cwd: folder })
  const { outputFiles } = await build({
    entryPoints: pathsIn(folder, "src").filter((path) => isPublicPath(path) && path.endsWith(".ts")),
    absWorkingDir: folder,
    outdir: folder,
    outbase: folder,
    format: "esm",
    platform: "node",
    target: "node20.19",
    sourcemap: "inline",
    sourcesContent: false,
    write: false,
  })
  return new Map(outputFiles.map(({ path, text }) => [relative(folder, path), text]))
}

export interface ReleasedFile extends TestFile {
  /** The current tests have the same file, with the same fixtures. */
  readonly isUnchanged: boolean
}

/** Returns the test files. Each is built at its path in `folder`. */
export async function unpackTests(release: string, folder: string, formerNames: FormerNames): Promise<ReleasedFile[]> {
  const write = (path: string, code: string): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), code)
  }
  const modules = await releasedModules(release)
  const tests = publicTests(modules)
  const kept = new Set(tests.flatMap((file) => withFixtures(file, modules)))
  for (const path of kept) write(path, modules.get(path)!)
  const imports = [...kept].flatMap((path) => [...importsOf(path, modules.get(path)!)])
  const current = currentModules()
  const forwarding = new Forwarding(buildFolder, current, formerNames)
  for (const path of new Set(imports.map(([module]) => module).filter((module) => !kept.has(module)))) {
    const names = imports.flatMap(([module, names]) => (module === path ? names : []))
    write(path, forwarding.codeOf(path, [...new Set(names)]))
  }
  const isUnchanged = unchangedIn(current)
  return tests.sort().map((path) => ({
    path: path.replace(/\.js$/, ".ts"),
    needsOwnProcess: needsOwnProcess(path, current),
    isUnchanged: isUnchanged(path, modules),
  }))
}
