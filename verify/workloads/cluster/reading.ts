/**
 * Checks fetched batches and adds their records to the history.
 *
 * The checks need no earlier operations: a batch is complete, its checksum is correct, the first one contains the
 * requested offset, and the others follow without gaps.
 */
import { crc32c } from "../../../src/core/base/crc32c.js"
import { batchBaseOffset, batchLastOffset, isControlBatch } from "../../../src/core/protocol/batch-header.js"
import { batchesIn, hasValidChecksum, recordsOf } from "../../../src/core/protocol/record-batch.js"
import type { ClusterModel, ClusterTopic } from "./model.js"

export interface ReadPart {
  readonly nextOffset: number
  readonly records: number
}

/** Adds the records from `position` on to the history of `reader`. Without records, `nextOffset` is `position`. */
export function takeIn(
  model: ClusterModel,
  topic: ClusterTopic,
  partition: number,
  reader: number,
  position: number,
  highWatermark: number,
  records: Buffer | null | undefined,
): ReadPart {
  const name = topic.partitionName(partition)
  const { history } = model
  let nextOffset = position
  let count = 0
  let isFirst = true
  try {
    for (const { start, end } of records == null ? [] : batchesIn(records)) {
      const baseOffset = batchBaseOffset(records!, start)
      const batchEndOffset = batchLastOffset(records!, start) + 1
      if (!hasValidChecksum(records!, start, end)) {
        model.violated(`fetched bytes never change: ${name}: the batch at offset ${baseOffset} has a wrong checksum`)
        break
      }
      if (isFirst ? baseOffset > position || batchEndOffset <= position : baseOffset !== nextOffset) {
        model.violated(
          `logs have no gaps (L3): ${name}: ${history.readers[reader]!.name} requested offset ${nextOffset} and received a batch that starts at ${baseOffset}`,
        )
        break
      }
      isFirst = false
      history.batch(topic.numberOf(partition), baseOffset, batchEndOffset, crc32c(records!, start, end))
      if (!isControlBatch(records!, start))
        for (const { offset, key } of recordsOf(records!, start)) {
          if (offset < position) continue
          history.read(reader, offset, key === null ? -1 : Number(key.toString("latin1")), highWatermark)
          count += 1
        }
      nextOffset = batchEndOffset
    }
  } catch (error) {
    model.violated(`fetched bytes can be decoded: ${name} at offset ${nextOffset}: ${String(error)}`)
  }
  model.counts.read += count
  return { nextOffset, records: count }
}
