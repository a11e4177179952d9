/**
 * `kafka-storage.sh`: generates cluster ids, and shows and formats log directories.
 *
 * Ottla needs no format step, because a server formats its directories at its first start. `format` writes the same
 * files. It is for users who want to choose the cluster id, the first voters or the first users.
 */
import { findMetadataDirectory } from "../../node/log-directories.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { Env } from "../../../core/env/env.js"
import { createNodeEnv } from "../../../core/env/node/index.js"
import { writeFirstVoters } from "../../../broker/raft/first-voters.js"
import {
  decodeMetaProperties,
  encodeMetaProperties,
  metaPropertiesFile,
  readDurableFile,
  replaceFile,
} from "../../../broker/storage/files/checkpoint-files.js"
import {
  clusterOfDirectories,
  DirectoryError,
  isFormatted,
  lockDirectory,
  promisedDirectoryId,
} from "../../../broker/storage/directory/directory-identity.js"
import { CommandError, exitCodes, UsageError, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { firstUsersOf, writeFirstUsers } from "./first-users.js"
import { type Options, readOptions, required } from "./options.js"
import { ownRelease, levelsOf, mappingLines } from "./release-versions.js"
import { logOptions } from "../../command/session.js"
import { print } from "./tool.js"
import { readServerConfig } from "../../server/server-settings.js"

const spec = {
  config: "value",
  "cluster-id": "value",
  "ignore-formatted": "flag",
  standalone: "flag",
  "initial-controllers": "value",
  "no-initial-controllers": "flag",
  "release-version": "value",
  feature: "values",
  "add-scram": "values",
} as const
const short = {
  c: "config",
  t: "cluster-id",
  g: "ignore-formatted",
  s: "standalone",
  I: "initial-controllers",
  N: "no-initial-controllers",
  r: "release-version",
  f: "feature",
  S: "add-scram",
}

const quorumOptions = ["standalone", "initial-controllers", "no-initial-controllers"]

const staticVotersWarning =
  "Warning: format a controller only for a new cluster. If you replace its disk later, start it without formatting: a formatted disk votes although it has no metadata, so committed changes can be lost."

const uuid = /^[A-Za-z0-9_-]{22}$/

export async function storage([action = "", ...args]: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, action.startsWith("-") ? [action, ...args] : args, short)
  const env = createNodeEnv(logOptions(io))
  if (action === "info") return info(io, env, readConfig(io, options))
  if (action === "random-uuid") print(io, env.random.uuid())
  else if (action === "format") await format(io, env, readConfig(io, options), options)
  else if (action === "version-mapping")
    for (const line of mappingLines(options.value("release-version") ?? ownRelease)) print(io, line)
  else throw new OptionError("usage: kafka-storage {info,format,version-mapping,random-uuid} ...")
  return exitCodes.ok
}

function readConfig(io: Io, options: Options): ServerConfig {
  try {
    return readServerConfig(io, { config: required(options, "config") })
  } catch (error) {
    throw error instanceof UsageError ? new CommandError(error.message) : error
  }
}

/** Returns all directories of the node. `home` is the one that has the metadata log, or will have it. */
async function directoriesOf(env: Env, config: ServerConfig): Promise<{ home: string; paths: readonly string[] }> {
  const home = await findMetadataDirectory(env, config)
  return { home, paths: config.logDirs.includes(home) ? config.logDirs : [...config.logDirs, home] }
}

/** Converts a DirectoryError to a CommandError, so that the tool prints its message. */
async function usable<T>(read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    throw error instanceof DirectoryError ? new CommandError(error.message) : error
  }
}

async function info(io: Io, env: Env, config: ServerConfig): Promise<number> {
  const problems: string[] = []
  const found: string[] = []
  let metadata: string | undefined
  const paths = await usable(() => directoriesOf(env, config)).then(
    (found) => found.paths,
    (error: Error) => {
      problems.push(error.message)
      return config.logDirs
    },
  )
  for (const path of paths) {
    if ((await env.disk.stat(path)) === undefined) {
      problems.push(`${path} does not exist`)
      continue
    }
    found.push(path)
    const bytes = await readDurableFile(env.disk, path, metaPropertiesFile)
    const properties = bytes === undefined ? undefined : decodeMetaProperties(bytes)
    if (properties === undefined) problems.push(`${path} is not formatted.`)
    else
      metadata ??= `{cluster.id=${properties.clusterId}, directory.id=${properties.directoryId}, node.id=${properties.nodeId}, version=1}`
  }
  const indented = (lines: readonly string[]) => lines.map((line) => `  ${line}`).join("\n")
  if (found.length > 0) print(io, `Found log director${found.length === 1 ? "y" : "ies"}:\n${indented(found)}\n`)
  if (metadata !== undefined) print(io, `Found metadata: ${metadata}\n`)
  if (problems.length === 0) return exitCodes.ok
  print(io, `Found problem${problems.length === 1 ? "" : "s"}:\n${indented(problems)}\n`)
  return exitCodes.failed
}

