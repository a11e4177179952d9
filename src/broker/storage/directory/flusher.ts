/**
 * Syncs the segments of one log directory.
 *
 * A sync of a log includes all bytes that were written since its previous sync began (group commit). A few logs are
 * synced at the same time, and none waits for another one. If many logs wait, one call syncs them all. A failed sync is
 * never repeated: the system may treat pages as clean although their bytes are lost.
 */
import type { Env } from "../../../core/env/env.js"
import { Latency } from "../../../core/observe/latency.js"
import type { FileSystemSync } from "./file-system-sync.js"
import type { FlushJob, SyncedLog } from "../log/log-contract.js"
import { whenHandlesAllow } from "../files/resource-errors.js"
import { type WritePath, writePathLimits } from "./write-path.js"

/** Measured on ext4: from about this number of files on, one syncfs is faster than one fdatasync per file. */
export const syncFileSystemFilesMin = 16
/** Files that are synced at the same time, by kind of log. Each occupies a thread that reads and writes need too. */
export const concurrentSyncsMax = { usual: 8, bulk: 2 } as const
/** The median time of a sync is based on at most this number of recent syncs, within this time. */
const paceSyncsMax = 16
const paceSyncsMin = 3
const paceWindowMs = 10_000

/**
 * A log with at least this number of unsynced bytes is a bulk log. It has a separate limit, so that a producer that
 * waits for one record does not wait for megabytes of other logs.
 */
export const bulkBytesMin: number = writePathLimits.busyDirectBytesMin
/**
 * No further bulk log is synced while those in progress have this number of bytes. Below it, a second sync keeps the
 * disk busy between two others. Above it, that gains little, and every small sync waits for the bytes that the disk
 * already has to write. Measured on ext4: a sync of 1 KB takes 2 ms (p99) beside 512 KiB, 7 ms beside
 * 2 MiB and 48 ms beside 8 MiB.
 */
export const concurrentBulkBytesMin = 8 * 1024 * 1024

type Kind = keyof typeof concurrentSyncsMax

const kinds = Object.keys(concurrentSyncsMax) as Kind[]

/** A sync in progress: of one log, or of many with one call. */
interface Sync {
  /** Monotonic time. */
  readonly sinceMs: number
  /** Resolves when the sync has ended, with or without success. */
  readonly isOver: Promise<void>
}

/** Its files, and its folder if there are new names. */
const syncsOf = ({ files, directory }: FlushJob): number => files.length + (directory === undefined ? 0 : 1)

