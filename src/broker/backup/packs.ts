/** Answers CopyLogs: verifies records of this broker's logs and uploads them. Small chunks share one pack. */
import { crc32c } from "../../core/base/crc32c.js"
import { batchBaseOffset, batchLastOffset, batchRecordCount, isOldFormat } from "../../core/protocol/batch-header.js"
import type { RequestOf, ResponseInputOf, ResponseOf } from "../../core/protocol/message.js"
import type { copyLogs } from "../../core/protocol/messages/store-backup.js"
import { batchesIn } from "../../core/protocol/record-batch.js"
import { checkFetchedRecords } from "../replication/fetched-records.js"
import { inMemory } from "../replication/replica-copy.js"
import { problemOf } from "./backup-store.js"
import { largeChunkBytes, type Range } from "./chunk-plan.js"
import type { BackupContext } from "./context.js"
import { type Cuts, isUnchanged, type NotedEnd } from "./cuts.js"
import { BackupError, backupName, type Chunk, logKey } from "./manifest.js"

/** A chunk ends at this size, and a request begins no further chunk. */
const requestBytes = 8 << 20
/** It limits the time of one turn of the event loop. */
const readBytes = 1 << 20

export async function writePacks(
  { env, store, tiering }: BackupContext,
  cuts: Cuts,
  request: RequestOf<typeof copyLogs>,
): Promise<ResponseInputOf<typeof copyLogs>> {
  const newPack = () => ({
    name: `${backupName(request)}-${env.random.bytes(6).toString("hex")}`,
    parts: [] as Buffer[],
    bytes: 0,
  })
  const packs = [newPack()]
  const copies: ResponseOf<typeof copyLogs>["copies"] = []
  const ends = cuts.of(request.attempt)
  let bytes = 0
  for (const range of request.ranges) {
    if (bytes >= requestBytes) break
    const { startOffset } = range
    const chunk: Chunk = { startOffset, endOffset: startOffset, pack: "", position: 0, bytes: 0, checksum: 0 }
    try {
      const { parts, isCleaned } = await readChunk(() => ends.get(logKey(range)), range, chunk)
      const isLarge = chunk.bytes >= largeChunkBytes
      if (isLarge) packs.push(newPack())
      const pack = packs.at(isLarge ? -1 : 0)!
      copies.push({ problem: null, isCleaned, chunk: { ...chunk, pack: pack.name, position: pack.bytes } })
      for (const part of parts) pack.parts.push(part)
      pack.bytes += chunk.bytes
      bytes += chunk.bytes
    } catch (error) {
      copies.push({ problem: problemOf(error), isCleaned: false, chunk })
    }
  }
  // The cleaner was limited only as long as the attempt lasted.
  cuts.of(request.attempt)
  for (const pack of packs) if (pack.bytes > 0) await store.writePack(pack.name, pack.parts)
  const { copyQuota } = tiering.context.options
  copyQuota.take(bytes)
  return { waitMs: Math.min(2 ** 31 - 1, Math.ceil(copyQuota.waitMs())), copies }
}

/** Reads the first batches of the range, and sets the end, size and checksum of `chunk`. */
async function readChunk(
  noted: () => NotedEnd | undefined,
  range: Range,
  chunk: Chunk,
): Promise<{ parts: Buffer[]; isCleaned: boolean }> {
  const end = noted()
  if (end === undefined) throw new BackupError("its leader has changed")
  const { log, partition } = end
  // Two runs of the cleaner could remove a tombstone after the earlier record of its key was read.
  log.compaction.endOffsetMax = 0
  const parts: Buffer[] = []
  let records = 0
  let baseOffset = range.startOffset
  while (chunk.endOffset < range.endOffset && chunk.bytes < requestBytes) {
    const read = await log.read(chunk.endOffset, { maxBytes: readBytes, maxOffset: range.endOffset })
    if (!read.ok) throw new BackupError(read.message)
    const part = await inMemory(read.payloads, read.bytes).finally(() => read.release())
    if (!isUnchanged(end) || noted() !== end) throw new BackupError("its log was moved or truncated")
    if (read.bytes === 0) {
      chunk.endOffset = read.nextOffset > chunk.endOffset ? Math.min(read.nextOffset, range.endOffset) : range.endOffset
      continue
    }
    const checked = checkFetchedRecords(part, {
      fetchOffset: chunk.endOffset,
      lastEpoch: -1,
      currentLeaderEpoch: log.latestEpoch,
    })
    if (!checked.ok || checked.bytes.length === 0) {
      const problem = `the log is damaged after offset ${chunk.endOffset}: ${checked.ok ? "a file ends" : checked.problem}`
      partition.onDamaged(problem, chunk.endOffset)
      throw new BackupError(problem)
    }
    baseOffset = Math.min(baseOffset, batchBaseOffset(part))
    for (const { start } of batchesIn(checked.bytes)) {
      records += isOldFormat(part, start) ? 0 : batchRecordCount(part, start)
      chunk.endOffset = batchLastOffset(part, start) + 1
    }
    chunk.bytes += checked.bytes.length
    chunk.checksum = crc32c(part, 0, checked.bytes.length, chunk.checksum)
    parts.push(checked.bytes)
  }
  if (chunk.endOffset >= end.endOffset) log.compaction.endOffsetMax = end.endOffset
  return { parts, isCleaned: records < chunk.endOffset - baseOffset }
}
