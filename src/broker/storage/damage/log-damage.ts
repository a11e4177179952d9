/**
 * Finds and remembers the damage in one log, and overwrites it with the original batches.
 *
 * A check runs beside truncations, deletions and compaction, which can make it fail. So a problem counts only when a
 * second check in the log's queue of background work has confirmed it. All methods reject with DiskError.
 */
import { DiskError, type File } from "../../../core/env/env.js"
import { batchLastOffset, batchMaxTimestamp } from "../../../core/protocol/batch-header.js"
import { UnreadableBlock } from "../files/resource-errors.js"
import { isMissing, type LogCommon } from "../log/log-common.js"
import type { ReadPositions } from "../log/read-positions.js"
import { floorSegment, type Segment, segmentSuffixes } from "../segment/segment.js"
import type { SegmentIndexes } from "../segment/segment-indexes.js"
import { type Checked, type CheckedSegment, checkBatches, locateDamage } from "./batch-check.js"
import { mediumFile } from "./medium-file.js"
import { originalBatches } from "./original-batches.js"
import type { Damage } from "./segment-checks.js"
import type { SegmentFile } from "./segment-file.js"

/** Damaged places of one segment. The last one reaches to the segment's end. */
export const damagesPerSegmentMax = 64
/** Bytes of one step of `checkFrom`. */
export const pieceBytes = 1024 * 1024

const missingFile = "the file is missing"

export interface LocatedDamage {
  readonly segment: Segment
  readonly damage: Damage
}

/** Where `checkFrom` continues. The other fields only save a search. */
export interface CheckCursor {
  readonly offset: number
  readonly segment?: Segment
  readonly position?: number
  readonly generation?: number
}

export class LogDamage {
  /** Increases with each write of `restore`. */
  repairs = 0
  /** The first batch that the start has passed in spite of its checksum. Its segment lacks its timestamp. */
  passedOffset: number | undefined
  readonly #damaged = new Set<Segment>()
  readonly #locating = new Map<Segment, { readonly positions: Set<number>; readonly done: Promise<void> }>()

  constructor(
    private readonly common: LogCommon,
    private readonly indexes: SegmentIndexes,
    private readonly positions: ReadPositions,
  ) {
    common.foundUnreadable = (segment, position) => void this.locateUnreadable(segment, position)
  }

