/** Samples a cluster with one login, and keeps the values and events of the last hour in memory. */
import { ClosedError } from "../../../client/errors.js"
import type { Cluster } from "../../../client/cluster/cluster.js"
import type { Env, Timer } from "../../../core/env/env.js"
import { type ClusterEvent, type Range, rangeMs } from "../shared/load.js"
import { listBrokers } from "./brokers.js"
import { Changes } from "./changes.js"
import type { Values } from "./rates.js"
import type { Sample } from "./sample.js"
import { takeSample } from "./take-sample.js"
import { Track, type TrackState } from "./track.js"

const shortestIntervalMs = { live: 2000, hour: 10_000 } as const
const intervalMsMax = 60_000
/** The interval for each item of a sample. It keeps the samples below 1 % of a core. */
const intervalMsPerItem = { ottla: 0.4, kafka: 1 } as const
/** After a call for the live range, samples are frequent for this time. */
const liveMs = 15_000
/** Time without a call after which the history ends. */
export const unusedMsMax = 3_600_000
const eventsMax = 200

/** Plain values, from which a history in another thread can continue. */
export interface HistoryState extends Readonly<Record<Range, TrackState>> {
  readonly events: ClusterEvent[]
  readonly sample: Sample | undefined
}

export interface HistoryOptions {
  readonly earlier?: HistoryState | undefined
  readonly cluster: Cluster
  /** With at most this number of brokers, the history continues without calls. */
  readonly unattendedBrokersMax: number
  onStopped(): void
}

export class History {
  readonly tracks: Readonly<Record<Range, Track>>
  /** The oldest is first. */
  readonly events: ClusterEvent[]
  /** The last sample that has succeeded. */
  sample: Sample | undefined
  /** Those of the last sample. */
  values: Values | undefined
  /** Why the last sample has failed. */
  failure: string | undefined
  readonly #changes = new Changes()
  readonly #first: Promise<void>
  #usedMs = Number.NEGATIVE_INFINITY
  #liveUntilMs = Number.NEGATIVE_INFINITY
  /** Undefined while a sample is taken. */
  #timer: Timer | undefined
  #isStopped = false

  constructor(
    private readonly env: Env,
    private readonly options: HistoryOptions,
  ) {
    const { live, hour, events = [], sample } = options.earlier ?? {}
    this.tracks = { live: new Track(rangeMs.live, live), hour: new Track(rangeMs.hour, hour) }
    this.events = events
    this.sample = sample
    if (sample !== undefined) this.#changes.next(sample)
    this.#first = this.#run()
  }

  state(): HistoryState {
    const { tracks, events, sample } = this
    return { live: tracks.live.state(), hour: tracks.hour.state(), events, sample }
  }

  /** Call it for each call of a page. Resolves when the first sample has ended. */
  use(range?: Range): Promise<void> {
    this.#usedMs = this.env.clock.monotonicMs()
    if (range === "live") this.#liveUntilMs = this.#usedMs + liveMs
    if (this.#timer !== undefined) this.#schedule()
    return this.#first
  }

  intervalMs(range: Range): number {
    const costMs = this.sample === undefined ? 0 : this.sample.items * intervalMsPerItem[this.sample.source]
    return Math.min(intervalMsMax, Math.max(shortestIntervalMs[range], Math.round(costMs)))
  }

  stop(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#timer?.cancel()
    this.#timer = undefined
    this.options.onStopped()
  }

  #schedule(): void {
    const nowMs = this.env.clock.monotonicMs()
    const { live, hour } = this.tracks
    const hourDueMs = hour.times.at(-1)! + this.intervalMs("hour")
    // The first rates need a second sample.
    const isLive = nowMs < this.#liveUntilMs || live.times.length < 2
    const dueMs = isLive ? live.times.at(-1)! + this.intervalMs("live") : hourDueMs
    const pauseMs = Math.max(dueMs - nowMs, 0)
    this.#timer?.cancel()
    this.#timer = this.env.timers.after(pauseMs, () => void this.#run())
  }

  async #run(): Promise<void> {
    this.#timer = undefined
    const { cluster, unattendedBrokersMax } = this.options
    const atMs = this.env.clock.monotonicMs()
    let sample: Sample | undefined
    try {
      const list = await listBrokers(cluster)
      if (list.ids.length > unattendedBrokersMax && this.#isUnused()) return this.stop()
      sample = await takeSample(cluster, list)
      this.failure = undefined
    } catch (error) {
      if (error instanceof ClosedError || (unattendedBrokersMax === 0 && this.#isUnused())) return this.stop()
      this.failure = error instanceof Error ? error.message : String(error)
      this.env.log.log("debug", "a sample for the charts of the console has failed", { error: this.failure })
    }
    if (this.#isStopped) return
    this.#add(atMs, sample)
    this.#schedule()
  }

  #isUnused(): boolean {
    return this.env.clock.monotonicMs() - this.#usedMs > unusedMsMax
  }

  #add(atMs: number, sample: Sample | undefined): void {
    const { live, hour } = this.tracks
    this.values = live.add(atMs, sample)
    // Of the frequent samples, the hour gets the one that is closest to its own interval.
    const sinceMs = atMs - (hour.times.at(-1) ?? Number.NEGATIVE_INFINITY)
    if (sinceMs + this.intervalMs("live") / 2 > shortestIntervalMs.hour) hour.add(atMs, sample)
    if (sample === undefined) return
    this.sample = sample
    const timeMs = Math.round(this.env.clock.wallMs())
    for (const change of this.#changes.next(sample)) this.events.push({ ...change, timeMs })
    this.events.splice(0, this.events.length - eventsMax)
  }
}
