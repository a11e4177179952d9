/**
 * Removes the files of deleted segments and logs after `file.delete.delay.ms`, and frees large ones in steps.
 *
 * While a file system frees many blocks at once, the writes of the journal wait. So one large file at a time is opened,
 * loses its name, and is then shortened with pauses. Invariant: a file is shortened only when the loss of its name is
 * on the disk, and it has no other link or descriptor. So no reader and no later start sees a shortened file.
 */
import { Slots } from "../../../core/base/slots.js"
import { DiskError, type Env, type ShrinkableFile, shrinkUnitBytes, type Timer } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { deletedSuffix, segmentSuffixes } from "../segment/segment.js"
import type { DiskSpace } from "./disk-space.js"

export interface RemovalLimits {
  readonly stepBytes: number
  readonly pauseMs: number
  /** What is left of a file so long after its delay is freed at once. This bounds the queue. */
  readonly lagMsMax: number
}

/** `lagMsMax` is the default interval of retention, so the files of one check are gone at the next. */
export const removalLimits: RemovalLimits = { stepBytes: shrinkUnitBytes, pauseMs: 15, lagMsMax: 300_000 }
/** For the small segments of the simulator. */
export const smallRemovalLimits: RemovalLimits = { stepBytes: 256, pauseMs: 15, lagMsMax: 200 }

/** What the removals need of their `LogDirectory`. */
export interface RemovalHome {
  readonly env: Env
  readonly space: Pick<DiskSpace, "lacksSpace" | "isAlmostFull">
  readonly failureReason: string | undefined
  watched(run: () => Promise<void>): Promise<void>
}

export class Removals {
  readonly #delayed = new Map<() => void, Timer>()
  readonly #running = new Set<Promise<void>>()
  readonly #largeFiles = new Slots(1)
  #renamedCount = 0
  #isClosed = false

  constructor(
    private readonly home: RemovalHome,
    private readonly limits: RemovalLimits,
  ) {}

  /** `closeFiles` is called when the delay ends. */
  removeFiles(paths: readonly string[], delayMs: number, closeFiles?: () => void): void {
    this.#after(delayMs, () => {
      closeFiles?.()
      for (const path of paths) this.#start(path, () => this.#removeFile(path))
    })
  }

  removeFolder(path: string, delayMs: number): void {
    this.#after(delayMs, () => this.#start(path, () => this.#removeFolder(path)))
  }

  /**
   * Gives a large deleted file another name, because a rename to `path` would free it at once. A compacted segment has
   * the name of the one that it replaces, so the next compaction can delete that name again within the delay.
   */
  async makeWayFor(path: string): Promise<void> {
    try {
      if (!(await this.#needsSteps(path))) return
      const other = `${path}.${this.#renamedCount++}${deletedSuffix}`
      await this.home.env.disk.rename(path, other)
      this.removeFiles([other], 0)
    } catch (error) {
      ignoreDiskError(error)
    }
  }

  /** Ends all delays. A reader keeps its open file, and with it the space. */
  hurry(): void {
    for (const [remove, timer] of this.#delayed) {
      timer.cancel()
      remove()
    }
    this.#delayed.clear()
  }

  /** Resolves after the current step, when no name changes any more. The next start removes the remaining files. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const timer of this.#delayed.values()) timer.cancel()
    this.#delayed.clear()
    await Promise.all(this.#running)
  }

  get #hasEnded(): boolean {
    return this.#isClosed || this.home.failureReason !== undefined
  }

  get #takesSteps(): boolean {
    const { env, space } = this.home
    return env.disk.openToShrink !== undefined && !this.#hasEnded && !space.lacksSpace && !space.isAlmostFull
  }

  #after(delayMs: number, remove: () => void): void {
    if (this.#isClosed) return
    const timer = this.home.env.timers.after(delayMs, () => {
      this.#delayed.delete(remove)
      remove()
    })
    this.#delayed.set(remove, timer)
  }

  #start(path: string, remove: () => Promise<void>): void {
    const report = (error: unknown): void => {
      if (!(error instanceof DiskError)) throw error
      if (error.code !== "ENOENT")
        this.home.env.log.log("warn", "deleted files could not be removed", { path, error: String(error) })
    }
    const running: Promise<void> = remove()
      .catch(report)
      .finally(() => this.#running.delete(running))
    this.#running.add(running)
  }

  async #removeFile(path: string): Promise<void> {
    const isRemoved = await this.#removeInSteps(path, this.#deadlineMs()).catch(ignoreDiskError)
    if (!isRemoved && !this.#hasEnded) await this.home.env.disk.unlink(path)
  }

  async #removeFolder(path: string): Promise<void> {
    await this.#removeLargeIn(path).catch(ignoreDiskError)
    if (!this.#hasEnded) await this.home.env.disk.removeDirectory(path)
  }

  async #removeLargeIn(folder: string): Promise<void> {
    if (!this.#takesSteps) return
    const deadlineMs = this.#deadlineMs()
    for (const name of await this.home.env.disk.list(folder)) await this.#removeInSteps(`${folder}/${name}`, deadlineMs)
  }

  #deadlineMs(): number {
    return this.home.env.clock.monotonicMs() + this.limits.lagMsMax
  }

  #hasTime(deadlineMs: number): boolean {
    return this.#takesSteps && this.home.env.clock.monotonicMs() < deadlineMs
  }

  /** Only files with records can be large. */
  async #needsSteps(path: string): Promise<boolean> {
    if (!this.#takesSteps || !path.includes(segmentSuffixes.log, path.lastIndexOf("/"))) return false
    return ((await this.home.env.disk.stat(path))?.size ?? 0) > this.limits.stepBytes
  }

  /** Resolves with false if the file is left to the caller, because it is small or cannot be freed in steps now. */
  async #removeInSteps(path: string, deadlineMs: number): Promise<boolean> {
    if (!this.#hasTime(deadlineMs) || !(await this.#needsSteps(path))) return false
    const { disk } = this.home.env
    return this.#largeFiles.run(async () => {
      const file = this.#hasTime(deadlineMs) ? await disk.openToShrink?.(path) : undefined
      if (file === undefined) return false
      try {
        await disk.unlink(path)
        await this.home.watched(() => disk.syncDirectory(path.slice(0, path.lastIndexOf("/"))))
        await this.#shrink(file, deadlineMs)
      } finally {
        // The last close frees the rest.
        await file.close()
      }
      return true
    })
  }

  async #shrink(file: ShrinkableFile, deadlineMs: number): Promise<void> {
    const { stepBytes, pauseMs } = this.limits
    let steps = Math.ceil((await file.size()) / stepBytes)
    while (steps > 0 && this.#hasTime(deadlineMs) && (await file.isOnlyReference())) {
      await file.truncate(--steps * stepBytes)
      await pause(this.home.env.timers, pauseMs)
    }
  }
}

/** After an error in the steps, the files are removed at once. */
function ignoreDiskError(error: unknown): undefined {
  if (!(error instanceof DiskError)) throw error
}
