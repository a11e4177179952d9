/**
 * Encodes the metadata of a committed offset as Kafka Streams does: the time of the partition, and named times of
 * operators.
 */
import { readerName } from "../../client/positions/commit-notes.js"
import { murmur2 } from "../../core/base/murmur2.js"
import { BinaryReader, binaryOf, bytesOf, int32, int64, sized, textOf } from "../binary.js"

export interface CommitMetadata {
  readonly partitionTime: number
  readonly times: ReadonlyMap<string, number>
}

/** In Base64 this is the default of `offset.metadata.max.bytes`, with some room. */
const bytesMax = 2900

/** Times that do not fit are left out, the last ones first. */
export function encodeCommitMetadata({ partitionTime, times }: CommitMetadata): string {
  let entries = ""
  let count = 0
  for (const [name, time] of times) {
    const entry = sized(binaryOf(name)) + int64(time)
    if (entries.length + entry.length > bytesMax) break
    entries += entry
    count++
  }
  return bytesOf(`\x02${int64(partitionTime)}${count === 0 ? "" : int32(count) + entries}`).toString("base64")
}

/** Metadata of another format, as after a reset of the offsets, has no times. */
export function decodeCommitMetadata(metadata: string): CommitMetadata {
  const reader = new BinaryReader(Buffer.from(metadata, "base64").toString("latin1"))
  const times = new Map<string, number>()
  try {
    const version = reader.byte()
    if (version !== 1 && version !== 2) return { partitionTime: -1, times }
    const partitionTime = reader.int64()
    for (let count = reader.remaining === 0 ? 0 : reader.int32(); count > 0; count--)
      times.set(textOf(reader.sized() ?? ""), reader.int64())
    return { partitionTime, times }
  } catch {
    return { partitionTime: -1, times: new Map() }
  }
}

/** No store can have this name. The digit is the version. */
const firstPartitionsName = "@1partitions"

/** The number of partitions that the topic had when the application began to read it. Undefined: it is not noted. */
export const firstPartitionsIn = (metadata: string): number | undefined =>
  decodeCommitMetadata(metadata).times.get(firstPartitionsName)

export function withFirstPartitions(metadata: string, count: number): string {
  const { partitionTime, times } = decodeCommitMetadata(metadata)
  return encodeCommitMetadata({ partitionTime, times: new Map(times).set(firstPartitionsName, count) })
}

/** No store can have a name that begins like this. The digit is the version. */
const writtenPrefix = "@1log"
const writtenName = (changelog: string): string => writtenPrefix + (murmur2(Buffer.from(changelog)) >>> 0).toString(36)

/** Notes that the task skips the copies of other groups' redrives, and that these changelogs have records. */
export function withTaskNotes(metadata: string, changelogs: readonly string[]): string {
  const { partitionTime, times } = decodeCommitMetadata(metadata)
  const noted = new Map(times)
  for (const changelog of changelogs) noted.set(writtenName(changelog), 1)
  noted.set(readerName, 1)
  return encodeCommitMetadata({ partitionTime, times: noted })
}

export function withoutWritten(metadata: string, changelogs: readonly string[]): string {
  const { partitionTime, times } = decodeCommitMetadata(metadata)
  const noted = new Map(times)
  for (const changelog of changelogs) noted.delete(writtenName(changelog))
  return noted.size === times.size ? metadata : encodeCommitMetadata({ partitionTime, times: noted })
}

export const hasWritten = (metadata: string, changelog: string): boolean =>
  decodeCommitMetadata(metadata).times.has(writtenName(changelog))

export const hasAnyWritten = (metadata: string): boolean =>
  [...decodeCommitMetadata(metadata).times.keys()].some((name) => name.startsWith(writtenPrefix))

/** How far a task is in one partition. The tasks behind its repartition topics close their windows by it. */
export interface Progress {
  readonly time: number
  /** Its operators send results up to this much older than `time`. */
  readonly delayMs: number
  /** It waits for upstream tasks, so it may send results without getting another record. */
  readonly isHeldBack: boolean
}

/** No store can have these names. The digit is the version. */
const progressNames = { time: "@1time", delayMs: "@1delay", isHeldBack: "@1held" } as const

export const progressTimes = ({ time, delayMs, isHeldBack }: Progress): [string, number][] => [
  [progressNames.time, Math.max(0, time)],
  [progressNames.delayMs, Math.min(delayMs, Number.MAX_SAFE_INTEGER)],
  [progressNames.isHeldBack, Number(isHeldBack)],
]

/** Commits of Kafka Streams and of earlier versions have only the time of the partition. */
export function decodeProgress(metadata: string): Progress {
  const { partitionTime, times } = decodeCommitMetadata(metadata)
  return {
    time: times.get(progressNames.time) ?? partitionTime,
    delayMs: times.get(progressNames.delayMs) ?? 0,
    isHeldBack: times.get(progressNames.isHeldBack) === 1,
  }
}
