/**
 * Writes backups of a cluster's metadata, and reads the metadata from a backup or from the data directory of a stopped
 * node.
 *
 * A backup is a folder with Kafka's metadata snapshot and `backup.json`, which backups of logs have too. It is not a
 * data directory, so no node can start on it. Errors: CopyError, DiskError.
 */
import { dirname, resolve } from "node:path"
import type { Uuid } from "../../../core/base/ids.js"
import { type Disk, DiskError } from "../../../core/env/env.js"
import { emptyImage, type MetadataImage } from "../../../broker/metadata/image.js"
import { decodeRecord } from "../../../broker/metadata/records.js"
import { replayBatch } from "../../../broker/metadata/replay.js"
import { metadataTopic } from "../../../broker/raft/raft-log.js"
import { snapshotFileName } from "../../../broker/raft/snapshot-file.js"
import { readStoredMetadata } from "../../../broker/raft/stored-metadata.js"
import { backupFile } from "../../../broker/storage/directory/directory-identity.js"
import {
  decodeMetaProperties,
  metaPropertiesFile,
  readSmallFile,
  replaceFile,
} from "../../../broker/storage/files/checkpoint-files.js"

/** Version of `backup.json`. */
const formatVersion = 1

export class CopyError extends Error {
  override name = "CopyError"
}

export interface Backup {
  readonly clusterId: Uuid
  readonly endOffset: number
  readonly epoch: number
  /** In Kafka's format. */
  readonly snapshot: Buffer
  readonly createdMs: number
}

export interface MetadataCopy {
  readonly clusterId: Uuid
  readonly image: MetadataImage
  /** See `RestorePoint`. */
  readonly backup?: string
}

/** `backup.json` */
export interface AboutBackup {
  readonly clusterId: Uuid
  /** Name of the snapshot. Undefined: a backup of logs. */
  readonly metadata?: string
  readonly logs?: { readonly nodeId: number; readonly folders: readonly string[] }
}

export function parseAbout(path: string, bytes: Buffer): AboutBackup {
  let parsed: Partial<AboutBackup> & { readonly version?: unknown }
  try {
    parsed = Object(JSON.parse(bytes.toString("utf8")))
  } catch {
    parsed = {}
  }
  const { version, clusterId, metadata, logs } = parsed
  const isWhole = typeof metadata === "string" || (typeof logs?.nodeId === "number" && Array.isArray(logs.folders))
  if (version !== formatVersion || typeof clusterId !== "string" || !isWhole)
    throw new CopyError(`${path}/${backupFile} is damaged, or of a later version of Ottla`)
  return { clusterId, ...(metadata !== undefined && { metadata }), ...(logs !== undefined && { logs }) }
}

/** Written last: a folder without it is not a backup. */
export function writeAbout(disk: Disk, path: string, about: AboutBackup, createdMs: number): Promise<void> {
  const { clusterId, ...rest } = about
  const all = { version: formatVersion, clusterId, createdAt: new Date(createdMs).toISOString(), ...rest }
  return replaceFile(disk, path, backupFile, Buffer.from(`${JSON.stringify(all, null, 2)}\n`))
}

/**
 * Refuses a folder with files, and one inside a log directory, because a backup would be lost together with the
 * original.
 */
export async function makeBackupFolder(disk: Disk, path: string): Promise<void> {
  for (let at = resolve(path), isLast = false; !isLast; at = dirname(at)) {
    if ((await disk.stat(`${at}/${metaPropertiesFile}`)) !== undefined)
      throw new CopyError(
        `${path} is in ${at}, a log directory of a node: use a folder outside of it, preferably on another disk`,
      )
    isLast = dirname(at) === at
  }
  await orCopyError(`the folder ${path} cannot be created`, disk.makeDirectory(path))
  if ((await disk.list(path)).length > 0) throw new CopyError(`${path} is not empty: use a new folder for each backup`)
}

/** When it resolves, the backup is on the disk. Refuses a folder with files. */
export async function writeBackup(disk: Disk, path: string, backup: Backup): Promise<{ readonly file: string }> {
  await makeBackupFolder(disk, path)
  const { clusterId, endOffset, epoch, snapshot, createdMs } = backup
  const file = snapshotFileName({ endOffset, epoch })
  await replaceFile(disk, path, file, snapshot)
  await writeAbout(disk, path, { clusterId, metadata: file }, createdMs)
  return { file }
}

/** Called first, because other steps of a restore can take a while. */
export async function expectCopy(disk: Disk, path: string): Promise<void> {
  const isThere = await orCopyError(`${path} cannot be read`, disk.stat(path))
  if (isThere === undefined)
    throw new CopyError(`${path} does not exist: use a backup, or a log directory with metadata`)
  await orCopyError(`${path} cannot be read`, disk.list(path))
}

async function orCopyError<T>(what: string, work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (error) {
    throw error instanceof DiskError ? new CopyError(`${what} (${error.message})`) : error
  }
}

/** `path` is a backup, or a data directory of a stopped node. */
export async function readCopy(disk: Disk, path: string): Promise<MetadataCopy> {
  await expectCopy(disk, path)
  const about = await readSmallFile(disk, `${path}/${backupFile}`)
  const isBackup = about !== undefined
  const clusterId = isBackup ? clusterOfBackup(path, about) : await clusterOfDirectory(disk, path)
  const stored = await readStoredMetadata(disk, isBackup ? path : `${path}/${metadataTopic}-0`)
  if (stored === undefined) throw new CopyError(`${path} has no readable metadata`)
  let image = emptyImage
  const replay = (values: readonly Buffer[], baseOffset: number, epoch: number) => {
    image = replayBatch(image, values.map(decodeRecord), baseOffset, epoch)
  }
  const { snapshot, batches, endOffset, epoch } = stored
  if (snapshot !== undefined) replay(snapshot.values, 0, snapshot.id.epoch)
  for (const batch of batches) replay(batch.values, batch.baseOffset, batch.epoch)
  // A transaction without its end has no effect.
  return { clusterId, image: { ...image, openTransaction: undefined, offset: endOffset - 1, epoch } }
}

function clusterOfBackup(path: string, about: Buffer): Uuid {
  const { clusterId, metadata } = parseAbout(path, about)
  if (metadata === undefined)
    throw new CopyError(`${path} is a backup of a node's logs and has no metadata: restore it with --logs`)
  return clusterId
}

async function clusterOfDirectory(disk: Disk, path: string): Promise<Uuid> {
  const bytes = await readSmallFile(disk, `${path}/${metaPropertiesFile}`)
  const properties = bytes === undefined ? undefined : decodeMetaProperties(bytes)
  if (properties === undefined || (await disk.stat(`${path}/${metadataTopic}-0`)) === undefined)
    throw new CopyError(
      `${path} is neither a backup (${backupFile}) nor a data directory with metadata (${metadataTopic}-0)`,
    )
  return properties.clusterId
}
