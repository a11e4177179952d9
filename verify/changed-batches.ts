/** Remembers the batches that a fault has changed on a simulated disk, so that checkers can read them as written. */
import type { Inode } from "../src/core/sim/inode.js"

export interface ChangedBatch {
  readonly file: Inode
  readonly from: number
  readonly written: Buffer
  readonly changed: Buffer
}

const byFile = new WeakMap<Inode, ChangedBatch[]>()

export function noteChange(batch: ChangedBatch): void {
  byFile.set(batch.file, [...(byFile.get(batch.file) ?? []), batch])
}

export const isStillChanged = ({ file, from, changed }: ChangedBatch): boolean =>
  from + changed.length <= file.size && file.view(from, from + changed.length).equals(changed)

/** The bytes of a file from the start of a batch up to `to`, which is within that batch. */
export function asWritten(file: Inode, from: number, to: number): Buffer {
  const batch = byFile.get(file)?.find((each) => each.from === from && isStillChanged(each))
  return batch?.written.subarray(0, to - from) ?? file.view(from, to)
}

/** The batch was synced before its change, and its repair is written but not synced yet. */
export const isBeingRepaired = (file: Inode, from: number, to: number): boolean =>
  (byFile.get(file) ?? []).some(
    (each) => each.from === from && file.hasOnDisk(each.changed, from) && file.view(from, to).equals(each.written),
  )
