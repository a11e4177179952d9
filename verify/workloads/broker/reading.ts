/**
 * Checks fetched batches, and adds them and their records to the history.
 *
 * The checks need no earlier observations: a batch is complete, its checksum is correct, the first one contains the
 * requested offset, and the others follow without gaps.
 */
import { crc32c } from "../../../src/core/base/crc32c.js"
import { batchBaseOffset, batchLastOffset } from "../../../src/core/protocol/batch-header.js"
import { batchesIn, hasValidChecksum, recordsOf } from "../../../src/core/protocol/record-batch.js"
import type { Model, ReadableRecord, TopicModel } from "./model.js"

export interface ReadPart {
  readonly nextOffset: number
  readonly bytes: number
  readonly records: readonly ReadableRecord[]
}

/** Adds the records from `position` on to the observations of `reader`. Without records, `nextOffset` is `position`. */
export function takeIn(
  model: Model,
  topic: TopicModel,
  partition: number,
  reader: string,
  position: number,
  highWatermark: number,
  records: Buffer | null | undefined,
): ReadPart {
  const name = topic.partitionName(partition)
  const taken: ReadableRecord[] = []
  let nextOffset = position
  let bytes = 0
  try {
    for (const { start, end } of records == null ? [] : batchesIn(records)) {
      const baseOffset = batchBaseOffset(records!, start)
      const batchEndOffset = batchLastOffset(records!, start) + 1
      if (!hasValidChecksum(records!, start, end)) {
        model.violated(`fetched bytes never change: ${name}: the batch at offset ${baseOffset} has a wrong checksum`)
        break
      }
      if (bytes === 0 ? baseOffset > position || batchEndOffset <= position : baseOffset !== nextOffset) {
        model.violated(
          `logs have no gaps: ${name}: ${reader} requested offset ${nextOffset} and received a batch that starts at ${baseOffset}`,
        )
        break
      }
      const hash = crc32c(records!, start, end)
      model.history.observe({
        kind: "batch",
        partition: name,
        baseOffset,
        nextOffset: batchEndOffset,
        hash,
        highWatermark,
      })
      for (const { offset, timestamp, key } of recordsOf(records!, start)) {
        if (offset < position) continue
        const value = key?.toString("latin1") ?? "nothing"
        model.history.observe({ kind: "read", reader, partition: name, offset, value })
        topic.unconfirmedOf(partition).confirmed(value)
        taken.push({ offset, timestamp })
      }
      nextOffset = batchEndOffset
      bytes += end - start
    }
  } catch (error) {
    model.violated(`fetched bytes can be decoded: ${name} at offset ${nextOffset}: ${String(error)}`)
  }
  model.counts.read += taken.length
  return { nextOffset, bytes, records: taken }
}
