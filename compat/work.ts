/**
 * Functions that the compatibility tests share: compare values, find programs, and install npm packages.
 *
 * Files are stored in `compat/.work/`, which git ignores. All of them can be deleted and are created again when needed.
 * A test throws `Skip` if this machine lacks a program.
 */
import { spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { repository, run, runOk, tail, temporaryDirectory } from "../verify/harness/processes.js"

export { freePort } from "../verify/harness/free-port.js"
export * from "../verify/harness/processes.js"

export const workDirectory = join(repository, "compat/.work")

/** Thrown by a check that cannot run on this machine. The message names what is missing. */
export class Skip extends Error {
  override name = "Skip"
}

export function expect(condition: unknown, message: string): asserts condition {
  if (!condition) throw new Error(message)
}

export function expectEqual(actual: unknown, expected: unknown, what: string): void {
  const [a, b] = [JSON.stringify(actual), JSON.stringify(expected)]
  if (a !== b) throw new Error(`${what}: expected ${shorten(b)}, got ${shorten(a)}`)
}

const shorten = (text: string | undefined): string =>
  text === undefined ? "undefined" : text.length > 300 ? `${text.slice(0, 300)}...` : text

export const onPath = (program: string): boolean =>
  spawnSync("sh", ["-c", `command -v ${program}`], { stdio: "ignore" }).status === 0

/** Checks run at the same time. So an installer runs one call at a time, and once for the same arguments. */
export function installer<Args extends unknown[], Result>(
  install: (...args: Args) => Promise<Result>,
): (...args: Args) => Promise<Result> {
  const results = new Map<string, Promise<Result>>()
  return (...args) => {
    const key = JSON.stringify(args)
    const result = results.get(key) ?? Promise.allSettled(results.values()).then(() => install(...args))
    results.set(key, result)
    return result
  }
}

/**
 * Installs npm packages into a folder of the work directory, unless they are already there. Does not run their install
 * scripts.
 * Errors: `Skip` if the registry does not provide them.
 */
export const npmPackages = installer(async (folder: string, packages: readonly string[]): Promise<string> => {
  const directory = join(workDirectory, folder)
  if (packages.every((one) => isInstalled(directory, ...(one.split(/(?<=.)@/) as [string, string])))) return directory
  if (!onPath("npm")) throw new Skip("npm is missing")
  mkdirSync(directory, { recursive: true })
  if (!existsSync(join(directory, "package.json"))) writeFileSync(join(directory, "package.json"), '{"private":true}\n')
  // Without --force, npm refuses a new major version while the folder has a peer of the old one.
  const args = ["install", "--force", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error", ...packages]
  const result = await run("npm", args, { cwd: directory, timeoutMs: 300_000 })
  if (result.code !== 0) throw new Skip(`npm could not install ${packages.join(" ")}: ${tail(result.stderr, 2)}`)
  return directory
})

/** `version` is a whole version, or its first numbers. */
export function isInstalled(directory: string, name: string, version: string): boolean {
  const manifest = join(directory, "node_modules", name, "package.json")
  return existsSync(manifest) && `${JSON.parse(readFileSync(manifest, "utf8")).version}.`.startsWith(`${version}.`)
}

/** The path of the first of these programs that exists. Errors: Skip. */
export async function pathOf(...names: string[]): Promise<string> {
  for (const name of names) {
    const { code, stdout } = await run("sh", ["-c", `command -v ${name}`])
    if (code === 0) return stdout.trim()
  }
  throw new Skip(`${names[0]} is missing`)
}

/** Compiles a C file of `compat/`, and returns the path of the result. Errors: Skip. */
export async function compiled(source: string, ...flags: string[]): Promise<string> {
  const result = join(temporaryDirectory("compiled"), basename(source, ".c"))
  await runOk(await pathOf("gcc"), ["-O2", "-Wall", ...flags, "-o", result, join(repository, "compat", source)])
  return result
}

/** Runs the installer unless the program exists, and returns its path. Errors: Skip. */
export async function installed(program: string, installer: string, args: string[], env = {}): Promise<string> {
  if (existsSync(program)) return program
  if (!onPath(installer)) throw new Skip(`${installer} is missing`)
  const result = await run(installer, args, { env, timeoutMs: 900_000 })
  if (result.code !== 0) throw new Skip(`${installer} ${args.join(" ")}: ${tail(result.stderr, 2)}`)
  return program
}
