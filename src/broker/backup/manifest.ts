/**
 * Encodes and decodes the manifest of a backup, and gives the names of its objects. docs/reference/formats.md has the
 * format.
 *
 * A manifest has the metadata of the cluster, and for each log the places of its records in packs. A cluster begins a
 * new generation with each restore, so that it never replaces the backups of the cluster from which it was made.
 */
import { crc32c } from "../../core/base/crc32c.js"
import { Reader } from "../../core/base/reader.js"
import { array, bool, bytes, int32, int64, string, uuid, type ValueOf } from "../../core/protocol/field.js"
import { message, type MessageValue } from "../../core/protocol/message.js"
import { chunkFields, cutFields } from "../../core/protocol/messages/store-backup.js"
import { DamagedObjectError, type RemotePartition } from "../storage/tiered/remote-segment.js"

const magic = 0x4f54424b
const formatVersion = 1
const headerBytes = 10

const manifestMessage = message({
  name: "BackupManifest",
  versions: "1",
  flexible: "1+",
  fields: {
    generation: int32(),
    // the wall time, or more than the number of the previous backup
    number: int64(),
    timeMs: int64(),
    // the id of `__remote_log_metadata`, which differs in a new cluster with the same cluster id
    owner: uuid(),
    // in the logs with the time of the manifest
    hasWholeTransactions: bool(),
    metadataOffset: int64(),
    metadataEpoch: int32(),
    metadata: array(bytes()),
    omittedSecrets: array(string()),
    logs: array({ ...cutFields, timeMs: int64(), chunks: array(chunkFields) }),
  },
})

export type Manifest = MessageValue<typeof manifestMessage>
export type SavedLog = Manifest["logs"][number]
export type Cut = ValueOf<typeof cutFields>
export type Chunk = ValueOf<typeof chunkFields>
export type BackupId = Pick<Manifest, "generation" | "number">

/** The message says what the operator can do. */
export class BackupError extends Error {
  override name = "BackupError"
}

export const logKey = ({ topicId, partition }: RemotePartition): string => `${topicId}:${partition}`

export const byLog = <T extends RemotePartition>(logs: readonly T[]): Map<string, T> =>
  new Map(logs.map((log) => [logKey(log), log]))

/** Names sort by generation, and then by number. The name of a pack begins with that of a backup. */
export const backupName = ({ generation, number }: BackupId): string =>
  `${String(generation).padStart(10, "0")}-${String(number).padStart(15, "0")}`

export const isBackupName = (name: string): boolean => /^\d{10}-\d{15}(-[\da-f]+)?$/.test(name)

export const idOf = (name: string): BackupId => ({
  generation: Number(name.slice(0, 10)),
  number: Number(name.slice(11, 26)),
})

export function encodeManifest(manifest: Manifest): Buffer[] {
  const body = manifestMessage.encodeToBuffer(manifest, formatVersion)
  const header = Buffer.alloc(headerBytes)
  header.writeUInt32BE(magic)
  header.writeUInt16BE(formatVersion, 4)
  header.writeUInt32BE(crc32c(body), 6)
  return [header, body]
}

/** Errors: DamagedObjectError; BackupError for a later format. */
export function decodeManifest(key: string, stored: Buffer): Manifest {
  const body = stored.subarray(headerBytes)
  if (body.length === 0 || stored.readUInt32BE() !== magic || stored.readUInt32BE(6) !== crc32c(body))
    throw new DamagedObjectError(key, "its checksum does not match")
  if (stored.readUInt16BE(4) !== formatVersion)
    throw new BackupError(`a later version of Ottla has written the backup ${key}: use that version`)
  return manifestMessage.decode(new Reader(body), formatVersion)
}
