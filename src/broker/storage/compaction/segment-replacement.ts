/**
 * Replaces segments of a log by one compacted segment, so that a crash at any point loses nothing.
 *
 * The file names are those of Kafka, so either system can finish what the other began:
 * 1. The new files are complete and on the disk with the suffix `.cleaned`. A start deletes them.
 * 2. They are renamed to `.swap`. As soon as no `.cleaned` is left, a start finishes the replacement
 *    (`interrupted-replacement.ts`).
 * 3. The old files are renamed to `.deleted`.
 * 4. The new files get their final names.
 * The names of each stage are on the disk before the next one begins. Readers use the old files, which stay open, until
 * they need other records.
 */
import type { File } from "../../../core/env/env.js"
import type { PooledFile } from "../files/file-pool.js"
import { isMissing, type LogCommon } from "../log/log-common.js"
import type { LogMemory } from "../log/log-memory.js"
import { isShortage, whenHandlesAllow } from "../files/resource-errors.js"
import { cleanedSuffix, Segment, segmentSuffixes, swapSuffix } from "../segment/segment.js"
import type { SegmentDeletion } from "../deletion/segment-deletion.js"
import { persistIndexes } from "../segment/segment-files.js"

/** The log is renamed and removed first: an index without its log would look like a lost segment. */
const newSuffixes = [
  segmentSuffixes.log,
  segmentSuffixes.offsetIndex,
  segmentSuffixes.timeIndex,
  segmentSuffixes.transactionIndex,
  segmentSuffixes.transactionMark,
]

/** The segments changed while they were compacted, or the log is being closed. The run can be repeated. */
export class CleaningStopped extends Error {}

/** A compacted segment while it is written. */
export class CleanedSegment {
  private constructor(
    readonly common: LogCommon,
    readonly segment: Segment,
    readonly pooled: PooledFile,
  ) {}

  /** Creates the file. Rejects with DiskError. */
  static async create(common: LogCommon, first: Segment): Promise<CleanedSegment> {
    const segment = new Segment(first.baseOffset, first.createdMs, first.jitterMs).startEmpty()
    segment.nameSuffix = cleanedSuffix
    const { disk } = common.home.env
    await removeIfPresent(common, segment.fileName(segmentSuffixes.log))
    const path = `${common.path}/${segment.fileName(segmentSuffixes.log)}`
    const pooled = await common.home.files.acquire(segment, () => disk.open(path, { exclusive: true }))
    return new CleanedSegment(common, segment, pooled)
  }

  get file(): File {
    return this.pooled.file
  }

  /** Writes batches at the end. The segment's size and indexes have them already. */
  async write(batches: readonly Buffer[]): Promise<void> {
    await this.file.write(batches, this.segment.writtenBytes)
    for (const { length } of batches) this.segment.writtenBytes += length
  }

  /** All batches are written. Resolves when the files and their names are on the disk. */
  async finish(): Promise<void> {
    const { segment, common } = this
    const { disk } = common.home.env
    segment.seal()
    await this.file.sync()
    for (const suffix of newSuffixes.slice(1)) await removeIfPresent(common, segment.fileName(suffix))
    await persistIndexes(disk, common.path, segment)
    await disk.syncDirectory(common.path)
    segment.nameDurable = true
    segment.indexesDurable = true
  }

  /**
   * Removes the files, also if some of them are renamed already. When it resolves, no later start can find a `.swap`
   * file and replace newer segments by it.
   */
  async discard(): Promise<void> {
    const { common, segment } = this
    this.close()
    for (const nameSuffix of [swapSuffix, cleanedSuffix]) {
      segment.nameSuffix = nameSuffix
      for (const suffix of newSuffixes) await removeIfPresent(common, segment.fileName(suffix))
    }
    await common.home.env.disk.syncDirectory(common.path)
  }

  /** The next reader opens the file by its final name. */
  close(): void {
    this.pooled.release()
    this.common.home.files.retire(this.segment)
  }
}

async function removeIfPresent(common: LogCommon, name: string): Promise<void> {
  try {
    await common.home.env.disk.unlink(`${common.path}/${name}`)
  } catch (error) {
    if (!isMissing(error)) throw error
  }
}

/**
 * Deletes what interrupted runs have left. A file `.cleaned` of an earlier run would make the next start discard the
 * files of a later one that was already replacing segments.
 */
export async function removeCleanedFiles(common: LogCommon): Promise<void> {
  const { disk } = common.home.env
  const left = (await disk.list(common.path)).filter((name) => name.endsWith(cleanedSuffix))
  if (left.length === 0) return
  for (const name of left) await removeIfPresent(common, name)
  await disk.syncDirectory(common.path)
}

/**
 * Replaces `sources`, which are neighbours, by `cleaned`. To be called in the log's queue of background work.
 *
 * Errors: DiskError if the disk is full before the log uses the new segment; then the caller discards it. Any other
 * error fails the log directory.
 */
export async function replaceSegments(
  parts: { readonly common: LogCommon; readonly memory: LogMemory; readonly deletion: SegmentDeletion },
  sources: readonly Segment[],
  cleaned: CleanedSegment,
): Promise<void> {
  const { common, memory, deletion } = parts
  const { env } = common.home
  const { segment } = cleaned
  const sync = () => whenHandlesAllow(env, () => env.disk.syncDirectory(common.path))
  let isUsed = false
  try {
    // A full disk can refuse this, which is harmless only now.
    await common.journal?.cancel(common.folder, sources)
    await renameAll(common, segment, swapSuffix)
    await sync()
    isUsed = true
    const first = common.segments.indexOf(sources[0]!)
    const rest = common.segments.slice(first + sources.length)
    common.segments = [...common.segments.slice(0, first), segment, ...rest]
    // Records in memory could belong to transactions that are no longer in the index of aborted ones.
    memory.dropBefore(rest[0]!.baseOffset)
    await deletion.removeSegments(sources)
    await renameAll(common, segment, "")
    await sync()
    cleaned.close()
  } catch (error) {
    if (!isUsed && isShortage(error)) throw error
    common.home.fail(error)
    throw new CleaningStopped(`the log directory failed: ${String(error)}`)
  }
}

async function renameAll(common: LogCommon, segment: Segment, nameSuffix: string): Promise<void> {
  const { disk } = common.home.env
  const before = newSuffixes.map((suffix) => segment.fileName(suffix))
  segment.nameSuffix = nameSuffix
  for (const [index, suffix] of newSuffixes.entries()) {
    try {
      await disk.rename(`${common.path}/${before[index]}`, `${common.path}/${segment.fileName(suffix)}`)
    } catch (error) {
      // A segment without aborted transactions has no index of them.
      if (!suffix.startsWith(".txn") || !isMissing(error)) throw error
    }
  }
}
