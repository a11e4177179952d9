/**
 * The identity of a log directory: its cluster, its node, and an id of its own.
 *
 * Reads and writes `meta.properties`, and locks the folder. A node may send the directory's id to other nodes before it
 * belongs to a cluster, so the id is stored first and used later. A folder belongs to one node for ever.
 */
import type { Uuid } from "../../../core/base/ids.js"
import { DiskError, type Env } from "../../../core/env/env.js"
import {
  decodeMetaProperties,
  encodeMetaProperties,
  lockFile,
  type MetaProperties,
  metaPropertiesFile,
  readDurableFile,
  recoveryPointFile,
  replaceFile,
  reserveFile,
} from "../files/checkpoint-files.js"
import { isJournalFile } from "../journal/format.js"

/** The directory cannot be used. The message tells what to do. */
export class DirectoryError extends Error {
  override name = "DirectoryError"
}

export type DirectoryLock = Awaited<ReturnType<Env["disk"]["lock"]>>

/** File that `ottla cluster backup` writes into its folder. */
export const backupFile = "backup.json"

/**
 * Locks the folder for this process, and creates it if it is missing.
 *
 * Errors: DirectoryError (it is a backup), DiskError (EWOULDBLOCK: another process has the lock).
 */
export async function lockDirectory(env: Env, path: string): Promise<DirectoryLock> {
  await refuseBackup(env, path)
  await makeDurableDirectory(env, path)
  return env.disk.lock(`${path}/${lockFile}`)
}

/** Errors: DirectoryError. */
export async function refuseBackup(env: Env, path: string): Promise<void> {
  if ((await env.disk.stat(`${path}/${backupFile}`)) !== undefined)
    throw new DirectoryError(
      `${path} is a backup, not a log directory: set log.dirs to the node's own directory, and run \`ottla cluster restore --from ${path}\` (with --logs if it is a backup of logs)`,
    )
}

/** Whether the folder belongs to a cluster. */
export const isFormatted = async (env: Env, path: string): Promise<boolean> =>
  (await env.disk.stat(`${path}/${metaPropertiesFile}`)) !== undefined

const promiseFile = "directory-id.promised"
const uuidText = /^[A-Za-z0-9_-]{22}$/

/**
 * The id that this folder will have when it belongs to a cluster. It may be sent to other nodes, because it is on the
 * disk when this resolves. The caller has locked the folder.
 */
export async function promisedDirectoryId(env: Env, path: string): Promise<Uuid> {
  const promised = await readPromise(env, path)
  if (promised !== undefined) return promised
  const directoryId = env.random.uuid()
  await replaceFile(env.disk, path, promiseFile, Buffer.from(directoryId))
  return directoryId
}

async function readPromise(env: Env, path: string): Promise<Uuid | undefined> {
  const text = (await readDurableFile(env.disk, path, promiseFile))?.toString("utf8")
  return text !== undefined && uuidText.test(text) ? text : undefined
}

/** Creates a folder and its missing parents. They survive a power cut. */
async function makeDurableDirectory(env: Env, path: string): Promise<void> {
  await env.disk.makeDirectory(path)
  // Without properties, the folder was never used. It is new, or an earlier start was killed here, and then its name
  // and those of its parents may not be on the disk yet.
  if ((await env.disk.stat(`${path}/${metaPropertiesFile}`)) !== undefined) return
  for (let at = path; at !== "" && at !== "/" && at !== ".";) {
    const slash = at.lastIndexOf("/")
    at = slash < 0 ? "." : slash === 0 ? "/" : at.slice(0, slash)
    try {
      await env.disk.syncDirectory(at)
    } catch (error) {
      // A folder that this process may not read was not created by it.
      if (!(error instanceof DiskError) || (error.code !== "EACCES" && error.code !== "EPERM")) throw error
    }
  }
}

/** The cluster and node that a directory must belong to. */
export interface DirectoryIdentity {
  readonly nodeId: number
  readonly clusterId: Uuid
}

/**
 * The directory's properties, which are written first if it is new. The caller has locked the folder.
 *
 * Errors: DirectoryError.
 */