export class Flusher {
  /** The logs that wait, in order. Each is in one of the sets. */
  readonly #dirty: Record<Kind, Set<SyncedLog>> = { usual: new Set(), bulk: new Set() }
  /** The sync of each log that is being synced. */
  readonly #running = new Map<SyncedLog, Sync>()
  readonly #inProgress: Record<Kind, { count: number; bytes: number }> = {
    usual: { count: 0, bytes: 0 },
    bulk: { count: 0, bytes: 0 },
  }
  /** The part of the bytes in progress that no journal has. */
  #directBytes = 0
  #isComing = false
  #stopped = false
  /** Duration of the syncs. */
  readonly latency = new Latency()
  /** The recent syncs: their duration, and when they ended. */
  readonly #recent: { readonly tookMs: number; readonly endedMs: number }[] = []

  constructor(
    readonly env: Env,
    readonly fileSystem: FileSystemSync,
    readonly failed: (error: unknown) => void,
    private readonly writePath?: WritePath,
  ) {}

  /** The log has written bytes that are not synced. */
  wantsSync(log: SyncedLog): void {
    if (this.#stopped) return
    const isBulk = log.unsyncedBytes >= bulkBytesMin
    this.#dirty[isBulk ? "usual" : "bulk"].delete(log)
    this.#dirty[isBulk ? "bulk" : "usual"].add(log)
    // Writes that finish in the same turn of the event loop share a sync.
    if (this.#isComing) return
    this.#isComing = true
    this.env.timers.soon(() => {
      this.#isComing = false
      this.#begin()
    })
  }

  /** A sync or a round of the journal has ended. */
  took(sinceMs: number): void {
    const endedMs = this.env.clock.monotonicMs()
    this.latency.record(endedMs - sinceMs)
    if (this.#recent.push({ tookMs: endedMs - sinceMs, endedMs }) > paceSyncsMax) this.#recent.shift()
  }

  /** Starts no further sync of the log. Resolves when none is in progress either. */
  async forget(log: SyncedLog): Promise<void> {
    for (const kind of kinds) this.#dirty[kind].delete(log)
    await this.#running.get(log)?.isOver
  }

  /** How long the oldest sync has been running. It shows that a disk hangs before any sync fails. */
  stalledMs(nowMs: number): number {
    let stalledMs = 0
    for (const { sinceMs } of this.#running.values()) stalledMs = Math.max(stalledMs, nowMs - sinceMs)
    return stalledMs
  }

  /** Median duration of recent syncs. 0: there were too few of them. */
  paceMs(nowMs: number): number {
    const took = this.#recent.filter(({ endedMs }) => nowMs - endedMs <= paceWindowMs).map(({ tookMs }) => tookMs)
    if (took.length < paceSyncsMin) return 0
    return took.sort((a, b) => a - b)[took.length >> 1]!
  }

  /** Starts no further sync. */
  stop(): void {
    this.#stopped = true
    for (const kind of kinds) this.#dirty[kind].clear()
  }

  #mayStart(kind: Kind): boolean {
    const { count, bytes } = this.#inProgress[kind]
    return count < concurrentSyncsMax[kind] && (kind === "usual" || bytes < concurrentBulkBytesMin)
  }

  /** Starts all syncs that can start now. The end of a sync calls this again. */
  #begin(): void {
    if (this.#stopped) return
    for (const kind of kinds) {
      const dirty = this.#dirty[kind]
      if (dirty.size >= syncFileSystemFilesMin && this.fileSystem.isUsable && this.#mayStart(kind)) {
        const logs = [...dirty].filter((log) => !this.#running.has(log))
        if (logs.length >= syncFileSystemFilesMin) this.#start(kind, logs)
      }
      for (const log of dirty) {
        if (!this.#mayStart(kind)) break
        if (!this.#running.has(log)) this.#start(kind, [log])
      }
    }
  }

  #reportQueue(): void {
    let bytes = this.#directBytes
    for (const log of this.#dirty.bulk) {
      if (bytes >= writePathLimits.busyBytesMin) break
      bytes += log.directBytes
    }
    this.writePath?.awaits(bytes)
  }

  #start(kind: Kind, logs: readonly SyncedLog[]): void {
    let bytes = 0
    let directBytes = 0
    for (const log of logs) {
      this.#dirty[kind].delete(log)
      bytes += log.unsyncedBytes
      directBytes += log.directBytes
    }
    this.#directBytes += directBytes
    if (kind === "bulk") this.#reportQueue()
    const sinceMs = this.env.clock.monotonicMs()
    const jobs = logs.map((log) => log.beginFlush())
    const inProgress = this.#inProgress[kind]
    const max = concurrentSyncsMax[kind]
    // While one call syncs many logs, others of this kind wait for the next call.
    const count = jobs.length > 1 ? max : Math.min(max - inProgress.count, Math.max(1, syncsOf(jobs[0]!)))
    inProgress.count += count
    inProgress.bytes += bytes
    const ended = () => {
      inProgress.count -= count
      inProgress.bytes -= bytes
      this.#directBytes -= directBytes
      for (const log of logs) this.#running.delete(log)
    }
    const isOver = this.#sync(jobs, count).then(
      () => {
        ended()
        this.took(sinceMs)
        for (const job of jobs) job.log.completeFlush(job)
        this.#begin()
      },
      (error: unknown) => {
        ended()
        this.stop()
        for (const job of jobs) for (const pooled of job.files) pooled.release()
        this.failed(error)
      },
    )
    for (const log of logs) this.#running.set(log, { sinceMs, isOver })
  }

  async #sync(jobs: readonly FlushJob[], concurrentMax: number): Promise<void> {
    // One call for all of them, including their names.
    if (jobs.length > 1 && (await this.fileSystem.sync())) return
    const { disk } = this.env
    const steps: (() => Promise<void>)[] = []
    for (const { directory, files } of jobs) {
      if (directory !== undefined) steps.push(() => whenHandlesAllow(this.env, () => disk.syncDirectory(directory)))
      for (const { file } of files) steps.push(() => file.sync())
    }
    let next = 0
    const lane = async () => {
      while (next < steps.length) await steps[next++]!()
    }
    await Promise.all(Array.from({ length: Math.min(concurrentMax, steps.length) }, lane))
  }
}
