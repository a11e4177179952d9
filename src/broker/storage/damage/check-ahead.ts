/** Checks the bytes that a fast reader of one log will ask for next, while it gets the earlier ones. */
import { DiskError } from "../../../core/env/env.js"
import type { LogCommon } from "../log/log-common.js"
import type { LogHome } from "../log/log-contract.js"
import type { OffsetIndex } from "../segment/offset-index.js"
import type { Segment } from "../segment/segment.js"
import { checkStepBytes } from "./batch-check.js"
import type { LogDamage } from "./log-damage.js"

/** Smaller reads start no check. */
const readBytesMin = 128 * 1024
/** The check is ahead by this multiple of a read, up to a limit. */
const aheadFactor = 4
const aheadBytesMax = 16 * 1024 * 1024
/** Such checks of one log directory at a time. Each has a buffer. */
export const checksAheadMax = 8

const runningIn = new WeakMap<LogHome, number>()

export class CheckAhead {
  #piece: { readonly segment: Segment; readonly from: number; readonly done: Promise<void> } | undefined
  #target = 0

  constructor(
    private readonly common: LogCommon,
    private readonly damage: LogDamage,
  ) {}

  /** Resolves when the running check from this position on has ended. Undefined: there is none. */
  runningAt(segment: Segment, position: number): Promise<void> | undefined {
    return this.#piece?.segment === segment && this.#piece.from === position ? this.#piece.done : undefined
  }

  /** A reader has got the bytes `[from, to)`, directly after earlier ones. */
  follow(segment: Segment, index: OffsetIndex, from: number, to: number): void {
    if (to - from < readBytesMin || (this.#piece !== undefined && this.#piece.segment !== segment)) return
    this.#target = to + Math.min(aheadBytesMax, aheadFactor * (to - from))
    if (this.#piece === undefined) this.#next(segment, index, to)
  }

  #next(segment: Segment, index: OffsetIndex, position: number): void {
    const { home, closing } = this.common
    const from = segment.checks.trustedEnd(position, home.env.clock.monotonicMs())
    const running = runningIn.get(home) ?? 0
    if (from >= Math.min(this.#target, segment.writtenBytes) || closing || running >= checksAheadMax) return
    const pooled = home.files.acquireOpen(segment)
    if (pooled === undefined) return
    const { rewinds } = segment
    let until = Number.POSITIVE_INFINITY
    const check = async (): Promise<void> => {
      const stepEnd = await index.batchStartAtMost(from + checkStepBytes - 1024)
      until = Math.min(stepEnd > from ? stepEnd : await index.batchStartAfter(from), segment.writtenBytes)
      if (segment.rewinds === rewinds)
        await this.damage.check(segment, this.common.fileOf(segment, pooled.file), from, until)
    }
    runningIn.set(home, running + 1)
    const done = check()
      .catch((error: unknown) => {
        // The reader gets the error of the disk from its own check.
        if (!(error instanceof DiskError)) home.fail(error)
      })
      .then(() => {
        pooled.release()
        runningIn.set(home, runningIn.get(home)! - 1)
        this.#piece = undefined
        if (segment.checks.trustedEnd(from, home.env.clock.monotonicMs()) >= until) this.#next(segment, index, until)
      })
    this.#piece = { segment, from, done }
  }
}
