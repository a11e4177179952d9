/**
 * Opens the log directories of a node and finds the one with the metadata log.
 *
 * The metadata log is searched in all directories of the settings. If a node that is the only controller has partitions
 * but no metadata log, its start is refused, because it would start as if the cluster had no topics.
 */
import { resolve } from "node:path"
import type { ServerConfig } from "../../core/config/server-config.js"
import { DiskError, type Env } from "../../core/env/env.js"
import { configOverrides, type MetadataImage, resourceTypes } from "../../broker/metadata/image.js"
import type { CleanerSettings } from "../../broker/storage/compaction/log-cleaner.js"
import { readStoredMetadata } from "../../broker/raft/stored-metadata.js"
import { partitionMetadataFile } from "../../broker/storage/files/checkpoint-files.js"
import {
  clusterOfDirectories,
  copiedDirectory,
  DirectoryError,
  isFormatted,
  isSameDirectory,
  refuseBackup,
} from "../../broker/storage/directory/directory-identity.js"
import { parseFolderName } from "../../broker/storage/directory/folder-names.js"
import type { KnownTopic } from "../../broker/storage/recovery/log-loading.js"
import { LogManager, type LogManagerOptions } from "../../broker/storage/log-manager.js"
import type { ConfigView } from "../../broker/requests/config-view.js"
import { clusterMetadataTopic } from "../../broker/requests/internal-topics.js"

export function knownTopic(image: MetadataImage, name: string): KnownTopic | undefined {
  const topic = image.topics.get(name)
  const setting = configOverrides(image, resourceTypes.topic, name).get("remote.storage.enable")
  const isTiered = setting?.trim().toLowerCase() === "true"
  return topic && { topicId: topic.topicId, isTiered, partitions: topic.partitions }
}

/** Errors: as `LogManager.openDirectories`. New directories are logged. */
export async function openDirectories(
  env: Env,
  config: ServerConfig,
  options: Omit<LogManagerOptions, "directories" | "nodeId">,
): Promise<LogManager> {
  const made: string[] = []
  for (const path of config.logDirs) if (!(await isFormatted(env, path))) made.push(path)
  const logs = await LogManager.openDirectories(env, {
    directories: config.logDirs,
    nodeId: config.nodeId,
    foreignTopics: new Set([clusterMetadataTopic]),
    reserveBytes: config.long("ottla.log.dir.reserve.bytes"),
    retentionCheckIntervalMs: config.long("log.retention.check.interval.ms"),
    checkpointIntervalMs: Math.min(
      // One checkpoint writes both files. 0 disables an interval.
      config.int("log.flush.offset.checkpoint.interval.ms") || Infinity,
      config.int("log.flush.start.offset.checkpoint.interval.ms") || Infinity,
    ),
    highWatermarkCheckpointIntervalMs: config.long("replica.high.watermark.checkpoint.interval.ms"),
    producerIdExpirationCheckIntervalMs: config.int("producer.id.expiration.check.interval.ms"),
    ...options,
  })
  if (made.length > 0) logNewDirectories(env, config, made)
  return logs
}

/** `keyBytesMax` lowers only the default. */
export const cleanerSettingsOf = (configs: ConfigView, keyBytesMax: number): CleanerSettings => ({
  isEnabled: configs.brokerText("log.cleaner.enable")?.trim().toLowerCase() === "true",
  backoffMs: configs.brokerNumber("log.cleaner.backoff.ms"),
  keyBytesMax: configs.givenOrAtMost("log.cleaner.dedupe.buffer.size", keyBytesMax),
  keyLoadFactor: configs.brokerNumber("log.cleaner.io.buffer.load.factor"),
  chunkBytes: configs.brokerNumber("log.cleaner.io.buffer.size"),
  bytesPerSecond: configs.brokerNumber("log.cleaner.io.max.bytes.per.second"),
})

/**
 * A path in `log.dirs` may be misspelt. If other directories or nodes have the metadata, the controller reports the
 * missing directory. A single node with new directories cannot know. It logs a warning if it has a settings file.
 */
function logNewDirectories(env: Env, config: ServerConfig, made: readonly string[]): void {
  const isNewCluster = isOwnQuorum(config) && made.length === config.logDirs.length
  const path = made.join(" and ")
  if (isNewCluster && config.rolesAreInFile)
    env.log.log(
      "warn",
      `a new data directory was created at ${path}, and this node starts without topics. If it had data before, stop it, correct log.dirs and start it again`,
    )
  else env.log.log("info", `a new data directory was created at ${path}`)
}

/**
 * The directory with the metadata log. Without one: `metadata.log.dir`, which may be outside `log.dirs`, or the first
 * of `log.dirs`.
 *
 * Errors: DirectoryError if the disks contradict the settings. Apache Kafka does not search other directories, but
 *         refuses the same cases.
 */
