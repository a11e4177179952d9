/**
 * Finds out how long a file of lmdb must be.
 *
 * lmdb maps its file into memory. Reading a page beyond the end of the file would end the process with SIGBUS.
 */
import type { File } from "../../env/env.js"
import { UnusableFile } from "./snapshot-file.js"

const magic = Buffer.from(new Uint32Array([0xbeefc0de]).buffer)
const magicAtMax = 28
/** Positions after the magic number in `MDB_meta`, on a little-endian machine with 64 bits. */
const [pageBytesAt, lastPageAt, transactionAt] = [24, 120, 128]
/** Of the tree of free pages and the tree of entries. */
const rootsAt: readonly number[] = [64, 112]
/** Positions in `MDB_page` and in `MDB_node`. */
const [pageFlagsAt, pointerBytesAt, pageHeaderBytes] = [18, 20, 24]
const [nodeFlagsAt, keyBytesAt, keyAt] = [4, 6, 8]
const [branchFlag, largeValueFlag] = [1, 1]
const pageSizes: readonly number[] = [4096, 8192, 16_384, 32_768, 65_536]

async function descriptionAt(file: File, position: number): Promise<Buffer> {
  const start = Buffer.alloc(256)
  await file.read(start, 0, start.length, position)
  const at = start.indexOf(magic)
  if (at < 0 || at > magicAtMax) throw new UnusableFile("it is no file of lmdb")
  return start.subarray(at)
}

/** Undefined: it is from another kind of machine. */
async function newerDescription(file: File): Promise<Buffer | undefined> {
  const first = await descriptionAt(file, 0)
  const pageBytes = first.readUInt32LE(pageBytesAt)
  if (!pageSizes.includes(pageBytes)) return undefined
  const second = await descriptionAt(file, pageBytes)
  return second.readBigUInt64LE(transactionAt) > first.readBigUInt64LE(transactionAt) ? second : first
}

/** With the free pages at its end. Errors: UnusableFile, DiskError. */
export async function neededBytes(file: File): Promise<number> {
  const newer = await newerDescription(file)
  if (newer === undefined) return 2 * pageSizes[0]!
  return (Number(newer.readBigUInt64LE(lastPageAt)) + 1) * newer.readUInt32LE(pageBytesAt)
}

/** Whether a short file lacks only free pages. It reads all pages of the trees. Errors: UnusableFile, DiskError. */
export async function hasUsedPages(file: File): Promise<boolean> {
  const newer = await newerDescription(file)
  if (newer === undefined) return false
  const size = await file.size()
  const page = Buffer.alloc(newer.readUInt32LE(pageBytesAt))
  const pageCount = Math.floor(size / page.length)
  const waiting = rootsAt.map((at) => Number(newer.readBigInt64LE(at))).filter((root) => root >= 0)
  for (let visited = 0; waiting.length > 0; visited++) {
    const number = waiting.pop()!
    if (number >= pageCount || visited >= pageCount) return false
    await file.read(page, 0, page.length, number * page.length)
    for (let at = 0; at < page.readUInt16LE(pointerBytesAt); at += 2) {
      const node = page.subarray(pageHeaderBytes + page.readUInt16LE(pageHeaderBytes + at))
      if (page[pageFlagsAt]! & branchFlag) waiting.push(node.readUIntLE(0, 6))
      else if (node[nodeFlagsAt]! & largeValueFlag) {
        const firstPage = node.readUIntLE(keyAt + node.readUInt16LE(keyBytesAt), 6)
        if (firstPage * page.length + pageHeaderBytes + node.readUInt32LE(0) > size) return false
      }
    }
  }
  return pageCount >= 2
}
