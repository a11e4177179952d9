/**
 * Scans the end of a log at a start, and passes the batches with a wrong checksum that another replica can repair.
 *
 * So the log stays online, and its intact batches can repair other replicas in turn. Nothing may depend on the content
 * of such a batch: it must fit between its neighbours, and a producer snapshot must include it if it has a producer.
 */
import type { File } from "../../../core/env/env.js"
import {
  batchBaseOffset,
  batchLastOffset,
  batchProducerId,
  isOldFormat,
  setInt64,
} from "../../../core/protocol/batch-header.js"
import { checksumProblem, type ScanOptions, type ScanResult, scanBatches } from "../segment/batch-scan.js"

const maxTimestampAt = 35

export interface RepairableBelow {
  /** Batches that end below this offset may be passed. 0: none. */
  readonly offset: number
  /** The same for the batches of producers with an id. */
  readonly producersOffset: number
}

/** As `scanBatches`. A passed batch is given to `onPassed` by its base offset, and to `visit` without a timestamp. */
export async function scanPastRepairable(
  file: Pick<File, "read">,
  options: ScanOptions,
  below: RepairableBelow,
  visit: (bytes: Buffer, at: number, position: number, size: number) => boolean,
  onPassed?: (offset: number) => void,
): Promise<ScanResult> {
  const after = ({ position, nextOffset }: ScanResult): ScanOptions => ({
    ...options,
    from: position,
    fromOffset: nextOffset,
  })
  let scan = await scanBatches(file, options, visit)
  while (scan.problem === checksumProblem) {
    const { position: start } = scan
    const passed = await scanBatches(file, { ...after(scan), checkCrc: false }, (bytes, at, position, size) => {
      const endOffset = batchProducerId(bytes, at) === -1 ? below.offset : below.producersOffset
      if (position !== start || batchLastOffset(bytes, at) >= endOffset) return false
      onPassed?.(batchBaseOffset(bytes, at))
      if (!isOldFormat(bytes, at)) setInt64(bytes, at + maxTimestampAt, -1)
      return visit(bytes, at, position, size)
    })
    // Without a valid header behind it, its length may be wrong.
    if (passed.position === start || passed.problem !== undefined) return scan
    scan = await scanBatches(file, after(passed), visit)
  }
  return scan
}
