/**
 * Stores the producers' state inside the active segment at checkpoints, so that a start after a crash and a truncation
 * replay only the latest batches.
 *
 * The files are not synced. One that a power cut has torn fails its checksum, and the one before it is used. All
 * methods are to be called in the log's queue, except `undone`.
 */
import { isMissing, type LogCommon } from "../log/log-common.js"
import { floorSegment, type Segment, segmentName, segmentSuffixes } from "../segment/segment.js"

/** The least number of appended bytes between two snapshots. */
export const snapshotEveryBytes = 256 * 1024
/** With many producers there are more bytes between them, so that snapshots are a small part of what is written. */
const bytesPerProducer = 1024
const keptSnapshots = 2

interface Place {
  readonly segment: Segment
  readonly size: number
  readonly truncations: number
}

export class InnerSnapshots {
  /** Offsets of the files that this object has not written. They may be synced, so only a synced one replaces them. */
  #inherited: readonly number[]
  /** Oldest first. */
  #own: readonly number[] = []
  /** At the last checkpoint. */
  #lastEndOffset = -1
  #stored: Place | undefined
  #taken: (Place & { readonly offset: number; readonly bytes: Buffer }) | undefined

  /** `found`: the offsets of all snapshots in the folder. */
  constructor(
    private readonly common: LogCommon,
    found: readonly number[],
  ) {
    this.#inherited = this.#inner(found)
    if (found.includes(common.logEndOffset)) this.#stored = this.#end
  }

  /** The caller has written a synced snapshot. */
  synced(offset: number): void {
    this.#taken = undefined
    this.#own = this.#own.filter((each) => each !== offset)
    this.#inherited = [...this.#inherited, offset]
  }

  /** Copies the state if enough has been appended, or the appends have ended. True: a copy waits for `store`. */
  take(): boolean {
    if (this.#isValid(this.#taken)) return true
    const { active, producers, logEndOffset: offset, home } = this.common
    const newBytes = active.size - (this.#isValid(this.#stored) ? this.#stored!.size : 0)
    const hasBecomeIdle = newBytes > 0 && offset === this.#lastEndOffset && producers.size > 0
    this.#lastEndOffset = offset
    const isDue =
      (hasBecomeIdle && producers.size * bytesPerProducer <= snapshotEveryBytes) ||
      newBytes >= Math.max(snapshotEveryBytes, producers.size * bytesPerProducer) ||
      (newBytes > 0 && home.env.buggify?.("early producer snapshot", 0.5) === true)
    const isNew = isDue && !this.#inherited.includes(offset)
    this.#taken = isNew ? { ...this.#end, offset, bytes: producers.encodeSnapshot() } : undefined
    return isNew
  }

  /** A full disk has undone appends, which the copy may include. */
  undone(): void {
    this.#taken = undefined
  }

  /**
   * Writes the copy if its records are committed: a snapshot does not have the transactions whose markers wait for
   * that. The caller has stored the aborted transactions since `take`, because a start does not find these again.
   */
  async store(): Promise<void> {
    const taken = this.#taken
    const { home, highWatermark, writtenOffset } = this.common
    if (taken === undefined || !this.#isValid(taken) || taken.offset > Math.min(highWatermark, writtenOffset)) return
    const { offset, bytes, ...place } = taken
    const temporary = `${this.#pathOf(offset)}.tmp`
    const file = await home.env.disk.open(temporary, { create: true })
    await file.write([bytes], 0).finally(() => file.close())
    await home.env.disk.rename(temporary, this.#pathOf(offset))
    this.#taken = undefined
    this.#stored = place
    const all = [...this.#own.filter((each) => each < offset), offset]
    this.#own = all.slice(-keptSnapshots)
    await this.#remove(all.slice(0, -keptSnapshots))
  }

  /** Removes the files that a synced snapshot at the start of a segment replaces. */
  async removeBelow(offset: number): Promise<void> {
    const going = [...this.#inherited, ...this.#own].filter((each) => each < offset)
    this.#inherited = this.#inherited.filter((each) => each > offset)
    this.#own = this.#own.filter((each) => each > offset)
    await this.#remove(going)
  }

  get #end(): Place {
    const { active, truncations } = this.common
    return { segment: active, size: active.size, truncations }
  }

  #isValid(place: Place | undefined): boolean {
    return place?.segment === this.common.active && place.truncations === this.common.truncations
  }

  /** The snapshot at the start of a segment is removed with the segment. */
  #inner(offsets: readonly number[]): number[] {
    const { segments } = this.common
    return offsets.filter((offset) => segments[floorSegment(segments, offset)]?.baseOffset !== offset)
  }

  async #remove(offsets: readonly number[]): Promise<void> {
    for (const offset of this.#inner(offsets))
      await this.common.home.env.disk.unlink(this.#pathOf(offset)).catch((error: unknown) => {
        if (!isMissing(error)) throw error
      })
  }

  #pathOf(offset: number): string {
    return `${this.common.path}/${segmentName(offset)}${segmentSuffixes.snapshot}`
  }
}
