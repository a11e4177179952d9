/**
 * Implements `RecordThreads` (`env.ts`) with worker threads.
 *
 * Passing a batch costs processor time and a thread costs memory, so threads are used only while the broker's own
 * thread is busy. They start one by one, when the earlier ones are full.
 */
import { type EventLoopUtilization, performance } from "node:perf_hooks"
import { Worker } from "node:worker_threads"
import type { Logger, RecordRules, RecordThreads, ThreadFindings } from "../../../core/env/env.js"
import { batchCompression, type CompressionType, compressionTypes } from "../../../core/protocol/batch-header.js"
import { finished, Ring, ringBytes, slotCount } from "./ring.js"

/** With more, the rest of the broker's work is the limit. */
const threadsMax = 2
/** Smaller batches are checked faster than they are passed. */
const batchBytesMin: Partial<Record<CompressionType, number>> = { gzip: 2048, zstd: 2048, lz4: 32_768, snappy: 32_768 }
/** The threads are used from the first share of busy time on, until it is below the second. */
const busyShares = { begin: 0.6, end: 0.2 } as const
const lookAgainMs = 250

const workerFile = `./record-worker${import.meta.url.endsWith(".mjs") ? ".mjs" : ".js"}`

const { waitAsync } = Atomics as unknown as {
  waitAsync(counts: Int32Array, index: number, value: number): { value: string | Promise<string> }
}

export class RecordThread {
  readonly #ring = new Ring()
  readonly worker: Worker = new Worker(new URL(workerFile, import.meta.url), { workerData: this.#ring.memory })
  /** In the order of their slots. */
  readonly #waiting: ((findings: ThreadFindings) => void)[] = []
  #collected = 0
  /** False while it starts, and after an error. */
  isRunning = false

  constructor(log: Logger) {
    this.worker.once("message", () => (this.isRunning = true))
    this.worker.on("error", (error) =>
      log.log("warn", "a thread that checks records has failed", { error: String(error) }),
    )
    this.worker.on("exit", () => {
      this.isRunning = false
      for (const resolve of this.#waiting.splice(0)) resolve({ maxTimestamp: undefined, busyMs: 0 })
    })
    this.worker.unref()
  }

  hasRoomFor(batch: Buffer): boolean {
    return this.isRunning && this.#waiting.length < slotCount && this.#ring.placeFor(batch.length) !== undefined
  }

  check(batch: Buffer, rules: RecordRules): Promise<ThreadFindings> {
    this.#ring.submit(batch, rules)
    return new Promise((resolve) => {
      if (this.#waiting.push(resolve) === 1) void this.#collect()
    })
  }

  async #collect(): Promise<void> {
    const ring = this.#ring
    while (this.#waiting.length > 0) {
      await waitAsync(ring.counts, finished, this.#collected).value
      for (const end = Atomics.load(ring.counts, finished); this.#collected !== end;) {
        this.#waiting.shift()?.(ring.findings(this.#collected))
        this.#collected = (this.#collected + 1) | 0
      }
    }
  }
}

export class NodeRecordThreads implements RecordThreads {
  readonly #threads: RecordThread[] = []
  #isWanted = false
  #lookedMs = Number.NEGATIVE_INFINITY
  /** Undefined before the first batch, so that the start of the node does not count as load. */
  #looked: EventLoopUtilization | undefined

  constructor(
    private readonly log: Logger,
    private readonly freeCores: number,
  ) {}

  takes(batch: Buffer): boolean {
    const bytesMin = batchBytesMin[compressionTypes[batchCompression(batch)]!]
    if (bytesMin === undefined || batch.length < bytesMin || batch.length > ringBytes) return false
    const nowMs = performance.now()
    if (nowMs - this.#lookedMs >= lookAgainMs) {
      const utilization = this.#looked === undefined ? 0 : performance.eventLoopUtilization(this.#looked).utilization
      this.#isWanted = utilization > busyShares[this.#isWanted ? "end" : "begin"]
      this.#looked = performance.eventLoopUtilization()
      this.#lookedMs = nowMs
    }
    if (!this.#isWanted) return false
    const threads = this.#threads
    if (threads.some((thread) => thread.hasRoomFor(batch))) return true
    if (threads.length < Math.min(threadsMax, this.freeCores) && threads.every(({ isRunning }) => isRunning))
      threads.push(new RecordThread(this.log))
    return false
  }

  check(batch: Buffer, rules: RecordRules): Promise<ThreadFindings> {
    return this.#threads.find((thread) => thread.hasRoomFor(batch))!.check(batch, rules)
  }
}
