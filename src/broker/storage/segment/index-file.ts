/** Reads parts of an index file, so that neither memory nor the time of a start follows the size of the segments. */
import { DiskError } from "../../../core/env/env.js"
import { batchHeaderBytes } from "../../../core/protocol/batch-header.js"
import { readSmallFile } from "../files/checkpoint-files.js"
import { unlessUnreadable } from "../files/resource-errors.js"
import type { LogHome } from "../log/log-contract.js"
import type { IndexEntries, IndexFile } from "./index-entries.js"

/** A start reads this number of whole pages, and the entries after them. */
const endPages = 4

interface Index<Self> {
  readonly entries: IndexEntries
  below(offset: number): Promise<Self | undefined>
}

/** The path of a segment can change. */
export function indexFile({ env, indexCache }: LogHome, path: () => string): IndexFile {
  const read = async (position: number, length: number): Promise<Buffer | undefined> => {
    try {
      const file = await env.disk.open(path())
      const bytes = Buffer.allocUnsafeSlow(length)
      return bytes.subarray(0, await file.read(bytes, 0, length, position).finally(() => file.close()))
    } catch (error) {
      if (error instanceof DiskError) return undefined
      throw error
    }
  }
  return { cache: indexCache, read }
}

/** False: `readIndexEnd` would read the whole index of a segment with this size. */
export const mayHaveLongIndex = ({ indexCache }: LogHome, bytes: number, intervalBytes: number): boolean =>
  bytes > endPages * indexCache.pageEntries * Math.max(batchHeaderBytes, intervalBytes)

/** `parse` gives the valid beginning of some entries. Undefined: there is no file, or it is unreadable. */
export async function readIndex<I>(home: LogHome, path: string, parse: (bytes: Buffer) => I): Promise<I | undefined> {
  const bytes = await unlessUnreadable(() => readSmallFile(home.env.disk, path))
  return bytes && parse(bytes)
}

/**
 * Like `readIndex`, but leaves the earlier pages to the first search that needs them. A crash can leave anything at the
 * end of the file, so the part that is read must begin with a valid page below the recovery point.
 */
export async function readIndexEnd<I extends Index<I>>(
  home: LogHome,
  path: string,
  parse: (bytes: Buffer) => I,
  recoveryPoint: number,
): Promise<I | undefined> {
  const { pageEntries } = home.indexCache
  const { entryBytes } = parse(Buffer.alloc(0)).entries
  const pageBytes = pageEntries * entryBytes
  const size = (await home.env.disk.stat(path))?.size ?? 0
  const pages = Math.floor(size / pageBytes) - endPages
  if (pages <= 0) return readIndex(home, path, parse)
  const file = indexFile(home, () => path)
  const isValid = (bytes: Buffer): boolean => parse(bytes).entries.bytes === bytes.length
  // A file that was deleted under a running broker begins with a hole.
  const first = await file.read(0, entryBytes)
  const end = first && isValid(first) ? await file.read(pages * pageBytes, size - pages * pageBytes) : undefined
  const index = end && (await parse(end).below(recoveryPoint))
  if (index === undefined || index.entries.count < pageEntries) return readIndex(home, path, parse)
  index.entries.follow(file, pages, isValid)
  return index
}
