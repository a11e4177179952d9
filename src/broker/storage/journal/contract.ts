/** Declares the limits of a journal, and what it needs from its directory and its logs. */
import type { Env } from "../../../core/env/env.js"
import type { WritePath } from "../directory/write-path.js"

const [KiB, MiB] = [1024, 1024 * 1024]

export const journalLimits = {
  /** A new file is as large as all others together, within these limits. */
  fileBytesMin: 256 * KiB,
  fileBytesMax: 8 * MiB,
  /** All files together. This also limits the time of a replay. */
  bytesMax: 256 * MiB,
  diskShareMax: 0.03,
  roundBytesMax: 2 * MiB,
  /** A checkpoint begins when the full files have this size for each log with entries, or the maximum. */
  checkpointBytesPerLog: MiB,
  checkpointBytesMax: 64 * MiB,
  /** A checkpoint begins at least this often. A journal that has filled no file in this time gives its space back. */
  checkpointIntervalMs: 60_000,
  /** The segment of a log gets its backlog at this size or age, or if all backlogs need more than this memory. */
  backlogBytesPerLog: 256 * KiB,
  backlogMs: 5000,
  backlogBytes: 32 * MiB,
  /** A log is synced at this size without a checkpoint. Rounds would wait for the bytes of a larger sync. */
  unsyncedBytesPerLog: MiB,
}

export type JournalLimits = typeof journalLimits

/** For the simulator, whose runs are too short to reach the real limits. */
export const smallJournalLimits: JournalLimits = {
  fileBytesMin: 16 * KiB,
  fileBytesMax: 32 * KiB,
  bytesMax: 160 * KiB,
  diskShareMax: 0.03,
  roundBytesMax: 8 * KiB,
  checkpointBytesPerLog: 32 * KiB,
  checkpointBytesMax: 64 * KiB,
  checkpointIntervalMs: 3000,
  backlogBytesPerLog: 8 * KiB,
  backlogMs: 1000,
  backlogBytes: 32 * KiB,
  unsyncedBytesPerLog: 32 * KiB,
}

export interface JournalHome {
  readonly env: Env
  readonly path: string
  readonly full: boolean
  readonly writePath: Pick<WritePath, "awaits">
  /** If the disk is only full, the directory refuses appends. Otherwise it fails, and stops the journal. */
  reportFailure(error: unknown): void
  /** A round that began at this monotonic time is on the disk. */
  synced(sinceMs: number): void
}

export interface JournaledLog {
  /** Name of the log's folder. */
  readonly folder: string
  /** Size of the entries that wait for the journal. 0: there are none. */
  readonly offeredBytes: number
  /** The end of the records that the journal has accepted. */
  readonly journaledOffset: number
  /** The answer to `Journal.offer`. If true, the log calls `Journal.add`. If false, it writes to its segment. */
  admitted(isAdmitted: boolean): void
  /** The entries with the records below `offset` are on the disk. */
  journaledTo(offset: number): void
  /** Begins to write the backlog to the segments. */
  writeBacklog(): void
  /** Resolves with true when the accepted records below `offset` are in synced segments. False: not possible now. */
  syncJournaled(offset: number): Promise<boolean>
}
