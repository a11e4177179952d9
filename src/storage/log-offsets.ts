/**
 * The offsets of one log, and all operations that change them.
 *
 * Invariants, except during a truncation: `syncedOffset <= flushedOffset, segmentOffset <= writtenOffset <=
 * logEndOffset`, and `logStartOffset <= highWatermark <= logEndOffset`.
 */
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
    const { logStartOffset, logEndOffset, flushedOffset = logEndOffset, highWatermark, firstDirtyOffset = -1 } = initial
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
    this.#firstDirtyOffset = offset
  }

  appendedTo(endOffset: number): void {
    this.#logEndOffset = endOffset
  }

  wroteTo(offset: number): void {
    this.#writtenOffset = offset
  }

  wroteSegmentTo(offset: number): void {
    this.#segmentOffset = offset
    this.#writtenOffset = Math.max(this.#writtenOffset, offset)
  }

  syncedTo(offset: number): void {
    this.#syncedOffset = Math.max(this.#syncedOffset, Math.min(offset, this.#segmentOffset))
    this.flushedTo(this.#syncedOffset)
  }

  flushedTo(offset: number): void {
    this.#flushedOffset = Math.max(this.#flushedOffset, Math.min(offset, this.#writtenOffset))
  }

  /** Undoes appends that neither a segment nor the journal has. */
  undoUnwritten(): void {
    this.#logEndOffset = this.#writtenOffset
    this.lowerHighWatermark(this.#logEndOffset)
  }

  setHighWatermark(offset: number): void {
    this.#highWatermark = Math.max(this.#logStartOffset, Math.min(offset, this.#logEndOffset))
  }

  lowerHighWatermark(offset: number): void {
    this.#highWatermark = Math.min(this.#highWatermark, offset)
  }

  raiseStart(offset: number): void {
    this.#logStartOffset = offset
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
  }

  #endAt(offset: number): void {
    this.#logEndOffset = this.#writtenOffset = this.#flushedOffset = this.#segmentOffset = this.#syncedOffset = offset
  }

  truncatedTo(endOffset: number): void {
    this.#endAt(endOffset)
    this.lowerHighWatermark(endOffset)
    this.#logStartOffset = Math.min(this.#logStartOffset, endOffset)
  }

  /** The log has no local records and continues at this offset. */
  restartedAt(offset: number, logStartOffset = offset): void {
    this.#logStartOffset = logStartOffset
    this.#durableStartOffset = logStartOffset
    this.#endAt(offset)
    this.#highWatermark = offset
  }
}
