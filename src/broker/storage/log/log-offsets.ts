/**
 * The offsets of one log, and all operations that change them.
 *
 * Each change checks the order: `syncedOffset <= flushedOffset, segmentOffset <= writtenOffset <= logEndOffset`, and
 * `logStartOffset <= highWatermark <= logEndOffset`. The recovery point and the last stable offset are computed within
 * these bounds.
 */
import { invariant } from "../../../core/base/assert.js"

export interface InitialOffsets {
  readonly logStartOffset: number
  readonly logEndOffset: number
  /** Default: the log's end. */
  readonly flushedOffset?: number
  readonly highWatermark: number
  /** -1: the log was never compacted. */
  readonly firstDirtyOffset?: number
  readonly remoteBelow?: number
}

export class LogOffsets {
  #logStartOffset: number
  #durableStartOffset: number
  #logEndOffset: number
  #writtenOffset: number
  #flushedOffset: number
  #segmentOffset: number
  #syncedOffset: number
  #highWatermark: number
  #firstDirtyOffset: number
  /** Number of truncations since the log was opened. */
  truncations = 0
  /** Records below it are only in the object store. It is the offset in `localStartFile`, or 0 without that file. */
  remoteBelow: number

  constructor(initial: InitialOffsets) {
    // The offsets come from checkpoint files, which have no checksum.
    const logStartOffset = Math.max(0, initial.logStartOffset)
    const logEndOffset = Math.max(0, initial.logEndOffset)
    const { flushedOffset = logEndOffset, highWatermark, firstDirtyOffset = -1 } = initial
    this.#firstDirtyOffset = firstDirtyOffset
    this.remoteBelow = initial.remoteBelow ?? 0
    this.#logStartOffset = logStartOffset
    this.#durableStartOffset = logStartOffset
    this.#logEndOffset = logEndOffset
    this.#writtenOffset = logEndOffset
    this.#flushedOffset = flushedOffset
    this.#segmentOffset = logEndOffset
    this.#syncedOffset = flushedOffset
    this.#highWatermark = Math.max(this.localStartOffset, Math.min(highWatermark, logEndOffset))
    this.#check()
  }

  /** An `invariant` whose message has the offsets. It builds the text only for a violation. */
  assert(holds: boolean, meaning: string): void {
    if (!holds) invariant(holds, `${meaning} (${this.describe()})`)
  }

  protected describe(): string {
    return `start ${this.#logStartOffset}, high watermark ${this.#highWatermark}, synced ${this.#syncedOffset}, flushed ${this.#flushedOffset}, in segments ${this.#segmentOffset}, written ${this.#writtenOffset}, end ${this.#logEndOffset}`
  }