  /**
   * Notes the damage around a byte that the disk cannot read. Never rejects. A search that is waiting or running serves
   * all blocks of its segment, also those that it finds itself.
   */
  locateUnreadable(segment: Segment, position: number): Promise<void> {
    const running = this.#locating.get(segment)
    if (running !== undefined) {
      running.positions.add(position)
      return running.done
    }
    const positions = new Set([position])
    const locate = async (): Promise<void> => {
      const { checks } = segment
      const isUnknown = (at: number): boolean =>
        checks.hasUnreadable(at, at + 1) && !checks.damages.some((each) => each.position <= at && at < each.end)
      for (const at of positions)
        while (isUnknown(at)) if ((await this.#confirm(segment, at, at + 1, false)) === undefined) break
    }
    const done = this.common
      .serially(() => locate().finally(() => this.#locating.delete(segment)))
      .catch((error: unknown) => {
        if (!(error instanceof DiskError)) return this.common.home.fail(error)
        const fields = { log: this.common.name, error: error.message }
        this.common.home.env.log.log("error", "the records in an unreadable block cannot be determined", fields)
      })
    this.#locating.set(segment, { positions, done })
    return done
  }

  /** The known damage in records that are not deleted, in the order of the offsets. */
  list(): LocatedDamage[] {
    const { segments, localStartOffset } = this.common
    for (const segment of this.#damaged)
      if (segment.checks.damages.length === 0 || !segments.includes(segment)) this.#damaged.delete(segment)
    return [...this.#damaged]
      .flatMap((segment) => segment.checks.damages.map((damage) => ({ segment, damage })))
      .filter(({ damage }) => damage.endOffset > localStartOffset)
      .sort((a, b) => a.damage.offset - b.damage.offset)
  }

  /** Whether a repair may still change records in `[from, to)`. */
  awaitsRepair(from: number, to: number): boolean {
    return this.list().some(({ damage }) => !damage.isLost && damage.offset < to && damage.endOffset > from)
  }

  /** Whether a repair may still show that a segment has later records than it seems to have. */
  get hidesTimestamp(): boolean {
    return this.passedOffset !== undefined && this.awaitsRepair(this.passedOffset, Number.POSITIVE_INFINITY)
  }

  describe({ segment, damage }: LocatedDamage): string {
    const place = `offset ${damage.offset} (byte ${damage.position} of ${this.pathOf(segment)})`
    return `${this.common.name} is damaged at ${place}: ${damage.problem}`
  }

  /** Checks the batches that begin in `[from, until)`, and trusts them or notes their first damage. */
  async check(segment: Segment, file: SegmentFile, from: number, until: number): Promise<void> {
    const { generation } = this.positions
    const { problem, position, previous = from } = await checkBatches(await this.#view(segment, file), from, until)
    if (problem !== undefined) await this.common.serially(() => this.#confirm(segment, from, until, false))
    else if (generation === this.positions.generation)
      segment.checks.trust(from, position > until ? previous : position, this.common.home.env.clock.monotonicMs())
  }

  /** Removes the damage "the file is missing", because the file of the segment has been opened. */
  fileIsPresent({ checks }: Segment): void {
    if (checks.damages[0]?.problem === missingFile) checks.remove(checks.damages[0])
  }

  /** Finds all damage in a part of a segment. To be called in the log's queue. Headers show all wrong offsets. */
  async findInQueue(segment: Segment, from: number, until: number, reads: "headers" | "records"): Promise<void> {
    await this.common.withFile(segment, async (file) => {
      for (let start = from; ;) {
        const checked = await checkBatches(await this.#view(segment, file), start, until, reads === "records")
        if (checked.problem === undefined) return
        const damage = await this.#confirm(segment, checked.previous!, checked.position + 1, false)
        if (damage === undefined) return
        start = damage.position
      }
    })
  }

  /** Checks the headers of the segment with this offset, for a reader of its file that checks only checksums. */
  checkHeaders(offset: number): Promise<void> {
    return this.common.serially(async () => {
      const segment = this.common.segments[floorSegment(this.common.segments, offset)]
      if (segment === undefined || this.common.closing) return
      await this.findInQueue(segment, 0, Number.POSITIVE_INFINITY, "headers")
    })
  }

  /** A reader has not found the file of the segment. */
  async checkPresence(segment: Segment): Promise<void> {
    await this.common.serially(() => this.#confirm(segment, 0, 0, false))
  }

  /** Finds all damage in the records `[from, to)`. It ends early if the log is closed. */
  async checkRange(from: number, to: number): Promise<void> {
    for (let cursor: CheckCursor | undefined = { offset: from }; cursor !== undefined && cursor.offset < to;)
      cursor = (await this.checkFrom(cursor, false)).next
  }

  /**
   * Checks the next piece of the log, whether or not it is trusted. `fromMedium`: synced bytes are read past the page
   * cache. Without `next`, the log has no more records in its files.
   */
  async checkFrom(cursor: CheckCursor, fromMedium: boolean): Promise<{ bytes: number; next?: CheckCursor }> {
    const { common } = this
    const offset = Math.max(cursor.offset, common.localStartOffset)
    if (offset >= common.segmentOffset || common.closing || common.offlineReason !== undefined) return { bytes: 0 }
    const slot = Math.max(0, floorSegment(common.segments, offset))
    const segment = common.segments[slot]
    // The log is being emptied.
    if (segment === undefined) return { bytes: 0 }
    const followingOffset = common.segments[slot + 1]?.baseOffset
    const afterSegment = followingOffset === undefined ? {} : { next: { offset: followingOffset } }
    if (segment.size >= 0 && segment.writtenBytes === 0 && segment.size > 0) return { bytes: 0 }
    const { generation } = this.positions
    const check = async (file: SegmentFile): Promise<{ bytes: number; next?: CheckCursor }> => {
      const view = await this.#view(segment, file)
      const isSame = cursor.segment === segment && cursor.generation === generation && cursor.offset === offset
      const from = isSame ? cursor.position! : await view.index.positionFor(offset - 1)
      const until = Math.min(view.end, from + pieceBytes)
      const isSynced =
        view.endOffset <= common.syncedOffset || until < (await view.index.positionFor(common.syncedOffset - 1))
      const usesMedium = fromMedium && isSynced
      const checked: Checked = await checkBatches(usesMedium ? this.#onMedium(view, segment, file) : view, from, until)
      const bytes = checked.position - from
      if (checked.problem !== undefined) {
        const damage = await common.serially(() => this.#confirm(segment, checked.position, until, usesMedium))
        // The next check passes known damage. Without damage, the index or the log has changed.
        if (damage !== undefined) return { bytes, next: cursor }
        if (generation !== this.positions.generation) return { bytes, next: { offset } }
        await common.serially(() => this.#rebuildIndex(segment))
        return { bytes, next: { offset, segment, position: 0, generation } }
      }
      if (checked.position >= view.end) return { bytes, ...afterSegment }
      return { bytes, next: { offset: checked.nextOffset, segment, position: checked.position, generation } }
    }
    try {
      return await common.withFile(segment, check)
    } catch (error) {
      if (!isMissing(error)) throw error
      await this.checkPresence(segment)
      return { bytes: 0, ...(common.segments.includes(segment) ? afterSegment : { next: { offset } }) }
    }
  }

  /**
   * Overwrites the start of the damage with those of `copies` that are its originals, and syncs them. What remains
   * becomes new damage. False: nothing was written. Intact bytes keep their value, so a crash makes nothing worse.
   */
  restore({ segment, damage }: LocatedDamage, copies: Buffer): Promise<boolean> {
    const { common } = this
    return common.serially(async () => {
      if (!this.#isServed(segment) || !segment.checks.damages.includes(damage)) return false
      if (damage.end === damage.position) return false
      const isWritten = await common.withFile(segment, async (file) => {
        const stored = Buffer.alloc(Math.min(damage.end - damage.position, copies.length))
        await file.readRemains(stored, damage.position)
        const originals = originalBatches(
          { ...damage, stored, epochs: common.epochs, isGapless: common.gapless },
          copies,
        )
        // To write a part of a block, the system would have to read the rest of it.
        const dividesBlock = (at: number): boolean => segment.checks.hasUnreadable(at, at)
        let end = originals.reduce((sum, { length }) => sum + length, damage.position)
        while (originals.length > 0 && dividesBlock(end)) end -= originals.pop()!.length
        if (originals.length === 0 || dividesBlock(damage.position)) return false
        common.changed()
        try {
          await file.write([Buffer.concat(originals)], damage.position)
          await file.sync()
        } catch (error) {
          common.workFailed(error)
          throw error
        }
        segment.checks.forgetUnreadable(damage.position, end)
        for (const batch of originals) segment.noteTimestamp(batchMaxTimestamp(batch), batchLastOffset(batch))
        return true
      })
      if (!isWritten) return false
      // Readers wait for the damage until its rest is known.
      const view = (file: File) => this.#view(segment, file, damage)
      const rest = await common.withFile(segment, async (file) =>
        locateDamage(await view(file), damage.position, damage.end),
      )
      if (rest?.position === damage.position) return false
      segment.checks.remove(damage)
      this.positions.clear()
      this.repairs++
      if (rest !== undefined) this.#add(segment, rest)
      return true
    })
  }

  #isServed(segment: Segment): boolean {
    const { closing, offlineReason, segments } = this.common
    return !closing && offlineReason === undefined && segments.includes(segment)
  }

  async #rebuildIndex(segment: Segment): Promise<void> {
    if (this.#isServed(segment) && segment.sealed)
      await this.common.withFile(segment, (file) => this.indexes.rebuild(segment, file))
  }

  /** To be called in the log's queue. Returns the new damage. */
  async #confirm(segment: Segment, from: number, until: number, onMedium: boolean): Promise<Damage | undefined> {
    if (!this.#isServed(segment)) return undefined
    const locate = async (file: SegmentFile): Promise<Damage | undefined> => {
      const view = await this.#view(segment, file)
      const damage = await locateDamage(onMedium ? this.#onMedium(view, segment, file) : view, from, until)
      if (damage === undefined || view.damages.length < damagesPerSegmentMax - 1) return damage
      segment.checks.truncatedTo(damage.position)
      return { ...damage, end: view.end, endOffset: view.endOffset }
    }
    const damage = await this.common.withFile(segment, locate).catch((error: unknown): Damage | undefined => {
      // Such a block ends the check only if the index must be built again. Then no batch can be found.
      const isUnindexed = error instanceof UnreadableBlock
      if (!isMissing(error) && !isUnindexed) throw error
      const problem = isUnindexed
        ? `the index is missing, and the disk cannot read byte ${error.position}`
        : missingFile
      const [offset, endOffset] = [segment.baseOffset, this.#endOffsetOf(segment)]
      if (segment.checks.damages.some((each) => each.offset === offset && each.endOffset === endOffset))
        return undefined
      segment.checks.truncatedTo(0)
      return { position: 0, end: 0, offset, endOffset, problem, isMisplaced: true, isLost: false }
    })
    if (damage !== undefined) this.#add(segment, damage)
    return damage
  }

  #add(segment: Segment, damage: Damage): void {
    const { listener, home } = this.common
    segment.checks.add(damage)
    this.#damaged.add(segment)
    this.positions.clear()
    home.env.log.log("error", this.describe({ segment, damage }))
    damage.isLost = listener.seeksRepair?.() !== true
  }

  async #view(segment: Segment, file: File, without?: Damage): Promise<CheckedSegment> {
    const { home, epochs } = this.common
    const index = this.indexes.inMemory(segment) ?? (await this.indexes.offsetIndex(segment, file))
    const { baseOffset, writtenBytes: end, checks } = segment
    const damages = without === undefined ? checks.damages : checks.damages.filter((each) => each !== without)
    const [endOffset, isGapless] = [this.#endOffsetOf(segment), this.common.gapless]
    return { env: home.env, file, index, epochs, damages, baseOffset, end, endOffset, isGapless }
  }

  #onMedium(view: CheckedSegment, segment: Segment, file: SegmentFile): CheckedSegment {
    return {
      ...view,
      file: file.readingFrom((cached) => mediumFile(this.common.home.env, this.pathOf(segment), cached)),
    }
  }

  #endOffsetOf(segment: Segment): number {
    const { segments, segmentOffset } = this.common
    const following = segments[floorSegment(segments, segment.baseOffset) + 1]
    return Math.max(segment.baseOffset, Math.min(following?.baseOffset ?? segmentOffset, segmentOffset))
  }

  pathOf(segment: Segment): string {
    return `${this.common.path}/${segment.fileName(segmentSuffixes.log)}`
  }
}
