/**
 * Formats metrics as text for Prometheus (format 0.0.4): `Samples` collects those of one source, and `exposition` joins
 * all sources.
 *
 * Samples are kept as text, because ten thousand partitions would otherwise create a hundred thousand objects for each
 * scrape. A source can have at most `seriesMax` series of a metric; omitted ones are counted in `ottla_series_dropped`.
 */
import { Buffer } from "node:buffer"
import { type LatencyCounts, latencyBoundsMs } from "./latency.js"
import { type Metric, type MetricName, metrics } from "./metrics.js"

export type Labels = Readonly<Record<string, string | number>>

/** All samples of one metric from one source. A plain value, so that threads can send it. */
export interface Series<Name extends string = MetricName> {
  readonly name: Name | "ottla_series_dropped"
  /** Lines in UTF-8. */
  readonly text: readonly Uint8Array[]
}

/** Largest number of series of one metric. */
export const seriesMax = 10_000
/** The name of a group or a client can have 32 KiB. Series with long labels share a budget. */
const longLabelsLength = 1000
const allLongLabelsLengthMax = 4 << 20
/** Length of text that is converted to bytes together. */
const pieceLength = 16 << 10

interface Gathered {
  count: number
  leftOut: number
  latest: string
  readonly text: Uint8Array[]
}

export class Samples<Name extends string = MetricName> {
  readonly #metrics = new Map<Series<Name>["name"], Gathered>()
  readonly #common: string
  #longLabelsLength = 0

  /** `common`: labels for all samples. */
  constructor(common: Labels = {}) {
    this.#common = pairsOf(common, "")
  }

  add(name: Series<Name>["name"], value: number | LatencyCounts, labels: Labels = {}): void {
    const gathered = this.#of(name)
    if (gathered.count === seriesMax) {
      gathered.leftOut++
      return
    }
    const pairs = pairsOf(labels, this.#common)
    if (pairs.length > longLabelsLength) {
      this.#longLabelsLength += pairs.length
      if (this.#longLabelsLength > allLongLabelsLengthMax) {
        gathered.leftOut++
        return
      }
    }
    gathered.count++
    gathered.latest +=
      typeof value === "number" ? `${name}${inBraces(pairs)} ${valueText(value)}\n` : histogram(name, pairs, value)
    if (gathered.latest.length >= pieceLength) endPiece(gathered)
  }

  /** Counts series that are omitted. */
  leaveOut(name: Name, count: number = 1): void {
    this.#of(name).leftOut += count
  }

  /** The number of series of each metric, with the omitted ones. */
  counts(): [Series<Name>["name"], number][] {
    return [...this.#metrics].map(([name, { count, leftOut }]) => [name, count + leftOut])
  }

  #of(name: Series<Name>["name"]): Gathered {
    let gathered = this.#metrics.get(name)
    if (gathered === undefined) {
      gathered = { count: 0, leftOut: 0, latest: "", text: [] }
      this.#metrics.set(name, gathered)
    }
    return gathered
  }

  /** Returns all samples, and the number of omitted series. */
  finish(): readonly Series<Name>[] {
    for (const [metric, { leftOut }] of [...this.#metrics])
      if (leftOut > 0) this.add("ottla_series_dropped", leftOut, { metric })
    for (const gathered of this.#metrics.values()) if (gathered.latest !== "") endPiece(gathered)
    return [...this.#metrics].map(([name, { text }]) => ({ name, text }))
  }
}

function endPiece(gathered: Gathered): void {
  gathered.text.push(Buffer.from(gathered.latest))
  gathered.latest = ""
}

/** Combines the samples of all sources. */
export const exposition = (all: readonly Series[]): Buffer => expositionOf(metrics, all)

/** For a program with other metrics than a broker. */
export function expositionOf<Name extends string>(
  declared: Readonly<Record<Name, Metric>>,
  all: readonly Series<Name>[],
): Buffer {
  const byName = new Map<string, Uint8Array[]>()
  for (const { name, text } of all) {
    const { kind, help } = declared[name as Name] ?? metrics.ottla_series_dropped
    const known = byName.get(name)
    if (known === undefined)
      byName.set(name, [Buffer.from(`# HELP ${name} ${help}\n# TYPE ${name} ${kind}\n`), ...text])
    else known.push(...text)
  }
  return Buffer.concat([...byName.values()].flat())
}

function histogram(name: string, pairs: string, { counts, sumMs }: LatencyCounts): string {
  let text = ""
  let cumulative = 0
  counts.forEach((count, index) => {
    cumulative += count
    const bound = latencyBoundsMs[index]
    const le = bound === undefined ? "+Inf" : String(bound / 1000)
    text += `${name}_bucket${inBraces(pairsOf({ le }, pairs))} ${cumulative}\n`
  })
  const labels = inBraces(pairs)
  return `${text}${name}_sum${labels} ${valueText(sumMs / 1000)}\n${name}_count${labels} ${cumulative}\n`
}

function pairsOf(labels: Labels, before: string): string {
  let text = before
  for (const name in labels) text += `${text === "" ? "" : ","}${name}="${labelText(String(labels[name]))}"`
  return text
}

const inBraces = (pairs: string): string => (pairs === "" ? "" : `{${pairs}}`)

/** The value of a label as it is written between quotation marks. */
export const labelText = (text: string): string =>
  /[\\"\n]/.test(text) ? text.replace(/\\/g, "\\\\").replace(/"/g, '\\"').replace(/\n/g, "\\n") : text

const valueText = (value: number): string =>
  Number.isFinite(value) ? String(value) : Number.isNaN(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf"

export const expositionType = "text/plain; version=0.0.4; charset=utf-8"
