/**
 * Reads batches of one log from its files.
 *
 * It finds where a read starts and ends, and reports damaged indexes and logs. The bytes themselves go directly from
 * the file to the socket. Every start and end position was verified by reading a header there. The batches are checked
 * first, unless this process has recently written or checked them.
 */
import type { BufferPool } from "../../../core/base/buffer-pool.js"
import { invariant } from "../../../core/base/assert.js"
import { DiskError, type File } from "../../../core/env/env.js"
import { batchBaseOffset, batchLastOffset } from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import { type Boundary, endOfRunAfter, endOfRunAt, type NoRun, readScanBytes } from "../segment/batch-run.js"
import { type ScanOptions, type ScanResult, scanBatches } from "../segment/batch-scan.js"
import { CheckAhead } from "../damage/check-ahead.js"
import type { LogDamage } from "../damage/log-damage.js"
import type { Damage } from "../damage/segment-checks.js"
import type { PooledFile } from "../files/file-pool.js"
import { UnreadableBlock } from "../files/resource-errors.js"
import { isMissing, type LogCommon, nothing } from "./log-common.js"
import type { ReadResult } from "./log-contract.js"
import type { ReadPositions } from "./read-positions.js"
import { floorSegment, type Segment, segmentName } from "../segment/segment.js"
import type { SegmentIndexes } from "../segment/segment-indexes.js"

interface FoundBatch {
  readonly size: number
  readonly baseOffset: number
  readonly nextOffset: number
}

export class LogReader {
  readonly #common: LogCommon
  readonly #indexes: SegmentIndexes
  readonly #positions: ReadPositions
  readonly #damage: LogDamage
  readonly #ahead: CheckAhead

  constructor(common: LogCommon, indexes: SegmentIndexes, positions: ReadPositions, damage: LogDamage) {
    this.#common = common
    this.#indexes = indexes
    this.#positions = positions
    this.#damage = damage
    this.#ahead = new CheckAhead(common, damage)
  }

