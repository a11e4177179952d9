/**
 * Derives what one broker may use of a disk for its background work and its journal.
 *
 * The limits are those of a disk, and each broker of a node has a log directory on it. So they get equal shares.
 */
import { sizeUnits } from "../../../core/base/units.js"
import { type JournalLimits, journalLimits } from "../journal/contract.js"
import { type RemovalLimits, removalLimits } from "../space/removals.js"
import { writePathLimits } from "./write-path.js"

const MiB = sizeUnits.mib!

export interface DiskBudgets {
  /** The part of `ottla.log.check.bytes.per.second`, at most 1. */
  readonly checkShare: number
  readonly removal: RemovalLimits
  readonly journal: JournalLimits
  /** The disk counts as busy when the broker's producers wait for so many bytes at once. */
  readonly busyBytes: number
}

/** `brokers`: how many share the disk. */
export function diskBudgets(brokers: number): DiskBudgets {
  const { fileBytesMax, bytesMax, diskShareMax, roundBytesMax, checkpointBytesMax } = journalLimits
  return {
    checkShare: 1 / brokers,
    busyBytes: Math.max(writePathLimits.busyShareBytesMin, writePathLimits.busyBytesMin / brokers),
    removal: { ...removalLimits, pauseMs: brokers * removalLimits.pauseMs },
    journal: {
      ...journalLimits,
      // A file must take the largest round.
      fileBytesMax: Math.max(roundBytesMax, MiB * Math.floor(fileBytesMax / brokers / MiB)),
      bytesMax: bytesMax / brokers,
      diskShareMax: diskShareMax / brokers,
      checkpointBytesMax: checkpointBytesMax / brokers,
    },
  }
}
