/**
 * Finds out how long a file of lmdb must be.
 *
 * lmdb maps its file into memory. Reading a page beyond the end of the file would end the process with SIGBUS.
 */
import type { File } from "../../core/env/env.js"
import { UnusableFile } from "./snapshot-file.js"

const magic = Buffer.from(new Uint32Array([0xbeefc0de]).buffer)
const magicAtMax = 28
/** Positions after the magic number in `MDB_meta`, on a little-endian machine with 64 bits. */
export const pageBytesAt = 24
const [lastPageAt, transactionAt] = [120, 128]
const pageSizes: readonly number[] = [4096, 8192, 16_384, 32_768, 65_536]

async function descriptionAt(file: File, position: number): Promise<Buffer> {
  const start = Buffer.alloc(256)
  await file.read(start, 0, start.length, position)
  const at = start.indexOf(magic)
  if (at < 0 || at > magicAtMax) throw new UnusableFile("it is no file of lmdb")
  return start.subarray(at)
}

/** Undefined: it is from another kind of machine. */
export async function newerDescription(file: File): Promise<Buffer | undefined> {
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
