/**
 * Computes the values of the charts from two samples.
 *
 * Invariant: a value is NaN unless both samples have all counters that it depends on. So a restart, a new leader or a
 * broker without a response gives a gap, and never a negative value or a false peak.
 */
import { latencyBoundsMs } from "../../../core/observe/latency.js"
import type { BrokerSample, Counter, Sample } from "./sample.js"

/** The order of the values in a row. A topic has the first four. A latency of 0 means that there was no write. */
export const columns = { recordsIn: 0, bytesIn: 1, bytesOut: 2, meanMs: 3, p99Ms: 4, roundTripMs: 5, lag: 6 } as const
export type ColumnName = keyof typeof columns

export type Rows = ReadonlyMap<string, readonly number[]>

export interface Values {
  readonly topics: Rows
  /** By id. The row `clusterKey` is for all brokers. Internal topics are not counted. */
  readonly brokers: Rows
  /** One column, by `lagKey`. */
  readonly lags: Rows
  /** As in a sample. */
  readonly jobs: Rows
}

export const clusterKey = ""

const zeros = (): number[] => [0, 0, 0, 0, 0]
const unknown: readonly number[] = zeros().fill(Number.NaN)
const growth = (before: number, now: number): number => (now >= before ? now - before : Number.NaN)

function addTo(sums: number[], values: readonly number[]): void {
  for (let index = 0; index < values.length; index++) sums[index] = (sums[index] ?? 0) + values[index]!
}

/** `before` is undefined after a failed sample. */
export function valuesOf(before: Sample | undefined, now: Sample): Values {
  const names = now.topics ?? before?.topics ?? new Map<string, never>()
  const topics = new Map([...names.keys()].map((name) => [name, zeros()]))
  const served = new Set<string>()
  const brokers = new Map<string, number[]>()
  const all = { rates: zeros(), produce: [] as number[] }
  for (const id of new Set([...now.brokers.keys(), ...(before?.brokers.keys() ?? [])])) {
    const [earlier, later] = [before?.brokers.get(id), now.brokers.get(id)]
    const isComparable = earlier !== undefined && earlier.incarnationId === later?.incarnationId
    const rates = isComparable ? zeros() : [...unknown]
    const add = (topic: string, perSecond: readonly number[]) => {
      if (!topics.has(topic)) return
      addTo(topics.get(topic)!, perSecond)
      if (!names.get(topic)!.isInternal) addTo(rates, perSecond)
    }
    for (const { topic, isLed } of later?.counters.values() ?? []) if (isLed) served.add(topic)
    if (isComparable) compare(earlier, later, add)
    else for (const each of [earlier, later]) for (const { topic } of each?.counters.values() ?? []) add(topic, unknown)
    const produce = isComparable ? produceOf(earlier, later) : [Number.NaN]
    addTo(all.rates, rates)
    addTo(all.produce, produce)
    if (later !== undefined)
      brokers.set(String(id), brokerRow(rates, produce, later.roundTripMs, now.lags.ofBrokers.get(id)!))
  }
  brokers.set(clusterKey, brokerRow(all.rates, all.produce, 0, now.lags.total))
  // It is not known which topics such a broker has.
  const isSilent = [...now.brokers].some(([id, each]) => each === undefined && before?.brokers.get(id) === undefined)
  const topicRow = (name: string, [records, bytesIn, bytesOut, writes, writeMs]: readonly number[]) =>
    served.has(name) && !isSilent
      ? [records!, bytesIn!, bytesOut!, writes === 0 ? 0 : writeMs! / writes!]
      : unknown.slice(1)
  return {
    topics: new Map([...topics].map(([name, sums]) => [name, topicRow(name, sums)])),
    brokers,
    lags: new Map([...now.lags.ofReaders].map(([key, lag]) => [key, [lag]])),
    jobs: now.jobs,
  }
}

function compare(before: BrokerSample, now: BrokerSample, add: (topic: string, perSecond: readonly number[]) => void) {
  const seconds = (now.atMs - before.atMs) / 1000
  for (const [key, counter] of now.counters) {
    const earlier = before.counters.get(key)?.totals
    add(
      counter.topic,
      counter.totals.map(
        (total, index) => growth(earlier?.[index] ?? startOf(counter, total, before), total) / seconds,
      ),
    )
  }
  for (const [key, { topic, isLed }] of before.counters) if (isLed && !now.counters.has(key)) add(topic, unknown)
}

/** The total of a counter at the time of a sample that does not have it. */
const startOf = ({ sinceMs }: Counter, total: number, before: BrokerSample): number =>
  total === 0 || sinceMs >= before.atMs ? 0 : Number.NaN

/** The sum of the durations, and then the number of requests in each bucket. */
function produceOf({ produce: before }: BrokerSample, { produce: now }: BrokerSample): number[] {
  if (before === undefined || now === undefined) return [0]
  return [growth(before.sumMs, now.sumMs), ...now.counts.map((count, index) => growth(before.counts[index]!, count))]
}

function brokerRow(rates: readonly number[], produce: readonly number[], roundTripMs: number, lag: number): number[] {
  const [sumMs = 0, ...counts] = produce
  const requests = counts.reduce((sum, count) => sum + count, 0)
  const latency = Number.isNaN(sumMs)
    ? [sumMs, sumMs]
    : requests === 0
      ? [0, 0]
      : [sumMs / requests, p99Of(counts, requests)]
  return [...rates.slice(0, 3), ...latency, roundTripMs, lag]
}

/** It assumes that the durations are spread evenly in their bucket. */
function p99Of(counts: readonly number[], requests: number): number {
  let left = requests * 0.99
  for (const [index, upperMs] of latencyBoundsMs.entries()) {
    const lowerMs = latencyBoundsMs[index - 1] ?? 0
    if (left <= counts[index]!) return lowerMs + ((upperMs - lowerMs) * left) / counts[index]!
    left -= counts[index]!
  }
  return latencyBoundsMs.at(-1)!
}