export async function findMetadataDirectory(
  env: Env,
  config: ServerConfig,
  /** The metadata log will be restored, so partitions without it are accepted. */
  { isRestore = false }: { readonly isRestore?: boolean } = {},
): Promise<string> {
  const { logDirs } = config
  // Checked first, because the folder of a copied log directory, such as `logs-1`, looks like a partition.
  for (const path of logDirs) await refuseBackup(env, path)
  const wanted = configuredDirectory(config)
  const isApart = wanted !== undefined && !logDirs.includes(wanted)
  const holders: string[] = []
  for (const path of isApart ? [...logDirs, wanted] : logDirs) if (await hasMetadataLog(env, path)) holders.push(path)
  if (holders.length > 1) {
    const [first] = holders as [string]
    if (isApart && holders.length === 2 && (await isSameDirectory(env, first, wanted))) {
      env.log.log("warn", `metadata.log.dir=${wanted} is ${first} by another name, or a copy of it: ${first} is used`)
      return first
    }
    // Checked first: directories of two clusters are another mistake, and a copy has no data of its own.
    await clusterOfDirectories(env, holders)
    for (const [index, path] of holders.entries())
      for (const twin of holders.slice(0, index))
        if (await isSameDirectory(env, twin, path)) throw copiedDirectory(twin, path)
    const newest = await newestOf(env, holders)
    const others = holders.filter((path) => path !== newest).map((path) => `${path}/${metadataFolder}`)
    throw new DirectoryError(
      `${holders.join(" and ")} each have a metadata log (${metadataFolder}). This happens if one of them was missing in log.dirs for some time. The newest is in ${newest}: move ${others.join(" and ")} out of the log directories`,
    )
  }
  const [holder] = holders
  if (holder === undefined) {
    const chosen = wanted ?? logDirs[0]!
    if (!isRestore && isOwnQuorum(config)) await refuseOrphans(env, logDirs, chosen)
    return chosen
  }
  if (holder === wanted && isApart && (await hasPartitions(env, holder)))
    throw new DirectoryError(`${holder} has partitions, but is only listed in metadata.log.dir: add it to log.dirs`)
  if (wanted === undefined || holder === wanted) return holder
  const contradiction = `metadata.log.dir=${wanted} has no metadata log, but ${holder} has it`
  const remedy = `set metadata.log.dir=${holder}`
  if (!isApart) throw new DirectoryError(`${contradiction}: ${remedy}`)
  // Earlier versions ignored a directory outside log.dirs, and such a cluster must continue.
  env.log.log("warn", `${contradiction} and is used: ${remedy}`)
  return holder
}

const metadataFolder = `${clusterMetadataTopic}-0`

/** The directory whose metadata log has the latest change. */
async function newestOf(env: Env, holders: readonly string[]): Promise<string> {
  const ends = await Promise.all(
    holders.map(async (path) => {
      const { epoch = -1, endOffset = -1 } = (await readStoredMetadata(env.disk, `${path}/${metadataFolder}`)) ?? {}
      return { path, epoch, endOffset }
    }),
  )
  return ends.reduce((a, b) => ((b.epoch - a.epoch || b.endOffset - a.endOffset) > 0 ? b : a)).path
}

/** `metadata.log.dir`, written as in `log.dirs` if it is one of them. */
function configuredDirectory(config: ServerConfig): string | undefined {
  const path = config.string("metadata.log.dir")
  if (path === null || path === "") return undefined
  return config.logDirs.find((each) => resolve(each) === resolve(path)) ?? path
}

/** Whether this node is the only controller, so that no other node has the metadata. */
function isOwnQuorum({ isController, quorum }: ServerConfig): boolean {
  const { voters, bootstrapServers } = quorum
  return isController && (voters.length === 1 || (voters.length === 0 && bootstrapServers.length === 0))
}

/** Refuses partitions without any metadata, because their metadata is elsewhere. */
async function refuseOrphans(env: Env, logDirs: readonly string[], chosen: string): Promise<void> {
  for (const path of logDirs)
    if (await hasPartitions(env, path))
      throw new DirectoryError(
        `${path} has partitions, but neither log.dirs nor metadata.log.dir has the metadata log (${metadataFolder}) with their topics, so ${chosen} would start without topics: set metadata.log.dir to the directory that has it; if it is lost, restore it with \`ottla cluster restore\`; or, to start without the old data, use empty directories`,
      )
}

/** A stored vote counts too: without it the node could vote twice. */
const hasMetadataLog = async (env: Env, path: string): Promise<boolean> =>
  (await namesIn(env, `${path}/${metadataFolder}`)).some((name) => name !== partitionMetadataFile)

/** Whether the directory has logs other than the metadata log. */
export const hasPartitions = async (env: Env, path: string): Promise<boolean> =>
  (await namesIn(env, path)).some((name) => {
    const folder = parseFolderName(name)
    return (folder?.kind === "log" || folder?.kind === "future") && folder.topic !== clusterMetadataTopic
  })

async function namesIn(env: Env, path: string): Promise<string[]> {
  try {
    return await env.disk.list(path)
  } catch (error) {
    if (error instanceof DiskError && (error.code === "ENOENT" || error.code === "ENOTDIR")) return []
    throw error
  }
}
