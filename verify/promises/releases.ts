/** Lists the released commits, builds them, and finds their stored names. */
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import type { Processes } from "../../bench/processes.js"
import { buildCommit, findCommit } from "../../bench/regression/release.js"
import { Names } from "./names.js"

/** Oldest first. The hashes are complete, because git cannot fetch a short one. */
export const releases: readonly string[] = [
  "ebdbab772e0a225af68d44746cd0dbfa97229d9e",
  "67cfb061b0ba998e75bbf4636823b9636cf9d5a2",
  "59bd54ef720dab007a9cac4df322c382648710da",
  "2e13f115e1fa7e15c38ea099c2dada1a05d4b6ad",
  "b8909f4d4ab38ff19517602d3488543aefc6031c",
  "8227850d5fbb4ffef06b004c5b71a3476cb6924e",
]

export const checkout: string = fileURLToPath(new URL("../../..", import.meta.url))

export const shortName = (release: string): string => release.slice(0, 7)

export const namesFile = (name: string): string => join(checkout, "verify/promises", `${name}.txt`)

export const storedNames = (name: string): Names => Names.parse(readFileSync(namesFile(name), "utf8"))

/** Returns the root of the build. A commit that the clone lacks is fetched from origin. Errors: ProcessError. */
export async function buildRelease(runner: Pick<Processes, "run">, release: string): Promise<string> {
  const hash = await findCommit(runner, checkout, release)
  return buildCommit(runner, checkout, join(checkout, "bench/.work"), hash)
}

export const importFrom = <Module>(root: string, path: string): Promise<Module> =>
  import(pathToFileURL(join(root, path)).href)

/**
 * Returns the path of a built module, such as `core/observe/metrics`, in a build. The releases up to 0.2.0 have no
 * folders for areas.
 */
export function modulePath(root: string, module: string): string {
  const hasAreas = existsSync(join(root, "src/core"))
  return `build/src/${hasAreas ? module : module.replace(/^(core|services|programs)\//, "")}.js`
}
