/**
 * Compacts the logs of a broker one after the other, the one with the largest dirty share first.
 *
 * A log that cannot be compacted is reported and skipped for some time, and the others continue. `cleanable.ts` decides
 * which logs are due, `log-compaction.ts` compacts one of them.
 *
 * A run reads the keys into a `key-map`, `batch-cleaner` decides about each record, and `segment-replacement` exchanges
 * the files. After a crash, `interrupted-replacement` finishes the exchange.
 */
import { MalformedError } from "../../../core/base/reader.js"
import { DiskError, type Env } from "../../../core/env/env.js"
import type { Log } from "../log/log.js"
import { isFailedSync, isShortage } from "../files/resource-errors.js"
import { UnreadableBatch } from "./batch-reader.js"
import type { CleaningPlan } from "./cleanable.js"
import type { CleaningResult, CleaningSettings } from "./log-compaction.js"
import { CleaningStopped } from "./segment-replacement.js"
import { rollIfOutgrown } from "./state-logs.js"

/** A log that could not be compacted is tried again after this time. */
export const uncleanableRetryMs = 3_600_000

export interface CleanerSettings extends CleaningSettings {
  /** `log.cleaner.enable` */
  readonly isEnabled: boolean
  /** `log.cleaner.backoff.ms` */
  readonly backoffMs: number
}

/** Kafka's defaults. */
export const defaultCleanerSettings: CleanerSettings = {
  isEnabled: true,
  backoffMs: 15_000,
  keyBytesMax: 128 * 1024 * 1024,
  keyLoadFactor: 0.9,
  chunkBytes: 512 * 1024,
  bytesPerSecond: Number.MAX_VALUE,
}

export interface LogCleanerOptions {
  readonly logs: () => Iterable<Log>
  readonly settings: () => CleanerSettings
  /** The broker stops: no further log is begun. */
  readonly isClosed: () => boolean
  /** Stores the new first dirty offset of the log. */
  readonly checkpoint: (log: Log) => Promise<void>
  /** The disk of the log has failed. */
  readonly fail: (log: Log, error: DiskError) => void
}

export interface CleanerCounts {
  /** Bytes of compacted topics that the last check found uncompacted, without active segments. */
  dirtyBytes: number
  /** Bytes that compaction has read, and by how much it has made logs smaller. */
  readBytes: number
  removedBytes: number
  /** Wall time of the last check of all logs. 0: there was none. */
  lastRunMs: number
}

export class LogCleaner {
  readonly counts: CleanerCounts = { dirtyBytes: 0, readBytes: 0, removedBytes: 0, lastRunMs: 0 }
  /** Monotonic time of the failure. */
  readonly #uncleanable = new Map<Log, { readonly atMs: number; readonly repairs: number }>()
  #running: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    private readonly options: LogCleanerOptions,
  ) {}

  /** Logs that could not be compacted. */
  get uncleanable(): readonly Log[] {
    return [...this.#uncleanable.keys()]
  }

  /** Compacts logs until none is due. There is one run at a time. */
  run(): Promise<void> {
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined
    })
    return this.#running
  }

  async #run(): Promise<void> {
    while (this.options.settings().isEnabled && !this.options.isClosed()) if ((await this.#cleanAll()) === 0) return
  }

  /** The broker stops. Resolves when no log is being compacted. */
  async stop(): Promise<void> {
    await Promise.all([...this.options.logs()].map((log) => log.compaction.stop()))
  }

  /** Compacts each log that is due once. A log with more keys than fit into memory needs several runs. */
  async #cleanAll(): Promise<number> {
    const logs = [...this.options.logs()]
    for (const log of this.#uncleanable.keys()) if (!logs.includes(log)) this.#uncleanable.delete(log)
    const due: { log: Log; plan: CleaningPlan }[] = []
    let dirtyBytes = 0
    for (const log of logs) {
      await this.env.longWork.step()
      const plan = await this.#plan(log)
      if (plan === undefined) continue
      dirtyBytes += plan.dirtyBytes
      if (plan.isDue) due.push({ log, plan })
    }
    this.counts.dirtyBytes = dirtyBytes
    this.counts.lastRunMs = this.env.clock.wallMs()
    due.sort((a, b) => b.plan.dirtyRatio - a.plan.dirtyRatio)
    let count = 0
    for (const { log } of due) {
      if (this.options.isClosed()) break
      // Other logs may have taken hours.
      const plan = await this.#plan(log)
      if (plan?.isDue !== true) continue
      const result = await this.#guard(log, () => log.compaction.run(plan, this.options.settings()))
      if (result === undefined) continue
      this.#finished(log, plan, result)
      await this.options.checkpoint(log)
      count++
    }
    return count
  }

  async #plan(log: Log): Promise<CleaningPlan | undefined> {
    if (!log.config.cleanupPolicy.compact || log.offlineReason !== undefined || this.options.isClosed())
      return undefined
    if (log.isCleanupPaused || !log.mayCompact) return undefined
    const failed = this.#uncleanable.get(log)
    const isAsBefore = failed?.repairs === log.damage.repairs
    if (isAsBefore && this.env.clock.monotonicMs() - failed.atMs < uncleanableRetryMs) return undefined
    return this.#guard(log, async () => {
      await rollIfOutgrown(log, this.env.clock)
      return log.compaction.plan(this.env.clock.wallMs())
    })
  }

  #finished(log: Log, plan: CleaningPlan, result: CleaningResult): void {
    this.#uncleanable.delete(log)
    const { counts } = this
    counts.dirtyBytes = Math.max(0, counts.dirtyBytes - plan.dirtyBytes)
    counts.readBytes += result.bytesRead
    counts.removedBytes += Math.max(0, result.bytesBefore - result.bytesAfter)
    this.env.log.log("debug", "a log was compacted", { log: log.name, ...result })
  }

  /** Undefined: the log could not be compacted now. */
  async #guard<T>(log: Log, task: () => Promise<T>): Promise<T | undefined> {
    try {
      return await task()
    } catch (error) {
      if (error instanceof CleaningStopped || log.offlineReason !== undefined || log.compaction.isStopped)
        return undefined
      if (isFailedSync(error) || (error instanceof DiskError && error.operation === "write" && !isShortage(error))) {
        this.options.fail(log, error)
        return undefined
      }
      if (isShortage(error)) {
        this.env.log.log("warn", "compaction waits: the disk has too little room, or no file handle is free", {
          log: log.name,
          error: error.message,
        })
        return undefined
      }
      this.#uncleanable.set(log, { atMs: this.env.clock.monotonicMs(), repairs: log.damage.repairs })
      const reason = error instanceof Error ? error.message : String(error)
      this.env.log.log("error", "a log cannot be compacted and grows: it is tried again in an hour", {
        log: log.name,
        reason,
      })
      if (error instanceof UnreadableBatch || error instanceof MalformedError) log.listener.onDamaged(reason)
      return undefined
    }
  }
}