export async function readIdentity(env: Env, path: string, identity: DirectoryIdentity): Promise<MetaProperties> {
  const found = await readProperties(env, path)
  if (found !== undefined) {
    if (found.nodeId !== identity.nodeId)
      throw new DirectoryError(
        `${path} belongs to node ${found.nodeId}, and this is node ${identity.nodeId}: correct node.id or log.dirs`,
      )
    if (found.clusterId === identity.clusterId) return found
    if (await isUsed(env, path)) throw ofAnotherCluster(path, found.clusterId, identity.clusterId)
    env.log.log("warn", "an empty log directory leaves the cluster that it was formatted for and joins this one", {
      path,
      from: found.clusterId,
      to: identity.clusterId,
    })
  } else await refuseLostIdentity(env, path, identity)
  const properties = { ...identity, directoryId: (await readPromise(env, path)) ?? env.random.uuid() }
  await replaceFile(env.disk, path, metaPropertiesFile, encodeMetaProperties(properties))
  return properties
}

/** With a new identity, the journal would be deleted, and a single node would not find its objects in the store. */
async function refuseLostIdentity(env: Env, path: string, { nodeId }: DirectoryIdentity): Promise<void> {
  const names = await env.disk.list(path)
  const hasJournal = names.some(isJournalFile)
  if (!hasJournal && !(names.includes(recoveryPointFile) && names.includes("__cluster_metadata-0"))) return
  throw new DirectoryError(
    `${path} has data, but ${metaPropertiesFile} is missing. Put it back, or write it with the lines version=${hasJournal ? 2 : 1}, node.id=${nodeId}, directory.id=${(await readPromise(env, path)) ?? env.random.uuid()} and cluster.id= with the id of the cluster. If other nodes have all records, you can empty the directory instead`,
  )
}

/**
 * The cluster of a node's directories, which must be known before a new directory is written. Undefined: all of them
 * are new. If they disagree, a directory that is in use counts, because earlier versions gave an empty directory a
 * cluster of its own if it came first.
 *
 * Errors: DirectoryError if two directories in use disagree.
 */
export async function clusterOfDirectories(env: Env, paths: readonly string[]): Promise<Uuid | undefined> {
  let ofUsed: Uuid | undefined
  let ofEmpty: Uuid | undefined
  for (const path of paths) {
    const clusterId = (await readProperties(env, path))?.clusterId
    if (clusterId === undefined) continue
    if (!(await isUsed(env, path))) ofEmpty ??= clusterId
    else if (ofUsed !== undefined && ofUsed !== clusterId) throw ofAnotherCluster(path, clusterId, ofUsed)
    else ofUsed = clusterId
  }
  return ofUsed ?? ofEmpty
}

/** The node that the folder belongs to. Undefined: it is new or missing. */
export const nodeIdOf = async (env: Env, path: string): Promise<number | undefined> =>
  (await readProperties(env, path))?.nodeId

/** Whether both paths are the same folder or copies of it. */
export async function isSameDirectory(env: Env, one: string, other: string): Promise<boolean> {
  const id = (await readProperties(env, one))?.directoryId
  return id !== undefined && id === (await readProperties(env, other))?.directoryId
}

export const copiedDirectory = (one: string, other: string): DirectoryError =>
  new DirectoryError(
    `${one} and ${other} have the same directory.id, so one is a copy of the other: remove the copy from log.dirs`,
  )

const ofAnotherCluster = (path: string, clusterId: Uuid, ours: Uuid): DirectoryError =>
  new DirectoryError(
    `${path} belongs to cluster ${clusterId}, and this node to ${ours}: remove the wrong directory from log.dirs`,
  )

async function readProperties(env: Env, path: string): Promise<MetaProperties | undefined> {
  const bytes = await readDurableFile(env.disk, path, metaPropertiesFile)
  if (bytes === undefined) return undefined
  const properties = decodeMetaProperties(bytes)
  if (properties === undefined)
    throw new DirectoryError(`${path}/${metaPropertiesFile} is damaged or has an unknown version`)
  return properties
}

/** The files in a folder before it has any data of a cluster. The lock consists of several files. */
const namesOfEmptyFolder = [metaPropertiesFile, `${metaPropertiesFile}.tmp`, promiseFile, reserveFile, "lost+found"]

const isUsed = async (env: Env, path: string): Promise<boolean> =>
  (await env.disk.list(path)).some((name) => !namesOfEmptyFolder.includes(name) && !name.startsWith(lockFile))
