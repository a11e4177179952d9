/**
 * Writes entries of a journal to their segments, and makes sure that the disk has them (invariant J5).
 *
 * A segment has entries in many files of the journal, and is synced once for all of them. It is closed in between, so
 * the system may forget a failed write. A checksum of the written bytes shows this. Rejects with DiskError, but
 * a block that the disk cannot read only ends the work in its folder.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import { type Disk, DiskError, type Env, type File, mediumBlockBytes } from "../../../core/env/env.js"
import { isFailedRead } from "../files/resource-errors.js"
import { segmentName, segmentSuffixes } from "../segment/segment.js"
import { copyToNewFile, durableUpTo, syncEarlierWrites, writeAgain } from "../recovery/tail.js"
import type { JournalEntry } from "./format.js"
import type { SegmentEntries } from "./stored-journal.js"

/** Segments that are written or synced at the same time. */
const segmentsAtOnceMax = 16
/** Bytes of one read for a checksum. */
const checkedBytesMax = 64 * 1024

type SegmentName = Pick<JournalEntry, "folder" | "baseOffset">

interface WrittenRange {
  readonly position: number
  end: number
  checksum: number
}

interface WrittenSegment extends SegmentName {
  readonly ranges: WrittenRange[]
}

export class SegmentWriter {
  /** The folders that may lack entries because of an unreadable block, each with the error of the read. */
  readonly unreadable = new Map<string, DiskError>()
  readonly #unsynced = new Map<string, WrittenSegment>()

  constructor(
    private readonly env: Env,
    private readonly path: string,
    /** Called if a file ends before one of its entries, which invariant J1 excludes. False: they are not written. */
    private readonly onHole: (folder: string) => Promise<boolean>,
  ) {}

  /** After an error, `sync` must come before the same entries are written again. */
  write(segments: readonly SegmentEntries[]): Promise<void> {
    return inLanes(segments, (segment) => this.#whileReadable(segment, () => this.#write(segment)))
  }

  /** Resolves when the disk has all written entries and the names of their segments, except in `unreadable`. */
  async sync(): Promise<void> {
    await inLanes([...this.#unsynced.values()], (segment) => this.#whileReadable(segment, () => this.#sync(segment)))
    this.#unsynced.clear()
  }

  async #whileReadable({ folder }: SegmentName, task: () => Promise<void>): Promise<void> {
    try {
      if (!this.unreadable.has(folder)) await task()
    } catch (error) {
      if (!isFailedRead(error)) throw error
      this.unreadable.set(folder, error)
    }
  }

  async #write({ folder, baseOffset, read }: SegmentEntries): Promise<void> {
    const runs = runsOf(read())
    const isWritten = await withSegmentOf(this.env.disk, this.path, { folder, baseOffset }, async (file) => {
      if ((await file.size()) < runs.at(-1)!.position && !(await this.onHole(folder))) return false
      for (const run of runs) await writeRun(file, run)
      return true
    })
    if (!isWritten) return
    const key = `${folder}/${baseOffset}`
    if (!this.#unsynced.has(key)) this.#unsynced.set(key, { folder, baseOffset, ranges: [] })
    const { ranges } = this.#unsynced.get(key)!
    for (const { buffers, position, end } of runs) {
      if (ranges.at(-1)?.end !== position) ranges.push({ position, end, checksum: 0 })
      const range = ranges.at(-1)!
      for (const bytes of buffers) range.checksum = crc32c(bytes, 0, bytes.length, range.checksum)
      range.end = end
    }
  }

  async #sync(segment: WrittenSegment): Promise<void> {
    const { env, path } = this
    await withSegmentOf(env.disk, path, segment, (file) => syncRanges(env, file, segment.ranges))
    // Opened again, because the name may belong to a new file now.
    await withSegmentOf(env.disk, path, segment, async (file) => {
      for (const range of segment.ranges)
        if ((await checksumOf(file, range)) !== range.checksum) throw new DiskError("EIO", "write", file.path)
    })
    await env.disk.syncDirectory(`${path}/${segment.folder}`)
  }
}

/** Rejects only when no task runs any more. */
async function inLanes<T>(items: readonly T[], task: (item: T) => Promise<void>): Promise<void> {
  let next = 0
  const lane = async (): Promise<void> => {
    while (next < items.length) await task(items[next++]!)
  }
  for (const result of await Promise.allSettled(Array.from({ length: segmentsAtOnceMax }, lane)))
    if (result.status === "rejected") throw result.reason
}

/** To write a part of a block, the system reads the rest. If that is why the write fails, this rejects as the read. */
async function writeRun(file: File, { buffers, position, end }: EntryRun): Promise<void> {
  try {
    await file.write(buffers, position)
  } catch (error) {
    if (error instanceof DiskError && error.code === "EIO")
      for (const at of [position, end]) await file.read(Buffer.alloc(1), 0, 1, at - (at % mediumBlockBytes))
    throw error
  }
}

/** The page cache may show bytes that the disk has refused, and writing them again may not help: see `tail.ts`. */
async function syncRanges(env: Env, file: File, ranges: readonly WrittenRange[]): Promise<void> {
  if (!(await syncEarlierWrites(env, file))) {
    for (const { position, end } of ranges) await writeAgain(file, position, end)
    await file.sync()
  }
  for (const { position, end } of ranges)
    if (((await durableUpTo(env.disk, file, position, end)) ?? end) < end)
      return copyToNewFile(env.disk, file, 0, await file.size(), file.path)
}

/** Undefined: the file ends before the range. */
async function checksumOf(file: File, { position, end }: WrittenRange): Promise<number | undefined> {
  const chunk = Buffer.allocUnsafe(Math.min(checkedBytesMax, end - position))
  let checksum = 0
  for (let at = position; at < end; at += chunk.length) {
    const bytes = Math.min(chunk.length, end - at)
    if ((await file.read(chunk, 0, bytes, at)) < bytes) return undefined
    checksum = crc32c(chunk, 0, bytes, checksum)
  }
  return checksum
}

/** Opens the file of a segment in the log directory `path`. It is created if it is missing. */
export async function withSegmentOf<T>(
  disk: Disk,
  path: string,
  { folder, baseOffset }: SegmentName,
  use: (file: File) => Promise<T>,
): Promise<T> {
  const file = await disk.open(`${path}/${folder}/${segmentName(baseOffset)}${segmentSuffixes.log}`, { create: true })
  try {
    return await use(file)
  } finally {
    await file.close()
  }
}

/** Adjacent entries of one segment. Between two runs there are appends that did not use the journal. */
export interface EntryRun {
  readonly position: number
  end: number
  readonly buffers: Buffer[]
}

export function runsOf(entries: readonly Pick<JournalEntry, "position" | "bytes">[]): EntryRun[] {
  const runs: EntryRun[] = []
  for (const { position, bytes } of entries) {
    if (runs.at(-1)?.end !== position) runs.push({ position, end: position, buffers: [] })
    const run = runs.at(-1)!
    run.buffers.push(bytes)
    run.end += bytes.length
  }
  return runs
}
