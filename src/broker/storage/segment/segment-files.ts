/**
 * Writes the index and snapshot files of a segment durably.
 *
 * Resolves when the content is on the disk. The caller syncs the folder for new names.
 */
import { replaceContent, rewriteFrom, type SyncingDisk } from "../files/rewritten-file.js"
import { type Segment, segmentName, segmentSuffixes } from "./segment.js"
import type { TransactionIndex } from "../producers/transaction-index.js"

/**
 * Brings the index files up to date. The file of aborted transactions exists only if there are any.
 */
export async function persistIndexes(disk: SyncingDisk, path: string, segment: Segment): Promise<void> {
  const { offsetIndex, timeIndex } = segment
  if (offsetIndex === undefined || timeIndex === undefined) return
  // Entries are copied and counted first, because the active segment grows during the write.
  const { count: offsetEntries, bytes: offsetBytes } = offsetIndex.entries
  const offsetTail = Buffer.from(offsetIndex.entries.encoded(segment.persistedOffsetEntries))
  const { count: timeEntries, bytes: timeBytes } = timeIndex.entries
  const timeTail = Buffer.from(timeIndex.entries.encoded(segment.persistedTimeEntries))
  const { rewinds } = segment
  // Compaction and retention can rename the segment between two steps.
  const pathOf = (suffix: string): string => `${path}/${segment.fileName(suffix)}`
  // Removes the offset index before a rebuild. After a crash, it would make an unfinished time index look complete.
  if (segment.persistedOffsetEntries === 0 && ((await disk.stat(pathOf(segmentSuffixes.offsetIndex)))?.size ?? 0) > 0) {
    await disk.unlink(pathOf(segmentSuffixes.offsetIndex))
    await disk.syncDirectory(path)
  }
  // The times are written first: a start takes the largest timestamp up to the last offset entry from them.
  await writeTail(disk, pathOf(segmentSuffixes.timeIndex), timeTail, timeBytes)
  await writeTail(disk, pathOf(segmentSuffixes.offsetIndex), offsetTail, offsetBytes)
  // Entries that were undone or rebuilt meanwhile must be written again.
  if (segment.rewinds === rewinds && segment.offsetIndex === offsetIndex) {
    segment.persistedOffsetEntries = offsetEntries
    segment.persistedTimeEntries = timeEntries
    segment.persistedRewinds = rewinds
  }
  if (typeof segment.aborted === "object") await persistAborted(disk, path, segment, segment.aborted)
}

/**
 * Writes the aborted transactions of a segment if the file does not have them. A file that appears or disappears is on
 * the disk before this resolves: the next producer snapshot relies on it.
 */
export async function persistAborted(
  disk: SyncingDisk,
  path: string,
  segment: Segment,
  index: TransactionIndex,
): Promise<void> {
  const { entries, bytes, persisted } = index
  if (index.isPersisted) return
  const written = index.beginWrite()
  const mark = `${path}/${segment.fileName(segmentSuffixes.transactionMark)}`
  if (entries === 0) {
    if ((await disk.stat(mark)) !== undefined) await disk.unlink(mark)
    const file = `${path}/${segment.fileName(segmentSuffixes.transactionIndex)}`
    if ((await disk.stat(file)) !== undefined) {
      await disk.unlink(file)
      await disk.syncDirectory(path)
    }
    written()
    return
  }
  const tail = Buffer.from(index.encoded(persisted))
  await writeTail(disk, `${path}/${segment.fileName(segmentSuffixes.transactionIndex)}`, tail, bytes)
  if (persisted === 0) {
    await createEmpty(disk, mark)
    await disk.syncDirectory(path)
  }
  written()
}

/** An existing file keeps its content. */
export const createEmpty = async (disk: SyncingDisk, path: string): Promise<void> =>
  (await disk.open(path, { create: true })).close()

const writeTail = (disk: SyncingDisk, path: string, tail: Buffer, bytes: number): Promise<void> =>
  rewriteFrom(disk, path, bytes - tail.length, tail)

/** A file with this name is complete and on the disk, also for a later process that finds it in the page cache. */
export const writeSnapshot = (disk: SyncingDisk, path: string, offset: number, bytes: Buffer): Promise<void> =>
  replaceContent(disk, `${path}/${segmentName(offset)}${segmentSuffixes.snapshot}`, bytes)
