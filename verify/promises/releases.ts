/** Lists the released commits, and builds them. */
import { join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { buildCommit, findCommit } from "./commits.js"

/** Oldest first. The hashes are complete, because git cannot fetch a short one. */
export const releases: readonly string[] = [
  "ebdbab772e0a225af68d44746cd0dbfa97229d9e",
  "67cfb061b0ba998e75bbf4636823b9636cf9d5a2",
  "59bd54ef720dab007a9cac4df322c382648710da",
  "2e13f115e1fa7e15c38ea099c2dada1a05d4b6ad",
  "b8909f4d4ab38ff19517602d3488543aefc6031c",
  "8227850d5fbb4ffef06b004c5b71a3476cb6924e",
  "00789152a7908dd2cdbc5976ab3efad1da283c96",
  "8bed9e626b96b470249ad87f8337d322cc01c30c",
]

/** Only this release keeps its programs, and runs beside the current version. Of the others, the data must open. */
export const lastRelease: string = releases.at(-1)!

export const checkout: string = fileURLToPath(new URL("../../..", import.meta.url))

export const shortName = (release: string): string => release.slice(0, 7)

/** Returns the root of the build of a release, or of any other commit. One that the clone lacks is fetched. */
export async function buildRelease(release: string): Promise<string> {
  return buildCommit(checkout, join(checkout, "compat/.work"), await findCommit(checkout, release))
}

export const importFrom = <Module>(root: string, path: string): Promise<Module> =>
  import(pathToFileURL(join(root, path)).href)