async function format(io: Io, env: Env, config: ServerConfig, options: Options): Promise<void> {
  const clusterId = options.value("cluster-id")
  if (clusterId === undefined || !uuid.test(clusterId))
    throw new OptionError(
      "argument --cluster-id/-t is required: 22 letters, as kafka-storage.sh random-uuid prints them",
    )
  checkFeatures(options)
  const users = firstUsersOf(env, options)
  const { home, paths } = await usable(() => directoriesOf(env, config))
  const known = await usable(() => clusterOfDirectories(env, paths))
  const isNew = await Promise.all(paths.map(async (path) => !(await isFormatted(env, path))))
  const fresh = paths.filter((_, index) => isNew[index])
  const old = paths.find((_, index) => !isNew[index])
  if (old !== undefined && !options.has("ignore-formatted"))
    throw new CommandError(
      `Log directory ${old} is already formatted. Use --ignore-formatted to ignore this directory and format the others.`,
    )
  if (known !== undefined && known !== clusterId)
    throw new CommandError(`Invalid cluster.id: ${old} belongs to cluster ${known}. Use --cluster-id ${known}`)
  const initial = initialControllers(options.value("initial-controllers"))
  checkQuorum(config, options, initial)
  if (fresh.length === 0) return print(io, "All of the log directories are already formatted.")
  const isStaticVoter =
    config.isController && config.quorum.voters.length > 1 && !quorumOptions.some((name) => options.has(name))
  if (isStaticVoter && fresh.includes(home)) io.stderr.write(`${staticVotersWarning}\n`)
  for (const path of fresh) {
    const isHome = path === home
    const lock = await lockDirectory(env, path)
    try {
      const own = isHome ? initial.find(({ id }) => id === config.nodeId) : undefined
      const directoryId = own?.directoryId ?? (await promisedDirectoryId(env, path))
      const voters = options.has("standalone") ? standalone(config, directoryId) : initial
      // The order is that of a first start: first the voters, then the file that assigns the directory to a cluster.
      if (isHome && voters.length > 0) await writeFirstVoters(env, path, voters)
      // The voters of the settings count only on a disk with this file (raft/own-voters.ts).
      if (isHome && (users.length > 0 || isStaticVoter)) await writeFirstUsers(env, path, users)
      const properties = { clusterId, nodeId: config.nodeId, directoryId }
      await replaceFile(env.disk, path, metaPropertiesFile, encodeMetaProperties(properties))
      print(io, `Formatting ${isHome ? "metadata" : "data"} directory ${path}.`)
    } finally {
      await lock.release()
    }
  }
}

/** A new cluster always starts with the same feature levels. Errors: OptionError for other levels. */
function checkFeatures(options: Options): void {
  const own = new Map(levelsOf(ownRelease).map(({ name, level }) => [name, level]))
  const release = options.value("release-version")
  const wanted = [
    ...(release === undefined ? [] : levelsOf(release)),
    ...options.values("feature").map((text) => {
      const [, name, level] = /^(.+)=(\d+)$/.exec(text) ?? []
      if (name === undefined) throw new OptionError(`Can't parse feature=level string ${text}`)
      return { name, level: Number(level) }
    }),
  ]
  // Any kraft.version is accepted, because its level follows from the way in which the voters are specified.
  const other = wanted.find(({ name, level }) => name !== "kraft.version" && own.get(name) !== level)
  if (other === undefined) return
  const level = own.get(other.name)
  const remedy =
    level !== undefined && other.level < level
      ? `to change it, start the cluster and run kafka-features.sh downgrade --feature ${other.name}=${other.level}`
      : `omit the option, and the cluster gets the levels of ${ownRelease}`
  throw new OptionError(`${other.name}=${other.level}: a new cluster has ${level ?? "no such feature"}; ${remedy}`)
}

type FirstVoter = Parameters<typeof writeFirstVoters>[2][number]

/** Parses `1@host:9093:<directory id>`, several separated by commas. Errors: OptionError. */
export function initialControllers(text: string | undefined, name = "CONTROLLER"): FirstVoter[] {
  if (text === undefined) return []
  const voters = text.split(",").map((part) => {
    const match = /^(\d{1,9})@(?:\[([^\]]+)\]|([^:]+)):(\d{1,5}):([A-Za-z0-9_-]{22})$/.exec(part.trim())
    if (match === null)
      throw new OptionError(
        `--initial-controllers ${part}: write it as id@host:port:directory-id, and separate several with commas`,
      )
    const [, id, bracketed, host, port, directoryId] = match
    return {
      id: Number(id),
      directoryId: directoryId!,
      endpoints: [{ name, host: bracketed ?? host!, port: Number(port) }],
    }
  })
  const repeated = voters.find(({ id }, index) => voters.findIndex((other) => other.id === id) < index)
  if (repeated !== undefined) throw new OptionError(`--initial-controllers names node ${repeated.id} twice`)
  return voters
}

/** Returns this node as the only voter. Other voters may join later. */
function standalone(config: ServerConfig, directoryId: string): FirstVoter[] {
  const name = config.listeners.controllerListenerNames[0] ?? "CONTROLLER"
  const server = config.quorum.bootstrapServers[0]
  // Without bootstrap servers, the node forms a quorum of its own anyway.
  return server === undefined ? [] : [{ id: config.nodeId, directoryId, endpoints: [{ name, ...server }] }]
}

/** Errors: OptionError if the formatted node would not know the voters. */
function checkQuorum(config: ServerConfig, options: Options, initial: readonly FirstVoter[]): void {
  if (!config.isController) return
  const { voters, bootstrapServers } = config.quorum
  const ways = quorumOptions.filter((way) => options.has(way))
  if (ways.length > 1) throw new OptionError(`use only one of ${ways.map((way) => `--${way}`).join(", ")}`)
  if (initial.length > 0 && !initial.some(({ id }) => id === config.nodeId))
    throw new OptionError(`--initial-controllers does not contain node ${config.nodeId}, which is a controller`)
  if (voters.length <= 1 && bootstrapServers.length > 0 && ways.length === 0)
    throw new OptionError(
      "Because controller.quorum.voters is not set on this controller, you must specify one of the following: --standalone, --initial-controllers, or --no-initial-controllers; or start the nodes without formatting them, and they form the cluster",
    )
}
