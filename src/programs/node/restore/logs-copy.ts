/**
 * Backs up the logs of a node while it runs, and restores them while it is stopped, in log directories without records.
 *
 * The metadata log is not included. A restored directory has a new id, or reports its earlier records as lost. So a
 * restored replica may not lead until it has fetched the missing records from a leader. If its partition has no leader,
 * `ottla cluster recover` compares the replicas and chooses one. Errors: CopyError, RestoreRefused, DirectoryError,
 * DiskError.
 */
import { resolve } from "node:path"
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { Disk, Env } from "../../../core/env/env.js"
import { metadataTopic } from "../../../broker/raft/raft-log.js"
import {
  cleanerOffsetFile,
  cleanShutdownFile,
  decodeMetaProperties,
  decodeOffsetCheckpoint,
  encodeOffsetCheckpoint,
  logStartOffsetFile,
  encodeMetaProperties,
  metaPropertiesFile,
  neverInSyncFile,
  readSmallFile,
  replaceFile,
} from "../../../broker/storage/files/checkpoint-files.js"
import { backupFile, lockDirectory, promisedDirectoryId } from "../../../broker/storage/directory/directory-identity.js"
import { replayJournal } from "../../../broker/storage/journal/replay.js"
import {
  decodeLifeRecord,
  emptyLifeRecord,
  encodeLifeRecord,
  lifeRecordFile,
} from "../../../broker/storage/recovery/life-record.js"
import { type CopiedLogs, copyLog, copyLogs } from "../../../broker/storage/directory/log-copy.js"
import { folderName, parseFolderName } from "../../../broker/storage/directory/folder-names.js"
import { CopyError, expectCopy, makeBackupFolder, parseAbout, writeAbout } from "./metadata-copy.js"
import { RestoreRefused } from "./restore-metadata.js"

/** Copies the logs of all log directories. The node may run. */
export async function backUpLogs(env: Env, config: ServerConfig, to: string): Promise<CopiedLogs> {
  const { disk } = env
  const bytes = await readSmallFile(disk, `${config.logDirs[0]}/${metaPropertiesFile}`)
  const properties = bytes && decodeMetaProperties(bytes)
  if (properties === undefined)
    throw new CopyError(
      `${resolve(config.logDirs[0]!)} does not belong to a cluster: set log.dirs to the directories of the node`,
    )
  await makeBackupFolder(disk, to)
  const folders = config.logDirs.map((_, index) => `logs-${index + 1}`)
  let logs = 0
  let copied = 0
  for (const [index, from] of config.logDirs.entries()) {
    const own = await copyLogs(disk, from, `${to}/${folders[index]}`, metadataTopic)
    logs += own.logs
    copied += own.bytes
  }
  await writeAbout(
    disk,
    to,
    { clusterId: properties.clusterId, logs: { nodeId: properties.nodeId, folders } },
    env.clock.wallMs(),
  )
  return { logs, bytes: copied }
}

/** Names of the folders. */
const logsIn = async (disk: Disk, path: string): Promise<string[]> =>
  (await disk.list(path)).filter((name) => {
    const folder = parseFolderName(name)
    return folder?.kind === "log" && folder.topic !== metadataTopic
  })

/** Whether a start on the empty disk has created the log, and it is still empty. */
async function isReplaceable(disk: Disk, path: string): Promise<boolean> {
  const names = await disk.list(path)
  if (!names.includes(neverInSyncFile)) return false
  for (const name of names) if (name.endsWith(".log") && (await disk.stat(`${path}/${name}`))?.size !== 0) return false
  return true
}

/** Renames the folder, so that the next start deletes it like a deleted log and does not report it as missing. */
async function retire({ disk, random }: Env, path: string, name: string): Promise<void> {
  const { topic, partition } = parseFolderName(name)!
  await disk.rename(`${path}/${name}`, `${path}/${folderName(topic, partition, "delete", random.bytes(16))}`)
  await disk.syncDirectory(path)
}

/**
 * The cluster may rely on records that this directory had and the copy lacks. The next registration reports them as
 * lost.
 */
async function forgetPromises(disk: Disk, path: string): Promise<void> {
  const bytes = await readSmallFile(disk, `${path}/${lifeRecordFile}`)
  const record = bytes === undefined ? emptyLifeRecord : decodeLifeRecord(bytes)
  await replaceFile(disk, path, lifeRecordFile, encodeLifeRecord({ ...record, lostMore: true }))
}

/** Replaces the logs that are still empty on new disks, after `cluster recover` has taken others from the store. */
async function fillEmptyLogs(env: Env, logDirs: readonly string[], copies: readonly string[]): Promise<CopiedLogs> {
  const { disk } = env
  const filled = { logs: 0, bytes: 0 }
  for (const path of logDirs) {
    const lock = await lockDirectory(env, path)
    try {
      const own = new Set(await logsIn(disk, path))
      for (const copy of copies) {
        const names: string[] = []
        for (const name of await logsIn(disk, copy))
          if (own.has(name) && (await isReplaceable(disk, `${path}/${name}`))) names.push(name)
        if (names.length > 0) await copyCheckpoints(disk, copy, path, names)
        for (const name of names) {
          const { topic, partition } = parseFolderName(name)!
          // A start deletes an incomplete copy.
          const made = `${path}/${folderName(topic, partition, "delete", env.random.bytes(16))}`
          filled.bytes += (await copyLog(disk, `${copy}/${name}`, made)) ?? 0
          await retire(env, path, name)
          await disk.rename(made, `${path}/${name}`)
          await disk.syncDirectory(path)
          filled.logs++
        }
      }
    } finally {
      await lock.release()
    }
  }
  return filled
}

