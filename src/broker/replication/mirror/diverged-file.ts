/**
 * Saves the end of a log to a file in its log directory, before an alignment removes it.
 *
 * The file has the format of a segment. Nothing deletes it. Apache Kafka ignores files beside the folders of logs.
 */
import type { Offset } from "../../../core/base/ids.js"
import { type File, isFileRegion, type Payload } from "../../../core/env/env.js"
import { batchRecordCount, isControlBatch, isOldFormat } from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import { batchesIn } from "../../../core/protocol/record-batch.js"
import type { Partition } from "../partition.js"
import { readRemote } from "./remote-records.js"
import { Setback } from "./setback.js"
import type { MirrorHome } from "./step.js"

export const divergedSuffix = ".diverged"
const readBytes = 1 << 20
/** The file leaves this much of the disk to the logs, because records of the object store can exceed its size. */
const reservedShare = 0.02
const reservedBytesMax = 1 << 30
/** Leaves room for the other parts within the 255 bytes of a file name. */
const topicLengthMax = 180

/** Returns a sentence for the operator when the file is durable. Undefined: there are only markers, and no file. */
export async function saveDiverged(
  home: MirrorHome,
  partition: Partition,
  from: Offset,
  startsAgain: boolean,
): Promise<string | undefined> {
  const { disk, random, log: logger } = home.env
  const directory = home.directoryOf(partition)
  const first = Math.max(from, partition.logStartOffset)
  const end = partition.log.logEndOffset
  const unique = random.bytes(4).toString("hex")
  const path = `${directory}/${partition.topic.slice(0, topicLengthMax)}-${partition.partition}.${first}.${unique}${divergedSuffix}`
  const file = await disk.open(path, { exclusive: true })
  let records = 0
  try {
    const copied = await copyBatches(home, partition, first, end, file)
    await file.sync()
    await disk.syncDirectory(directory)
    records = copied
  } finally {
    await file.close()
    if (records === 0) await disk.unlink(path)
  }
  if (records === 0) return undefined
  logger.log("warn", "records that the source of a mirror lacks are saved", {
    partition: partition.name,
    records,
    path,
  })
  const why = startsAgain ? "were removed to copy the partition again" : "differed from the source"
  return `${records} records from offset ${first} on ${why}. The broker ${partition.leaderId} has saved them in ${path}.`
}

/** A remark that replaces `before`, and keeps the result of `saveDiverged` if `before` has one. */
export function withSavedFile(remark: string, before: string | null): string {
  const saved = before?.match(/\d+ records from offset \d+ on .*/)?.[0]
  return saved === undefined ? remark : `${remark} Before that, ${saved}`
}

/** Returns the number of records. */
async function copyBatches(
  home: MirrorHome,
  partition: Partition,
  from: Offset,
  end: Offset,
  file: File,
): Promise<number> {
  let records = 0
  let position = 0
  for (let offset = from; offset < end;) {
    const { free, total } = await home.env.disk.freeBytes(home.directoryOf(partition))
    if (free < Math.min(reservedBytesMax, total * reservedShare))
      throw new Setback(
        "final",
        `The broker ${partition.leaderId} has no room to save the records from offset ${from} on, which differ from the source. Free its disk and recover.`,
      )
    let read = await partition.log.read(offset, { maxBytes: readBytes, maxOffset: end })
    if (!read.ok && read.error === Errors.OFFSET_MOVED_TO_TIERED_STORAGE)
      read = await readRemote(home, partition, offset, readBytes)
    if (!read.ok) throw new Setback("counted", `The records that differ cannot be read: ${read.message}.`)
    const bytes = await bytesOf(read.payloads).finally(read.release)
    if (bytes.length === 0) break
    for (const { start } of batchesIn(bytes))
      records += isOldFormat(bytes, start) ? 1 : isControlBatch(bytes, start) ? 0 : batchRecordCount(bytes, start)
    await file.write([bytes], position)
    position += bytes.length
    offset = read.nextOffset
  }
  return records
}

async function bytesOf(payloads: readonly Payload[]): Promise<Buffer> {
  const parts: Uint8Array[] = []
  for (const payload of payloads) {
    if (!isFileRegion(payload)) {
      parts.push(payload)
      continue
    }
    const part = Buffer.allocUnsafe(payload.length)
    if ((await payload.file.read(part, 0, part.length, payload.position)) < part.length)
      throw new Setback("counted", "The records that differ cannot be read: a segment is too short.")
    parts.push(part)
  }
  return Buffer.concat(parts)
}
