/**
 * Copies one log to another, until the copy has all records that the original had at the start. Used to move a replica
 * between directories.
 *
 * Offsets, epochs and checksums do not change. Only records that are on the source's disk are copied, so that the copy
 * never has more records than the original after a crash or with a full disk.
 */
import type { Env, Payload } from "../../core/env/env.js"
import { isFileRegion } from "../../core/env/env.js"
import { batchBaseOffset } from "../../core/protocol/batch-header.js"
import { reasons } from "../storage/deletion/deletion-reasons.js"
import type { Log } from "../storage/log/log.js"

/** Bytes that are read and appended at a time. Only one such part is in memory. */
export const copyBytesMax = 1024 * 1024

/**
 * Resolves with true when `target` has all records that `source` had at the call. False: `isStopped` returned true, or
 * a log reported an error, which is logged. Rejects with the `DiskError` of the disk that failed.
 */
export async function copyLog(source: Log, target: Log, env: Env, isStopped: () => boolean): Promise<boolean> {
  const stopped = (log: Log, reason: string): false => {
    env.log.log("error", "a copy between log directories stopped", { log: log.name, path: log.path, reason })
    return false
  }
  const reason = reasons.otherCopy(source)
  const end = source.logEndOffset
  if (!(await source.flush())) return stopped(source, source.offlineReason ?? "it could not be flushed")
  while (target.logEndOffset < Math.min(end, source.logEndOffset)) {
    if (isStopped()) return false
    if (source.localStartOffset > Math.max(target.logEndOffset, source.logStartOffset)) {
      const state = await source.local.startState()
      if (state !== undefined) await target.restartAfterRemote(state, reason)
      else if (source.localStartOffset > source.logStartOffset) return stopped(source, "it is closed")
      continue
    }
    const offset = Math.max(target.logEndOffset, source.logStartOffset)
    const read = await source.read(offset, {
      maxBytes: copyBytesMax,
      maxOffset: source.flushedOffset,
      checksAlways: true,
    })
    if (!read.ok) return stopped(source, read.message)
    let bytes: Buffer
    try {
      bytes = await inMemory(read.payloads, read.bytes)
    } finally {
      read.release()
    }
    if (bytes.length === 0) return stopped(source, `no record could be read at ${offset}`)
    // The first batch may begin below the log start offset, if only a part of its records was deleted.
    if (source.logStartOffset > target.logEndOffset)
      await target.truncateFullyAndStartAt(batchBaseOffset(bytes), reason)
    const appended = target.append(bytes, {
      origin: "replication",
      leaderEpoch: -1,
      canWait: true,
      nowMs: env.clock.wallMs(),
    })
    if (!appended.ok) return stopped(target, appended.message)
    // One part at a time, so that a fast source does not fill the memory.
    await target.written()
  }
  return true
}

/** Copies the payloads, because their memory may be reused. */
export async function inMemory(payloads: readonly Payload[], bytes: number): Promise<Buffer> {
  const copy = Buffer.allocUnsafe(bytes)
  let at = 0
  for (const payload of payloads) {
    if (isFileRegion(payload)) at += await payload.file.read(copy, at, payload.length, payload.position)
    else {
      copy.set(payload, at)
      at += payload.length
    }
  }
  return copy.subarray(0, at)
}