/** Gives these logs the offsets that they have in the copy. The next start scans them. */
async function copyCheckpoints(disk: Disk, copy: string, path: string, names: readonly string[]): Promise<void> {
  if ((await disk.stat(`${path}/${cleanShutdownFile}`)) !== undefined) await disk.unlink(`${path}/${cleanShutdownFile}`)
  for (const file of [logStartOffsetFile, cleanerOffsetFile]) {
    const entriesIn = async (folder: string) => [
      ...(decodeOffsetCheckpoint((await readSmallFile(disk, `${folder}/${file}`)) ?? Buffer.alloc(0)) ?? []),
    ]
    const copied = (await entriesIn(copy)).filter(([name]) => names.includes(name))
    await replaceFile(
      disk,
      path,
      file,
      encodeOffsetCheckpoint([...new Map([...(await entriesIn(path)), ...copied]).values()]),
    )
  }
}

/**
 * Restores a copy in the node's log directories that have no records: those on new disks. If all have records,
 * only their empty logs are restored.
 */
export async function restoreLogs(env: Env, config: ServerConfig, from: string): Promise<CopiedLogs> {
  const { disk } = env
  await expectCopy(disk, from)
  const about = await readSmallFile(disk, `${from}/${backupFile}`)
  const { clusterId, logs: content } = about === undefined ? { clusterId: "" } : parseAbout(from, about)
  if (content === undefined)
    throw new CopyError(`${from} is not a backup of logs, as \`ottla cluster backup --logs\` writes it`)
  const { nodeId, logDirs } = config
  if (content.nodeId !== nodeId)
    throw new RestoreRefused(
      `${from} has the logs of node ${content.nodeId}, but node.id is ${nodeId}: correct node.id or use another backup`,
    )
  if (logDirs.length < content.folders.length)
    throw new RestoreRefused(
      `the copy has the logs of ${content.folders.length} directories: set log.dirs to the same number of directories`,
    )
  let logs = 0
  let bytes = 0
  /** Existing logs with their directories. */
  const present = new Map<string, string>()
  for (const path of logDirs) {
    const lock = await lockDirectory(env, path)
    try {
      // After a crash, a log that looks empty may have records in the journal.
      await replayJournal(env, path, () => forgetPromises(disk, path).then(() => true))
      for (const name of await logsIn(disk, path))
        if (!(await isReplaceable(disk, `${path}/${name}`))) present.set(name, path)
      const known = await readSmallFile(disk, `${path}/${metaPropertiesFile}`)
      const properties = known && decodeMetaProperties(known)
      if (properties !== undefined && properties.clusterId !== clusterId)
        throw new RestoreRefused(
          `${path} belongs to cluster ${properties.clusterId}, but the copy to cluster ${clusterId}`,
        )
    } finally {
      await lock.release()
    }
  }
  const keepsLogs = new Set(present.values())
  const comes = new Set<string>()
  for (const [index, folder] of content.folders.entries())
    if (!keepsLogs.has(logDirs[index]!)) for (const name of await logsIn(disk, `${from}/${folder}`)) comes.add(name)
  const filled =
    comes.size === 0
      ? await fillEmptyLogs(
          env,
          logDirs,
          content.folders.map((folder) => `${from}/${folder}`),
        )
      : undefined
  if (filled !== undefined && filled.logs > 0) return filled
  const [double] = comes.size === 0 ? present.keys() : [...comes].filter((name) => present.has(name))
  if (double !== undefined)
    throw new RestoreRefused(
      `${present.get(double)} already has logs, such as ${double}: a copy can only be restored to empty directories`,
    )
  for (const [index, path] of logDirs.entries()) {
    const lock = await lockDirectory(env, path)
    try {
      // A start may have created the empty log in another directory than that of the copy.
      for (const name of await logsIn(disk, path)) if (comes.has(name)) await retire(env, path, name)
      const folder = content.folders[index]
      if (folder === undefined || keepsLogs.has(path)) continue
      const isKnown = (await disk.stat(`${path}/${metaPropertiesFile}`)) !== undefined
      if (isKnown) await forgetPromises(disk, path)
      const copied = await copyLogs(disk, `${from}/${folder}`, path, metadataTopic)
      logs += copied.logs
      bytes += copied.bytes
      if (isKnown) continue
      const directoryId = await promisedDirectoryId(env, path)
      await replaceFile(disk, path, metaPropertiesFile, encodeMetaProperties({ clusterId, nodeId, directoryId }))
    } finally {
      await lock.release()
    }
  }
  return { logs, bytes }
}
