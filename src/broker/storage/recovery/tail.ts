/**
 * Finds out which part of a segment's end is really on the disk, and writes the rest again.
 *
 * If the disk refuses a write, Linux marks the page as clean and still shows its content, also to the next process,
 * whose syncs succeed. So reading a file proves nothing. Writing the same bytes to the same place does not help on
 * ext4: the blocks stay marked as unwritten, the sync succeeds, and after a power cut they are zeros. Only a new file
 * gets new blocks.
 */
import {
  type Disk,
  DiskError,
  type Env,
  type File,
  mediumBlockBytes,
  mediumReadBytesMax,
} from "../../../core/env/env.js"

const chunkBytes = 1024 * 1024

/**
 * Syncs data that earlier processes wrote to the file. Returns false if the disk has refused some of it, perhaps long
 * ago. This error is reported only once: later syncs cover only the writes of this process.
 */
export async function syncEarlierWrites(env: Env, file: File): Promise<boolean> {
  try {
    await file.sync()
    return true
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    env.log.log("warn", "the disk has refused data that an earlier process wrote", { error: error.message })
    return false
  }
}

/**
 * Position of the first byte between `from` and `to` in a block that is not on the disk. `to`: the disk has all of
 * them. Undefined: this system cannot tell. The file is synced.
 */
export async function durableUpTo(disk: Disk, file: File, from: number, to: number): Promise<number | undefined> {
  const start = from - (from % mediumBlockBytes)
  const chunk = Math.min(mediumReadBytesMax, Math.ceil((to - start) / mediumBlockBytes) * mediumBlockBytes)
  const cached = Buffer.allocUnsafe(chunk)
  for (let at = start; at < to; at += chunk) {
    const medium = await disk.readMedium(file.path, at, chunk)
    if (medium === undefined) return undefined
    const count = await file.read(cached, 0, Math.min(chunk, to - at), at)
    for (let block = 0; block < count; block += mediumBlockBytes) {
      const end = Math.min(count, block + mediumBlockBytes)
      if (medium.length < end || cached.compare(medium, block, end, block, end) !== 0) return Math.max(from, at + block)
    }
  }
  return to
}

/** Whether the file ends inside a block that has only zeros. Such a block looks the same if the disk has refused it. */
export async function endsInZeroBlock(file: File, end: number): Promise<boolean> {
  const bytes = Buffer.alloc(end % mediumBlockBytes)
  if (bytes.length === 0) return false
  await file.read(bytes, 0, bytes.length, end - bytes.length)
  return bytes.every((byte) => byte === 0)
}

/**
 * Writes a part of the file again to the same place, for systems that cannot tell what the disk has. The next
 * successful sync makes it durable.
 */
export async function writeAgain(file: File, from: number, to: number): Promise<void> {
  await copy(file, from, to, file, from)
}

/**
 * Copies the bytes to a new file with the name `path`, which may replace this file. Resolves when its content and name
 * are on the disk.
 */
export async function copyToNewFile(disk: Disk, file: File, from: number, to: number, path: string): Promise<void> {
  const temporary = `${path}.tmp`
  if ((await disk.stat(temporary)) !== undefined) await disk.unlink(temporary)
  const target = await disk.open(temporary, { exclusive: true })
  try {
    await copy(file, from, to, target, 0)
    await target.sync()
  } finally {
    await target.close()
  }
  await disk.rename(temporary, path)
  await disk.syncDirectory(path.slice(0, path.lastIndexOf("/")))
}

async function copy(source: File, from: number, to: number, target: File, targetFrom: number): Promise<void> {
  const chunk = Buffer.allocUnsafe(Math.min(chunkBytes, to - from))
  for (let at = from; at < to;) {
    const count = await source.read(chunk, 0, Math.min(chunk.length, to - at), at)
    if (count === 0) return
    await target.write([chunk.subarray(0, count)], targetFrom + at - from)
    at += count
  }
}
