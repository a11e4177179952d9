/** Keeps the values of one range of the charts. */
import { columns, valuesOf, type Values } from "./rates.js"
import { jobLines, type Sample } from "./sample.js"
import { SeriesTable, type TableState } from "./series-table.js"

/** Limits for the series that are not 0 at the same time. A lag is that of one group in one topic. */
export const busyTopicsMax = 1000
export const busyLagsMax = 5000
export const busyQueuesMax = 1000
export const brokersMax = 60

const noValues: Values = { topics: new Map(), brokers: new Map(), lags: new Map(), jobs: new Map() }

export interface TrackState extends Readonly<Record<keyof Values, TableState>> {
  readonly times: number[]
  readonly before: Sample | undefined
}

export class Track {
  /** Monotonic times of the frames of all tables. */
  readonly times: number[]
  readonly topics: SeriesTable
  /** With the row of the cluster. */
  readonly brokers: SeriesTable
  readonly lags: SeriesTable
  readonly jobs: SeriesTable
  #before: Sample | undefined

  constructor(
    private readonly keptMs: number,
    earlier?: TrackState,
  ) {
    this.times = earlier?.times ?? []
    this.topics = new SeriesTable(columns.meanMs + 1, busyTopicsMax, earlier?.topics)
    this.brokers = new SeriesTable(Object.keys(columns).length, brokersMax + 1, earlier?.brokers)
    this.lags = new SeriesTable(1, busyLagsMax, earlier?.lags)
    this.jobs = new SeriesTable(jobLines.length, busyQueuesMax, earlier?.jobs)
    this.#before = earlier?.before
  }

  state(): TrackState {
    const { times, topics, brokers, lags, jobs } = this
    return {
      times,
      topics: topics.state(),
      brokers: brokers.state(),
      lags: lags.state(),
      jobs: jobs.state(),
      before: this.#before,
    }
  }

  /** `sample` is undefined if it has failed. Returns the added values. */
  add(atMs: number, sample: Sample | undefined): Values {
    const values = sample === undefined ? noValues : valuesOf(this.#before, sample)
    this.#before = sample
    this.times.push(atMs)
    const old = this.times.findIndex((timeMs) => timeMs >= atMs - this.keptMs)
    this.times.splice(0, old)
    for (const name of ["topics", "brokers", "lags", "jobs"] as const) {
      this[name].add(values[name])
      this[name].dropOldest(old)
    }
    return values
  }
}
