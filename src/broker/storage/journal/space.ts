/**
 * Keeps room in a journal: prepares spare files, runs checkpoints, and gives disk space back.
 *
 * A checkpoint syncs the logs that have entries, and then gives up the files that were full at its beginning.
 */
import type { Timer } from "../../../core/env/env.js"
import { isShortage } from "../files/resource-errors.js"
import type { JournaledLog, JournalHome, JournalLimits } from "./contract.js"
import type { JournalFiles } from "./files.js"

/** Logs that a checkpoint syncs at once while it is behind. The flusher can sync so many with one call. */
const hurriedLogsMax = 128
/** It syncs fewer if they have more than this size together, because rounds wait for these bytes. */
const hurriedBytesMax = 8 * 1024 * 1024
/**
 * The journal is not used if less than both of these is free. Accepted records cannot be refused any more, so their
 * segments must have room.
 */
const freeBytesMin = 512 * 1024 * 1024
const freeShareMin = 0.1
/** Interval of the checks of the free space, and the pause after work that was not possible. */
const lookAgainMs = 1000

/** The entries of one folder. */
export interface JournaledFolder {
  readonly name: Buffer
  /** Undefined: the folder is gone. */
  log: JournaledLog | undefined
  lastRound: number
}

type Job = "grow" | "checkpoint" | "measure" | "trim"

export class JournalSpace {
  readonly folders = new Map<string, JournaledFolder>()
  /** No replay finds this round or an earlier one. */
  retiredRound = -1
  /** The free space that segments can still use, less what the journal has accepted for them. */
  #freeBytes = Number.POSITIVE_INFINITY
  readonly #running = new Map<Job, Promise<void>>()
  /** Monotonic time. */
  readonly #notBeforeMs: Record<Job, number> = { grow: 0, checkpoint: 0, measure: 0, trim: 0 }
  #timer: Timer | undefined
  #hasFilledFile = false
  #isStopped = false

  constructor(
    private readonly home: JournalHome,
    private readonly files: JournalFiles,
    private readonly limits: JournalLimits,
    private readonly rounds: {
      /** There may be room for waiting appends, or no more hope of it. */
      wake(): void
      /** Resolves when the round that is being written has ended. */
      written(): Promise<void> | undefined
      readonly backlogs: { readonly bytes: number }
    },
  ) {}

  get isDiskAlmostFull(): boolean {
    return this.#freeBytes < 0
  }

  accepted(bytes: number): void {
    this.#freeBytes -= bytes
  }

  /** Called when appends arrive. */
  measure(): void {
    this.#run("measure", this.#measure)
  }

  readonly #measure = async (): Promise<boolean> => {
    const { free, total } = await this.home.env.disk.freeBytes(this.home.path)
    this.#freeBytes = free - Math.min(freeBytesMin, total * freeShareMin) - this.rounds.backlogs.bytes
    this.files.diskBytes = total
    return false
  }

  /** A round has begun. `isFirst`: in its file. */
  used(isFirst: boolean): void {
    const { files, limits } = this
    this.#timer ??= this.home.env.timers.after(limits.checkpointIntervalMs, this.#intervalEnded)
    if (files.needsSpare) this.makeRoom()
    if (!isFirst || files.full.length === 0) return
    this.#hasFilledFile = true
    const dueBytes = Math.min(limits.checkpointBytesMax, this.folders.size * limits.checkpointBytesPerLog)
    if (files.fullBytes >= dueBytes) this.#run("checkpoint", () => this.#checkpoint(true))
  }

  /** Begins to provide a spare file. False: this is not possible now. */
  makeRoom(): boolean {
    const { files } = this
    if (this.#running.has("grow")) return true
    const bytes = files.growthBytes
    if (bytes > 0 && this.#run("grow", () => this.#grow(bytes))) return true
    return files.full.length > 0 && this.#run("checkpoint", () => this.#checkpoint(true))
  }

  async #grow(bytes: number): Promise<boolean> {
    await this.#measure()
    if (this.#freeBytes < bytes) return false
    this.#freeBytes -= bytes
    await this.files.create(bytes)
    return true
  }

  /** The disk is full. One spare file stays, because a replay may need its space. */
  trim(): void {
    this.#run("trim", () => this.files.deleteSpares().then(() => true))
  }

  readonly #intervalEnded = (): void => {
    const isQuiet = !this.#hasFilledFile
    this.#hasFilledFile = false
    this.#timer = undefined
    if (this.files.isUnused) return
    this.#timer = this.home.env.timers.after(this.limits.checkpointIntervalMs, this.#intervalEnded)
    this.#run("checkpoint", () => (isQuiet ? this.#shrink() : this.#checkpoint(true)))
  }

  /** Replaces all files by a small one. This also removes the journal's copies of deleted records. */
  async #shrink(): Promise<boolean> {
    await this.files.deleteSpares()
    if (!(await this.#checkpoint(false))) return false
    await this.files.create(this.limits.fileBytesMin)
    this.files.endActive()
    await this.files.deleteSpares()
    return this.#checkpoint(false)
  }

  async #checkpoint(reusesFiles: boolean): Promise<boolean> {
    const going = [...this.files.full]
    if (going.length === 0) return true
    await this.rounds.written()
    if (!(await this.syncLogs())) return false
    for (const { lastRound } of going) {
      if (this.#isStopped) return false
      await this.files.retireOldest(reusesFiles)
      this.retiredRound = lastRound
      this.rounds.wake()
    }
    for (const [name, { lastRound }] of this.folders) if (lastRound <= this.retiredRound) this.folders.delete(name)
    return true
  }

  /**
   * Resolves with true when all entries so far are in synced segments. It syncs one log at a time, which leaves the
   * disk to the rounds, unless the journal would grow by more than `checkpointBytesMax` at this pace.
   */
  async syncLogs(): Promise<boolean> {
    const { files, limits } = this
    const due = [...this.folders.values()].map((folder) => ({ folder, offset: folder.log?.journaledOffset ?? 0 }))
    const bytesBefore = files.fullBytes + limits.fileBytesMax
    const hurried = Math.min(hurriedLogsMax, Math.ceil((hurriedBytesMax * due.length) / bytesBefore))
    for (let done = 0; done < due.length;) {
      const isBehind = (files.fullBytes - bytesBefore) / limits.checkpointBytesMax > done / due.length
      const isCramped = !files.hasSpare && files.growthBytes === 0
      const step = due.slice(done, done + (isCramped ? hurriedLogsMax : isBehind ? hurried : 1))
      const results = await Promise.all(step.map(({ folder, offset }) => folder.log?.syncJournaled(offset)))
      if (results.includes(false)) return false
      done += step.length
    }
    return true
  }

  /** Returns whether the job runs now. After the result false or an error, it does not run for `lookAgainMs`. */
  #run(job: Job, work: () => Promise<boolean>): boolean {
    const { clock } = this.home.env
    if (this.#running.has(job)) return true
    if (this.#isStopped || clock.monotonicMs() < this.#notBeforeMs[job]) return false
    const ended = (isDone: boolean): void => {
      this.#running.delete(job)
      if (!isDone) this.#notBeforeMs[job] = clock.monotonicMs() + lookAgainMs
      this.rounds.wake()
    }
    const failed = (error: unknown): void => {
      ended(false)
      // Without space or handles for the journal, appends go to their segments.
      if (!isShortage(error)) this.home.reportFailure(error)
    }
    this.#running.set(job, work().then(ended, failed))
    return true
  }

  /** Starts no further work. Resolves when none is in progress. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#timer?.cancel()
    await Promise.all(this.#running.values())
  }
}
