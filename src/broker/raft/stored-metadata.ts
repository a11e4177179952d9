/**
 * Reads a metadata log that no node has opened, on a disk or in a copy.
 *
 * It uses the newest complete snapshot and the batches after it, up to the first one that is damaged or missing. The
 * whole log is read into memory. Snapshots keep it short.
 */
import { crc32c } from "../../core/base/crc32c.js"
import type { Offset } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import type { Disk } from "../../core/env/env.js"
import {
  batchBaseOffset,
  batchChecksum,
  batchChecksummedFrom,
  batchLastOffset,
  batchLeaderEpoch,
  isControlBatch,
} from "../../core/protocol/batch-header.js"
import { batchesIn, recordsOf } from "../../core/protocol/record-batch.js"
import { decodeSnapshot, parseSnapshotFileName, snapshotBytesMax, type SnapshotId } from "./snapshot-file.js"

/** The maximum size of a segment. */
const segmentBytesMax = 2 ** 31 - 1

export interface StoredMetadata {
  readonly snapshot: { readonly id: SnapshotId; readonly values: readonly Buffer[] } | undefined
  /** In order. Control batches have no values. */
  readonly batches: readonly {
    readonly values: readonly Buffer[]
    readonly baseOffset: Offset
    readonly epoch: number
  }[]
  /** End of the log, and the epoch of its last record. */
  readonly endOffset: Offset
  readonly epoch: number
}

/** `path`: the folder of the log. Undefined: it has no metadata. Rejects with DiskError. */
export async function readStoredMetadata(disk: Disk, path: string): Promise<StoredMetadata | undefined> {
  const names = await disk.list(path)
  const snapshot = await newestSnapshot(disk, path, names)
  let endOffset = snapshot?.id.endOffset ?? 0
  let epoch = snapshot?.id.epoch ?? 0
  const batches: { values: Buffer[]; baseOffset: Offset; epoch: number }[] = []
  for (const name of names.filter((each) => /^\d{20}\.log$/.test(each)).sort()) {
    const bytes = await disk.readFile(`${path}/${name}`, segmentBytesMax)
    for (const { start, end } of wholeBatches(bytes)) {
      const baseOffset = batchBaseOffset(bytes, start)
      if (batchLastOffset(bytes, start) < endOffset) continue
      if (baseOffset !== endOffset) break
      epoch = batchLeaderEpoch(bytes, start)
      endOffset = batchLastOffset(bytes, start) + 1
      const records = isControlBatch(bytes, start) ? [] : [...recordsOf(bytes.subarray(start, end))]
      batches.push({ values: records.flatMap(({ value }) => value ?? []), baseOffset, epoch })
    }
  }
  return snapshot === undefined && batches.length === 0 ? undefined : { snapshot, batches, endOffset, epoch }
}

async function newestSnapshot(disk: Disk, path: string, names: readonly string[]): Promise<StoredMetadata["snapshot"]> {
  const ids = names.flatMap((name) => {
    const id = parseSnapshotFileName(name)
    return id === undefined ? [] : [{ id, name }]
  })
  ids.sort((a, b) => b.id.endOffset - a.id.endOffset || b.id.epoch - a.id.epoch)
  for (const { id, name } of ids) {
    try {
      return { id, values: decodeSnapshot(await disk.readFile(`${path}/${name}`, snapshotBytesMax)).values }
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error
    }
  }
  return undefined
}

/** Returns the batches up to the first that is incomplete or damaged. */
function* wholeBatches(bytes: Buffer): Generator<{ start: number; end: number }> {
  try {
    for (const { start, end } of batchesIn(bytes)) {
      if (crc32c(bytes, start + batchChecksummedFrom, end) !== batchChecksum(bytes, start)) return
      yield { start, end }
    }
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error
  }
}
