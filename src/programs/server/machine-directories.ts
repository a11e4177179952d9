/**
 * Finds the log directories of the further brokers of a machine. Each has a folder in every directory of `log.dirs`.
 *
 * Apache Kafka does not start if a log directory has a folder that is not named like a partition, and opens all others
 * as logs, except those of its metadata topic. So the folder is named like a partition of that topic, which has only
 * partition 0. Earlier versions of Ottla put it beside the directory, and such a folder stays in use.
 */
import { clusterMetadataTopic } from "../../broker/requests/internal-topics.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { Env } from "../../core/env/env.js"
import { DirectoryError, isFormatted, nodeIdOf } from "../../broker/storage/directory/directory-identity.js"

const withoutSlash = (directory: string): string => directory.replace(/\/+$/, "")
const inside = (directory: string, id: number): string => `${withoutSlash(directory)}/${clusterMetadataTopic}-${id}`

export const belongsTo = async (env: Env, path: string, id: number): Promise<boolean> =>
  (await isFormatted(env, path)) && (await nodeIdOf(env, path)) === id

/** In the order of `log.dirs`. Errors: DirectoryError, DiskError. */
export const directoriesOf = (env: Env, config: ServerConfig, id: number): Promise<string[]> =>
  Promise.all(config.logDirs.map((directory) => folderFor(env, directory, id)))

async function folderFor(env: Env, directory: string, id: number): Promise<string> {
  const path = inside(directory, id)
  const beside = `${withoutSlash(directory)}-${id}`
  if (!(await belongsTo(env, beside, id))) return path
  if (!(await isFormatted(env, path))) return beside
  throw new DirectoryError(
    `${path} and ${beside} both belong to broker ${id}: keep the one with its records, and move the other away`,
  )
}

/** `paths`: the result of `directoriesOf`. */
export function warnOfOutside(env: Env, config: ServerConfig, id: number, paths: readonly string[]): void {
  for (const [index, path] of paths.entries()) {
    const wanted = inside(config.logDirs[index]!, id)
    if (path !== wanted)
      env.log.log(
        "warn",
        `broker ${id} has its records outside log.dirs, so a volume or disk at log.dirs does not keep them: stop the server, and move ${path} to ${wanted}`,
      )
  }
}
