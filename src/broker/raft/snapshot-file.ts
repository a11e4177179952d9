/**
 * Encodes and decodes snapshots of the metadata log, and writes them to files named `<end offset>-<epoch>.checkpoint`.
 *
 * A snapshot has record batches between a header and a footer control record. Content without a footer is incomplete
 * and refused. The file gets its final name when its content is on the disk. Source: KIP-630, Kafka's
 * RecordsSnapshotWriter.
 */
import type { Offset } from "../../core/base/ids.js"
import type { Disk } from "../../core/env/env.js"
import { batchChecksummedFrom, batchChecksum, isControlBatch } from "../../core/protocol/batch-header.js"
import { crc32c } from "../../core/base/crc32c.js"
import { MalformedError, Reader } from "../../core/base/reader.js"
import {
  batchesIn,
  buildBatch,
  controlRecordKey,
  controlRecordType,
  controlRecordTypes,
  recordsOf,
} from "../../core/protocol/record-batch.js"
import { snapshotFooterRecord, snapshotHeaderRecord } from "../../core/protocol/messages/control-records.js"

export interface SnapshotId {
  /** Exclusive: the snapshot has the state after all records below it. */
  readonly endOffset: Offset
  readonly epoch: number
}

export const bootstrapFile = "bootstrap.checkpoint"
/** Largest snapshot that is read into memory. A hundred thousand partitions need about 10 MB. */
export const snapshotBytesMax = 512 * 1024 * 1024
const recordsPerBatch = 1000

export const snapshotFileName = ({ endOffset, epoch }: SnapshotId): string =>
  `${String(endOffset).padStart(20, "0")}-${String(epoch).padStart(10, "0")}.checkpoint`

export function parseSnapshotFileName(name: string): SnapshotId | undefined {
  const match = /^(\d{20})-(\d{10})\.checkpoint$/.exec(name)
  return match === null ? undefined : { endOffset: Number(match[1]), epoch: Number(match[2]) }
}

/**
 * The content of the file. `timestampMs`: of the last record in the snapshot. `controls`: the control records that name
 * the voters (kraft.version 1).
 */
export function encodeSnapshot(
  values: Iterable<Buffer>,
  id: SnapshotId,
  timestampMs: number,
  controls: readonly { readonly key: Buffer; readonly value: Buffer }[] = [],
): Buffer {
  const batches: Buffer[] = []
  let baseOffset = 0
  const push = (records: readonly { key?: Buffer; value: Buffer }[], isControl: boolean) => {
    batches.push(buildBatch({ records, baseOffset, leaderEpoch: id.epoch, timestamp: timestampMs, isControl }))
    baseOffset += records.length
  }
  const header = { version: 0, lastContainedLogTimestamp: timestampMs }
  push(
    [
      {
        key: controlRecordKey(controlRecordTypes.snapshotHeader),
        value: snapshotHeaderRecord.encodeToBuffer(header, 0),
      },
      ...controls,
    ],
    true,
  )
  let records: { value: Buffer }[] = []
  for (const value of values) {
    records.push({ value })
    if (records.length === recordsPerBatch) {
      push(records, false)
      records = []
    }
  }
  if (records.length > 0) push(records, false)
  push(
    [
      {
        key: controlRecordKey(controlRecordTypes.snapshotFooter),
        value: snapshotFooterRecord.encodeToBuffer({ version: 0 }, 0),
      },
    ],
    true,
  )
  return Buffer.concat(batches)
}

export interface SnapshotContent {
  readonly values: Buffer[]
  /** The control records other than header and footer: they name the voters. */
  readonly controls: { readonly key: Buffer | null; readonly value: Buffer | null }[]
  readonly timestampMs: number
}

/**
 * The values of the records, and the timestamp in the header. Errors: MalformedError if the content is damaged or
 * header or footer are missing.
 */
export function decodeSnapshot(bytes: Buffer): SnapshotContent {
  const values: Buffer[] = []
  const controls: SnapshotContent["controls"] = []
  let timestampMs: number | undefined
  let ended = false
  let position = 0
  for (const { start, end } of batchesIn(bytes)) {
    if (crc32c(bytes, start + batchChecksummedFrom, end) !== batchChecksum(bytes, start))
      throw new MalformedError(`a batch at ${start} fails its checksum`)
    for (const { key, value } of recordsOf(bytes, start)) {
      if (!isControlBatch(bytes, start)) {
        if (value !== null) values.push(value)
        continue
      }
      const type = controlRecordType(key)
      if (type === controlRecordTypes.snapshotHeader && value !== null) {
        timestampMs = snapshotHeaderRecord.read(new Reader(value), 0).lastContainedLogTimestamp
      } else if (type === controlRecordTypes.snapshotFooter) ended = true
      else controls.push({ key, value })
    }
    position = end
  }
  if (timestampMs === undefined || !ended || position !== bytes.length)
    throw new MalformedError("the snapshot is incomplete")
  return { values, controls, timestampMs }
}

/** Resolves when the snapshot is on the disk with its final name. */
export async function writeSnapshot(disk: Disk, directory: string, id: SnapshotId, bytes: Buffer): Promise<void> {
  const path = `${directory}/${snapshotFileName(id)}`
  const file = await disk.open(`${path}.part`, { create: true })
  try {
    await file.truncate(0)
    await file.write([bytes], 0)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(`${path}.part`, path)
  await disk.syncDirectory(directory)
}