  #check(): void {
    this.assert(this.#syncedOffset <= this.#flushedOffset, "synced records must count as flushed")
    this.assert(this.#syncedOffset <= this.#segmentOffset, "synced records must be in their segments")
    this.assert(this.#flushedOffset <= this.#writtenOffset, "flushed records must be written")
    this.assert(this.#segmentOffset <= this.#writtenOffset, "records in segments must count as written")
    this.assert(this.#writtenOffset <= this.#logEndOffset, "written records must be in the log")
    this.assert(this.#highWatermark <= this.#logEndOffset, "committed records must be in the log")
    this.assert(this.#logStartOffset <= this.#highWatermark, "only committed records may be deleted")
  }

  /** First offset that can be read. */
  get logStartOffset(): number {
    return this.#logStartOffset
  }

  /** First offset that can be read from the disk. */
  get localStartOffset(): number {
    return Math.max(this.#logStartOffset, this.remoteBelow)
  }

  /** Records below it stay deleted after a restart. */
  get durableStartOffset(): number {
    return Math.min(this.#durableStartOffset, this.#logStartOffset)
  }

  /** Offset of the next record. All earlier records are at least in memory. */
  get logEndOffset(): number {
    return this.#logEndOffset
  }

  /** Records below it are in their segments or accepted by the journal. They cannot be undone. */
  get writtenOffset(): number {
    return this.#writtenOffset
  }

  /** Records below it are on the disk, with everything that is needed to find them. */
  get flushedOffset(): number {
    return this.#flushedOffset
  }

  /** Records below it are in the files of their segments. All later ones are in memory. */
  get segmentOffset(): number {
    return this.#segmentOffset
  }

  /** Records below it are on the disk without the journal. */
  get syncedOffset(): number {
    return this.#syncedOffset
  }

  get highWatermark(): number {
    return this.#highWatermark
  }

  /**
   * Records below it were compacted. -1: the topic never had the policy `compact`, and no mirror has left a gap in the
   * offsets.
   */
  get firstDirtyOffset(): number {
    return this.#firstDirtyOffset
  }

  /** The log may have gaps from now on, also after its policy changes. */
  mayBeCompacted(): void {
    if (this.#firstDirtyOffset < 0) this.#firstDirtyOffset = 0
  }

  cleanedTo(offset: number): void {
    this.assert(offset <= this.#logEndOffset, "compacted records must be in the log")
    this.#firstDirtyOffset = offset
  }

  appendedTo(endOffset: number): void {
    this.assert(endOffset >= this.#logEndOffset, "an append must not shorten a log")
    this.#logEndOffset = endOffset
    this.#check()
  }

  wroteTo(offset: number): void {
    this.assert(offset >= this.#writtenOffset, "only a truncation removes written records")
    this.#writtenOffset = offset
    this.#check()
  }

  wroteSegmentTo(offset: number): void {
    this.assert(offset >= this.#segmentOffset, "segments must be written in order")
    this.#segmentOffset = offset
    this.#writtenOffset = Math.max(this.#writtenOffset, offset)
    this.#check()
  }

  syncedTo(offset: number): void {
    this.#syncedOffset = Math.max(this.#syncedOffset, Math.min(offset, this.#segmentOffset))
    this.flushedTo(this.#syncedOffset)
  }

  flushedTo(offset: number): void {
    this.#flushedOffset = Math.max(this.#flushedOffset, Math.min(offset, this.#writtenOffset))
    this.#check()
  }

  /** Undoes appends that neither a segment nor the journal has. */
  undoUnwritten(): void {
    this.#logEndOffset = this.#writtenOffset
    // Deleted records can be unwritten too. New records must not get offsets below the start.
    this.#logStartOffset = Math.min(this.#logStartOffset, this.#logEndOffset)
    this.lowerHighWatermark(this.#logEndOffset)
  }

  setHighWatermark(offset: number): void {
    this.#highWatermark = Math.max(this.#logStartOffset, Math.min(offset, this.#logEndOffset))
    this.#check()
  }

  lowerHighWatermark(offset: number): void {
    this.setHighWatermark(Math.min(this.#highWatermark, offset))
  }

  raiseStart(offset: number): void {
    this.assert(offset >= this.#logStartOffset, "deleted records must stay deleted")
    this.#logStartOffset = offset
    this.#check()
  }

  /** The checkpoint of the log directory has this start offset. */
  startIsDurable(offset: number): void {
    this.#durableStartOffset = offset
  }

  /** The files change from this offset on, so a recovery must check them. */
  distrustFrom(offset: number): void {
    this.#flushedOffset = Math.min(this.#flushedOffset, offset)
    this.#syncedOffset = Math.min(this.#syncedOffset, offset)
    this.#firstDirtyOffset = Math.min(this.#firstDirtyOffset, offset)
    this.truncations++
    this.#check()
  }

  #endAt(offset: number): void {
    this.#logEndOffset = this.#writtenOffset = this.#flushedOffset = this.#segmentOffset = this.#syncedOffset = offset
  }

  truncatedTo(endOffset: number): void {
    this.assert(endOffset <= this.#logEndOffset, "a truncation must not extend a log")
    this.#endAt(endOffset)
    this.#logStartOffset = Math.min(this.#logStartOffset, endOffset)
    this.lowerHighWatermark(endOffset)
  }

  /** The log has no local records and continues at this offset. */
  restartedAt(offset: number, logStartOffset = offset): void {
    this.#logStartOffset = logStartOffset
    this.#durableStartOffset = logStartOffset
    this.#endAt(offset)
    this.#highWatermark = offset
    this.#check()
  }
}
