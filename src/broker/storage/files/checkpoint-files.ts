/**
 * The small files of logs and log directories, in Kafka's formats.
 *
 * A file is always replaced as a whole: temporary file, sync, rename, sync of the folder. A reader gets either the old
 * or the new content.
 */
import { type Disk, DiskError } from "../../../core/env/env.js"
import { type TopicPartition, topicPartitionName, type Uuid } from "../../../core/base/ids.js"
import type { EpochEntry } from "../log/leader-epoch-cache.js"
import { replaceContent } from "./rewritten-file.js"

export const recoveryPointFile = "recovery-point-offset-checkpoint"
export const logStartOffsetFile = "log-start-offset-checkpoint"
export const highWatermarkFile = "replication-offset-checkpoint"
/**
 * The offsets up to which logs are compacted.
 *
 * It names each log that had the policy `compact` at some time, or got a gap from a mirror. Such a log has gaps for
 * ever. In all other logs a gap means that a file was lost.
 */
export const cleanerOffsetFile = "cleaner-offset-checkpoint"
export const leaderEpochFile = "leader-epoch-checkpoint"
export const partitionMetadataFile = "partition.metadata"
/**
 * An empty file of Ottla's own. It marks the log of a partition that already existed when the log was created, as long
 * as this replica has not been in sync.
 */
export const neverInSyncFile = "never-in-sync"
export const metaPropertiesFile = "meta.properties"
export const cleanShutdownFile = ".kafka_cleanshutdown"
/** A file of Ottla's own, which only holds disk space. */
export const reserveFile = "disk-space.reserve"
export const lockFile = ".lock"

/** Enough for 100,000 partitions with names of the maximum length. */
export const checkpointFileBytesMax = 64 * 1024 * 1024

export interface OffsetCheckpoint extends TopicPartition {
  readonly offset: number
}

/** Resolves when the new content is on the disk under this name. Until then, the old content is. */
export async function replaceFile(disk: Disk, directory: string, name: string, content: Uint8Array): Promise<void> {
  await replaceContent(disk, `${directory}/${name}`, content)
  await disk.syncDirectory(directory)
}

/**
 * Reads a file that `replaceFile` wrote, for callers that act on its content. An earlier process may have been killed
 * before the new name was on the disk, so this syncs it first: the content must be the same after a power cut.
 * Undefined: there is no such file.
 */
export async function readDurableFile(disk: Disk, directory: string, name: string): Promise<Buffer | undefined> {
  const content = await readSmallFile(disk, `${directory}/${name}`)
  if (content !== undefined) await disk.syncDirectory(directory)
  return content
}

/** Undefined: there is no such file. */
export async function readSmallFile(disk: Disk, path: string): Promise<Buffer | undefined> {
  try {
    return await disk.readFile(path, checkpointFileBytesMax)
  } catch (error) {
    if (error instanceof DiskError && error.code === "ENOENT") return undefined
    throw error
  }
}

function encodeLines(lines: readonly string[]): Buffer {
  return Buffer.from(`0\n${lines.length}\n${lines.map((line) => `${line}\n`).join("")}`)
}

/** The entries of a checkpoint of version 0. Undefined: the version, the count or the format is wrong. */
function decodeLines(text: string, fields: number): number[][] | undefined
function decodeLines(text: string, fields: number, name: true): string[][] | undefined
function decodeLines(text: string, fields: number, name?: true): (number | string)[][] | undefined {
  const lines = text.split("\n")
  if (lines[0] !== "0" || !/^\d{1,9}$/.test(lines[1] ?? "") || lines.at(-1) !== "") return undefined
  if (Number(lines[1]) !== lines.length - 3) return undefined
  const rows: (number | string)[][] = []
  for (const line of lines.slice(2, -1)) {
    const parts = line.split(" ")
    if (parts.length !== fields) return undefined
    if (!parts.slice(name ? 1 : 0).every((part) => /^-?\d{1,19}$/.test(part))) return undefined
    rows.push(name ? parts : parts.map(Number))
  }
  return rows
}

export function encodeOffsetCheckpoint(entries: readonly OffsetCheckpoint[]): Buffer {
  return encodeLines(entries.map(({ topic, partition, offset }) => `${topic} ${partition} ${offset}`))
}

/** Offsets by `topic-partition`. Undefined: the file is damaged. */
export function decodeOffsetCheckpoint(bytes: Buffer): Map<string, OffsetCheckpoint> | undefined {
  const rows = decodeLines(bytes.toString("utf8"), 3, true)
  return (
    rows &&
    new Map(
      rows.map(([topic, partition, offset]) => [
        topicPartitionName(topic!, Number(partition)),
        { topic: topic!, partition: Number(partition), offset: Number(offset) },
      ]),
    )
  )
}

export const encodeLeaderEpochs = (entries: readonly EpochEntry[]): Buffer =>
  encodeLines(entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`))

export function decodeLeaderEpochs(bytes: Buffer): EpochEntry[] | undefined {
  return decodeLines(bytes.toString("utf8"), 2)?.map(([epoch, startOffset]) => ({
    epoch: epoch!,
    startOffset: startOffset!,
  }))
}

export const encodePartitionMetadata = (topicId: Uuid): Buffer => Buffer.from(`version: 0\ntopic_id: ${topicId}`)

export function decodePartitionMetadata(bytes: Buffer): Uuid | undefined {
  return /^version: 0\ntopic_id: ([A-Za-z0-9_-]{22})\s*$/.exec(bytes.toString("utf8"))?.[1]
}

export interface MetaProperties {
  readonly clusterId: Uuid
  readonly nodeId: number
  readonly directoryId: Uuid
}

export const encodeMetaProperties = ({ clusterId, nodeId, directoryId }: MetaProperties): Buffer =>
  Buffer.from(`cluster.id=${clusterId}\ndirectory.id=${directoryId}\nnode.id=${nodeId}\nversion=1\n`)

/**
 * Reads the properties that Kafka or Ottla wrote. Undefined: a field is missing, or the version is unknown. Version 0
 * (`broker.id`) is not supported. Version 2 is Ottla's own: version 1 with a journal.
 */
export function decodeMetaProperties(bytes: Buffer): MetaProperties | undefined {
  const values = new Map<string, string>()
  for (const line of bytes.toString("utf8").split(/\r?\n/)) {
    const match = /^\s*([^#!=:\s][^=:\s]*)\s*[=:]\s*(.*?)\s*$/.exec(line)
    if (match) values.set(match[1]!, match[2]!)
  }
  const clusterId = values.get("cluster.id")
  const nodeId = values.get("node.id")
  const directoryId = values.get("directory.id")
  if (!/^[12]$/.test(values.get("version") ?? "") || !clusterId || !directoryId || !/^\d+$/.test(nodeId ?? ""))
    return undefined
  return { clusterId, nodeId: Number(nodeId), directoryId }
}

export const encodeCleanShutdown = (brokerEpoch: number): Buffer =>
  Buffer.from(JSON.stringify({ version: 0, brokerEpoch }))

/** The broker epoch of the process that stopped cleanly. -1: the file does not have it. */
export function decodeCleanShutdown(bytes: Buffer): number {
  const match = /"brokerEpoch"\s*:\s*(-?\d+)/.exec(bytes.toString("utf8"))
  return match ? Number(match[1]) : -1
}
