/** Fetches the changelogs of all stores of a thread and passes on their records in slices, between other work. */
import { inBackground } from "../../client/background.js"
import type { Cluster } from "../../client/cluster/cluster.js"
import { Fetcher } from "../../client/consumer/fetcher.js"
import type { Position } from "../../client/positions/position.js"
import type { Env, Timer } from "../../core/env/env.js"
import type { WriteBuffers } from "./write-buffers.js"

export interface Reading {
  /** Called regularly, and when a response has arrived. */
  check(): void
  /** Applies a slice of the fetched records. Does not reject. */
  apply(position: Position): Promise<void>
  fail(error: unknown): void
}

const checkIntervalMs = 1_000

export class ChangelogReader {
  readonly #fetcher: Fetcher
  readonly #readings = new Map<Position, Reading>()
  #isRunning = false
  #hasNews = false
  #timer: Timer | undefined

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly buffers: WriteBuffers,
  ) {
    const { requestTimeoutMs, retryBackoffMs } = cluster.options
    this.#fetcher = new Fetcher(
      env,
      cluster,
      {
        ...{ maxWaitMs: 500, minBytes: 1, maxBytes: 16 << 20, partitionMaxBytes: 4 << 20, bufferBytes: 16 << 20 },
        ...{ isReadCommitted: true, checkCrcs: true, rackId: "", requestTimeoutMs, retryBackoffMs },
        // A reset changes the generation of the position, which `check` notices.
        resetTo: "earliest",
      },
      {
        arrived: () => this.#wake(),
        failed: (error) => {
          for (const reading of new Set(this.#readings.values())) reading.fail(error)
        },
      },
    )
  }

  add(topic: string, partition: number, offset: number, leaderEpoch: number, reading: Reading): Position {
    const position = this.#fetcher.add(topic, partition, offset, leaderEpoch)
    this.#readings.set(position, reading)
    this.#checkLater()
    return position
  }

  /** By the metadata that the client has. */
  partitionCount(topic: string): number {
    return this.cluster.topic(topic)?.partitions.length ?? 0
  }

  remove(position: Position): void {
    this.#readings.delete(position)
    this.#fetcher.remove(position.topic, position.partition)
  }

  close(): void {
    this.#timer?.cancel()
    this.#readings.clear()
    this.#fetcher.close()
  }

  #checkLater(): void {
    if (this.#timer !== undefined || this.#readings.size === 0) return
    this.#timer = this.env.timers.after(checkIntervalMs, () => {
      this.#timer = undefined
      this.#wake()
      this.#checkLater()
    })
  }

  #wake(): void {
    this.#hasNews = true
    if (this.#isRunning) return
    this.#isRunning = true
    inBackground(this.env, "reading changelogs", this.#run())
  }

  /** The partitions take turns, so that a long restore does not delay short ones and global tables. */
  #next(): { position: Position; reading: Reading } | undefined {
    for (const [position, reading] of this.#readings) {
      if (!position.hasNext) continue
      this.#readings.delete(position)
      this.#readings.set(position, reading)
      return { position, reading }
    }
    return undefined
  }

  async #run(): Promise<void> {
    try {
      for (;;) {
        await new Promise<void>((resolve) => this.env.timers.soon(resolve))
        while (this.buffers.backlog !== undefined) await this.buffers.backlog
        if (this.#hasNews) {
          this.#hasNews = false
          for (const reading of new Set(this.#readings.values())) reading.check()
        }
        const next = this.#next()
        if (next === undefined) return
        await next.reading.apply(next.position)
        this.buffers.saveIfFull()
        this.#fetcher.stir()
      }
    } finally {
      this.#isRunning = false
    }
  }
}
