/**
 * Copies the logs of a log directory, even while a broker writes them.
 *
 * Of each log it copies the segments, oldest first, the producer snapshots, the aborted transactions and the topic's
 * id. The log start offsets are copied before all logs, so records that are deleted meanwhile may exist in the copy
 * again, but none are missing. Without indexes, leader epochs and recovery points, the broker that gets the copy checks
 * every batch, creates these files again, and removes an incomplete batch at the end. If retention deletes files during
 * the copy, they are left out, or the log is copied again. Rejects with DiskError.
 */
import { DiskError, type Disk } from "../env/env.js"
import { cleanerOffsetFile, logStartOffsetFile, readSmallFile, replaceFile } from "./checkpoint-files.js"
import { parseFolderName } from "./log-directory.js"

const chunkBytes = 4 * 1024 * 1024
/** Tries to copy a log whose first segments are deleted each time. */
const triesMax = 5
/** The log may be replacing segments after compaction. The broker that gets the copy finishes this. */
const copiedFile =
  /^(\d{20}\.((log|txnindex)(\.swap)?|snapshot)|partition\.metadata|never-in-sync|local-start-checkpoint)$/

export interface CopiedLogs {
  readonly logs: number
  readonly bytes: number
}

/**
 * `without`: the topic whose log is copied in another way. `to` is created, and must be empty. Resolves when the copy
 * is on the disk.
 */
export async function copyLogs(disk: Disk, from: string, to: string, without: string): Promise<CopiedLogs> {
  await disk.makeDirectory(to)
  // These are read first: then records that are deleted later reappear in the copy, but none are missing. The second
  // file also tells which logs may have gaps.
  for (const name of [logStartOffsetFile, cleanerOffsetFile]) {
    const offsets = await readSmallFile(disk, `${from}/${name}`)
    if (offsets !== undefined) await replaceFile(disk, to, name, offsets)
  }
  let logs = 0
  let bytes = 0
  for (const name of await disk.list(from)) {
    const folder = parseFolderName(name)
    if (folder === undefined || folder.kind !== "log" || folder.topic === without) continue
    const copied = await copyLog(disk, `${from}/${name}`, `${to}/${name}`)
    if (copied === undefined) continue
    logs += 1
    bytes += copied
  }
  await disk.syncDirectory(to)
  return { logs, bytes }
}

/** Copied bytes. Undefined: the log was deleted meanwhile. */
async function copyLog(disk: Disk, from: string, to: string): Promise<number | undefined> {
  for (let tries = 1; ; tries++) {
    try {
      await disk.makeDirectory(to)
      let bytes = 0
      for (const name of await disk.list(from))
        if (copiedFile.test(name)) bytes += await copyFile(disk, `${from}/${name}`, `${to}/${name}`)
      await disk.syncDirectory(to)
      return bytes
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== "ENOENT") throw error
      await disk.removeDirectory(to)
      if ((await disk.stat(from)) === undefined) return undefined
      if (tries === triesMax) throw error
    }
  }
}

async function copyFile(disk: Disk, from: string, to: string): Promise<number> {
  const source = await disk.open(from, { readOnly: true })
  try {
    const target = await disk.open(to, { exclusive: true })
    try {
      const chunk = Buffer.allocUnsafe(chunkBytes)
      let position = 0
      for (;;) {
        const count = await source.read(chunk, 0, chunk.length, position)
        if (count > 0) await target.write([chunk.subarray(0, count)], position)
        position += count
        if (count < chunk.length) break
      }
      await target.sync()
      return position
    } finally {
      await target.close()
    }
  } finally {
    await source.close()
  }
}