  /** Like `Log.read`, for an offset that is in the log but not in memory. */
  read(
    offset: number,
    limit: number,
    maxBytes: number,
    minOne: boolean,
    checksAlways: boolean,
  ): ReadResult | Promise<ReadResult> {
    // If a response is almost full, each fetch asks all remaining partitions for the same batches again.
    const { segments } = this.#common
    if (!minOne && this.#positions.batchBytes(segments[floorSegment(segments, offset)], offset) > maxBytes)
      return emptyRead(offset)
    return this.#readFiles(offset, limit, maxBytes, minOne, checksAlways)
  }

  async #readFiles(
    offset: number,
    limit: number,
    maxBytes: number,
    minOne: boolean,
    checksAlways: boolean,
  ): Promise<ReadResult> {
    const { home } = this.#common
    let wanted = offset
    let indexRebuilt = false
    for (;;) {
      const { segments } = this.#common
      const { generation } = this.#positions
      const segment = segments[floorSegment(segments, wanted)]
      if (offset >= this.#common.logStartOffset && offset < this.#common.remoteBelow) return movedToRemote(offset)
      if (segment === undefined || offset < this.#common.logStartOffset)
        return { ok: false, error: Errors.OFFSET_OUT_OF_RANGE, message: `offset ${offset} was deleted meanwhile` }
      let pooled: PooledFile | undefined
      try {
        pooled =
          home.files.acquireOpen(segment) ?? (await home.files.acquire(segment, () => this.#common.open(segment)))
        const file = this.#common.fileOf(segment, pooled.file)
        const index = this.#indexes.inMemory(segment) ?? (await this.#indexes.offsetIndex(segment, file))
        this.#damage.fileIsPresent(segment)
        const { damages } = segment.checks
        const obstacle = nextObstacle(damages, wanted)
        if (obstacle !== undefined && obstacle.offset <= wanted) {
          pooled.release()
          return this.#refused(segment, obstacle)
        }
        const end = obstacle?.position ?? segment.writtenBytes
        const limits = { end, maxOffset: limit, maxBytes, minOneMessage: minOne }
        let position = this.#positions.find(segment, wanted)
        let run = position === undefined ? undefined : await endOfRunAt(file, index, position, wanted, limits)
        let checkedFrom = position ?? 0
        let scan: ScanResult | undefined
        let isMisled = false
        if (run === undefined) {
          const from = Math.max(await index.positionFor(wanted), endOfDamageBefore(damages, wanted))
          const search = await findBatch(file, { from, end, fromOffset: segment.baseOffset }, wanted)
          const { first } = search
          scan = search.scan
          position = scan.position
          isMisled =
            from > 0 && (scan.problem !== undefined || (position === from && (first?.baseOffset ?? -1) > wanted))
          // A batch with a wrong header may have hidden the offset from the search.
          checkedFrom = await index.positionFor(wanted - 1)
          if (first !== undefined)
            run = await endOfRunAfter(file, index, position, first.size, first.nextOffset, limits)
        }
        // A first batch that is refused for its offsets, and not for its size, may have a wrong header.
        const until = run !== undefined && "position" in run ? run.position : minOne || !run ? position! + 1 : 0
        const isDoubted = checksAlways || run === undefined || isMisled || until === position! + 1
        while (!isDoubted && checkedFrom < until) {
          checkedFrom = segment.checks.trustedEnd(checkedFrom, home.env.clock.monotonicMs())
          const running = checkedFrom < until ? this.#ahead.runningAt(segment, checkedFrom) : undefined
          if (running === undefined) break
          await running
        }
        if (checkedFrom < until) await this.#damage.check(segment, file, checkedFrom, until)
        if (segment.checks.damages !== damages) {
          pooled.release()
          continue
        }
        if (
          isMisled &&
          !indexRebuilt &&
          !damages.some(({ offset, endOffset }) => offset <= wanted && wanted < endOffset)
        ) {
          indexRebuilt = true
          home.env.log.log("warn", "an offset index does not match its log and is rebuilt", {
            log: this.#common.name,
            segment: segment.baseOffset,
          })
          await this.#indexes.rebuild(segment, file)
          pooled.release()
          continue
        }
        if (!isDoubted && scan === undefined) this.#ahead.follow(segment, index, position!, until)
        if (run !== undefined) return await this.#found(run, offset, segment, position!, pooled, file, generation)
        pooled.release()
        if (scan!.problem !== undefined) return this.#corrupt(segment, scan!.position, scan!.problem, wanted)
        const next = this.#common.segments[this.#common.segments.indexOf(segment) + 1]
        if (obstacle !== undefined) return this.#refused(segment, obstacle)
        if (next === undefined || next.baseOffset >= limit) return emptyRead(offset)
        if (this.#common.gapless && next.baseOffset !== scan!.nextOffset) {
          const problem = `records from ${scan!.nextOffset} to ${next.baseOffset} are missing`
          return this.#corrupt(segment, scan!.position, problem, wanted)
        }
        wanted = next.baseOffset
      } catch (error) {
        pooled?.release()
        if (error instanceof UnreadableBlock) {
          await this.#damage.locateUnreadable(segment, error.position)
          if (this.#common.closing || this.#common.offlineReason !== undefined) return storageError(error.message)
          // The block is known as damage now, or it is gone.
          if (generation !== this.#positions.generation) continue
          const obstacle = nextObstacle(segment.checks.damages, wanted)
          const isReached = obstacle !== undefined && obstacle.offset <= wanted
          return isReached ? this.#refused(segment, obstacle) : storageError(error.message)
        }
        if (isMissing(error) && this.#common.segments.includes(segment))
          await this.#damage.checkPresence(segment).catch(nothing)
        if (isMissing(error) && !this.#common.segments.includes(segment)) continue
        if (this.#common.offlineReason !== undefined) return storageError(this.#common.offlineReason)
        const [missing] = segment.checks.damages
        if (isMissing(error)) return missing ? this.#refused(segment, missing) : storageError(String(error))
        this.#readFailed(error)
        return storageError(String(error))
      }
    }
  }

  #refused(segment: Segment, damage: Damage): ReadResult {
    if (damage.isLost) return this.#corrupt(segment, damage.position, damage.problem, damage.offset)
    // All clients try again after this error. Some end at CORRUPT_MESSAGE, and others skip records.
    return storageError(`${this.#damage.describe({ segment, damage })}; it waits for its repair`)
  }

  #found(
    run: Boundary | NoRun,
    offset: number,
    segment: Segment,
    position: number,
    pooled: PooledFile,
    file: File,
    generation: number,
  ): ReadResult | Promise<ReadResult> {
    if ("firstBatchBytes" in run) {
      this.#positions.remember(generation, segment, offset, position, run.firstBatchBytes)
      pooled.release()
      return emptyRead(offset)
    }
    this.#positions.remember(generation, segment, run.nextOffset, run.position)
    const bytes = run.position - position
    if (pooled.pool.isCrowded)
      return copiedRead(this.#common.home.env.buffers, pooled, file, position, bytes, run.nextOffset)
    return {
      ok: true,
      payloads: [{ file, position, length: bytes }],
      bytes,
      nextOffset: run.nextOffset,
      fromMemory: false,
      release: once(() => pooled.release()),
    }
  }

  #readFailed(error: unknown): void {
    this.#common.home.env.log.log("error", "reading a log failed", { log: this.#common.name, error: String(error) })
    // A lack of file handles ends by itself. Any EIO but that of an unreadable block does not.
    if (error instanceof DiskError && error.code === "EIO") this.#common.home.fail(error)
    else if (!(error instanceof DiskError)) throw error
  }

  #corrupt(segment: Segment, position: number, problem: string, offset: number): ReadResult {
    const message = `${this.#common.name}: segment ${segmentName(segment.baseOffset)} is damaged at byte ${position}: ${problem}`
    this.#common.home.env.log.log("error", message)
    this.#common.listener.onDamaged(message, offset)
    return { ok: false, error: Errors.CORRUPT_MESSAGE, message }
  }
}

/** The first damage from `offset` on that no reader may get. Lost batches are served if a client can tell them. */
function nextObstacle(damages: readonly Damage[], offset: number): Damage | undefined {
  for (const damage of damages) if (damage.endOffset > offset && (!damage.isLost || damage.isMisplaced)) return damage
  return undefined
}

const endOfDamageBefore = (damages: readonly Damage[], offset: number): number =>
  damages.findLast(({ endOffset }) => endOffset <= offset)?.end ?? 0

/** Finds the first batch that reaches `offset`. The scan ends before it. */
async function findBatch(
  file: File,
  range: ScanOptions,
  offset: number,
): Promise<{ scan: ScanResult; first: FoundBatch | undefined }> {
  let first: FoundBatch | undefined
  const scan = await scanBatches(file, { ...range, chunkBytes: readScanBytes }, (bytes, at, _, size) => {
    if (batchLastOffset(bytes, at) < offset) return true
    first = { size, baseOffset: batchBaseOffset(bytes, at), nextOffset: batchLastOffset(bytes, at) + 1 }
    return false
  })
  return { scan, first }
}

/** Releases the file unless it rejects. A region would keep it open until the client has read the response. */
async function copiedRead(
  buffers: BufferPool,
  pooled: PooledFile,
  file: File,
  position: number,
  bytes: number,
  nextOffset: number,
): Promise<ReadResult> {
  const memory = buffers.take(bytes)
  const copy = memory.subarray(0, bytes)
  const count = await file.read(copy, 0, bytes, position)
  pooled.release()
  if (count < bytes) return storageError("the log was truncated meanwhile")
  return { ok: true, payloads: [copy], bytes, nextOffset, fromMemory: false, release: once(() => buffers.give(memory)) }
}

export const storageError = (message: string): ReadResult => ({ ok: false, error: Errors.KAFKA_STORAGE_ERROR, message })

export const movedToRemote = (offset: number): ReadResult => ({
  ok: false,
  error: Errors.OFFSET_MOVED_TO_TIERED_STORAGE,
  message: `offset ${offset} is only in the object store`,
})

export function emptyRead(offset: number): ReadResult {
  return { ok: true, payloads: [], bytes: 0, nextOffset: offset, fromMemory: true, release: nothing }
}

export function joinReads(first: ReadResult & { ok: true }, second: ReadResult | undefined): ReadResult {
  if (second?.ok !== true) return first
  return {
    ok: true,
    payloads: [...first.payloads, ...second.payloads],
    bytes: first.bytes + second.bytes,
    nextOffset: second.nextOffset,
    fromMemory: false,
    release() {
      first.release()
      second.release()
    },
  }
}

export function once(run: () => void): () => void {
  let done = false
  return () => {
    invariant(!done, "the result of a read was released twice")
    done = true
    run()
  }
}
