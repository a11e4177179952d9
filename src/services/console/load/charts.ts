/** Selects the charts of a cluster, broker, topic, group or queue from a history, and says what they lack. */
import type { Chart, Line, Range, Subject } from "../shared/load.js"
import type { History } from "./history.js"
import { clusterKey, type ColumnName, columns } from "./rates.js"
import { groupOf, jobLines, topicOf } from "./sample.js"
import type { SeriesTable } from "./series-table.js"
import { brokersMax, busyLagsMax, busyQueuesMax, busyTopicsMax, type Track } from "./track.js"
import type { Visible } from "./visible.js"

/** A chart with more lines shows the largest ones. */
const linesMax = 6

const estimates =
  "These brokers do not report their load, so it is estimated. Records come from end offsets, which also count the markers of transactions. Bytes in are the growth of the logs, and are too low or missing while old records are deleted. Bytes out and the latency of writes are not available."

export const known = (value: number | undefined): number | null =>
  value === undefined || Number.isNaN(value) ? null : Number.isInteger(value) ? value : Number(value.toPrecision(5))

export function chartsOf(history: History, visible: Visible, { of, name }: Subject, range: Range) {
  const track = history.tracks[range]
  const isOttla = history.sample?.source !== "kafka"
  const notes = history.failure === undefined ? [] : [`The last sample has failed: ${history.failure}`]
  if (of === "queue") return { charts: [jobChart(track, visible, name)], notes: [...notes, ...boundNotes(history, of)] }
  if (history.sample?.lags.hasAllGroups === false)
    notes.push("The lag of some groups is missing: their broker does not respond, or is older than Apache Kafka 3.0.")
  if (of !== "group" && !isOttla) notes.push(estimates)
  if (of !== "group" && !isOttla && history.sample?.mayDescribeCluster === false)
    notes.push("Bytes in are missing: the console's login needs Describe on the cluster.")
  notes.push(...boundNotes(history, of))
  if (of === "group") return { charts: [lagChart(track, visible, groupOf, name, topicOf, notes)], notes }
  if (of === "topic") {
    if (!visible.topic(name))
      return { charts: [], notes: ["The topic is new, does not exist, or you may not describe it."] }
    const line = lineOf(track.topics, name)
    const latency: Chart = { title: "Write latency", unit: "ms", lines: [line("Mean", "meanMs")] }
    const lag = lagChart(track, visible, topicOf, name, groupOf, notes)
    return { charts: [...trafficCharts(line, isOttla), ...(isOttla ? [latency] : []), lag], notes }
  }
  if (!visible.cluster)
    return {
      charts: [],
      notes: ["These charts need Describe on the cluster. Each topic and group has its own charts."],
    }
  const line = lineOf(track.brokers, of === "cluster" ? clusterKey : name)
  const latency: Chart = isOttla
    ? { title: "Write latency", unit: "ms", lines: [line("Mean", "meanMs"), line("99th percentile", "p99Ms")] }
    : roundTripChart(track, of === "cluster" ? undefined : name, notes)
  const lag: Chart = {
    title: "Lag",
    unit: "records",
    lines: [line(of === "cluster" ? "All groups" : "All groups, in the partitions that it leads", "lag")],
  }
  const [hasTraffic, hasLag] = [visible.allTopics(), visible.allLags()]
  if (!hasTraffic) notes.push("The totals of records and bytes need Describe on all topics.")
  if (!hasLag) notes.push("The total lag needs Describe on all groups and their topics.")
  return { charts: [...(hasTraffic ? trafficCharts(line, isOttla) : []), latency, ...(hasLag ? [lag] : [])], notes }
}

type LineOf = (name: string, column: ColumnName) => Line

const lineOf =
  (table: SeriesTable, key: string): LineOf =>
  (name, column) => ({
    name,
    values: table
      .read(key, columns[column])
      .map((value) => (value === 0 && column.endsWith("Ms") ? null : known(value))),
  })

const trafficCharts = (line: LineOf, isOttla: boolean): Chart[] => [
  { title: "Records", unit: "records/s", lines: [line("In", "recordsIn")] },
  { title: "Bytes", unit: "bytes/s", lines: [line("In", "bytesIn"), ...(isOttla ? [line("Out", "bytesOut")] : [])] },
]

function roundTripChart({ brokers }: Track, id: string | undefined, notes: string[]): Chart {
  const ids = id === undefined ? brokers.keys().filter((key) => key !== clusterKey) : [id]
  const lines = ids.map((each) => lineOf(brokers, each)(`Broker ${each}`, "roundTripMs"))
  return largest({ title: "Round trip from the console", unit: "ms", lines }, notes)
}

type Part = (key: string) => string

function lagChart({ lags }: Track, visible: Visible, whose: Part, name: string, label: Part, notes: string[]): Chart {
  const keys = lags.keys().filter((key) => whose(key) === name && visible.lag(key))
  const lines = keys.map((key) => ({ name: label(key), values: lags.read(key, 0).map(known) }))
  return largest({ title: "Lag", unit: "records", lines }, notes)
}

/** The sums over the topics of the queue. */
function jobChart({ jobs, times }: Track, visible: Visible, group: string): Chart {
  const keys = jobs.keys().filter((key) => groupOf(key) === group && visible.lag(key))
  const lines = jobLines.map((name, column): Line => {
    const series = keys.map((key) => jobs.read(key, column))
    const values = times.map((_, at) => {
      const counts = series.flatMap((each) => known(each[at]) ?? [])
      return counts.length === 0 ? null : counts.reduce((a, b) => a + b)
    })
    return { name, values }
  })
  return { title: "Jobs", unit: "jobs", lines: keys.length === 0 ? [] : lines }
}

/** The lines are sorted by name, so that their colours stay. */
function largest(chart: Chart, notes: string[]): Chart {
  const { title, lines } = chart
  if (lines.length > linesMax) notes.push(`${title}: the chart has the ${linesMax} highest of ${lines.length} lines.`)
  const shown = lines
    .map((line) => ({ line, peak: line.values.reduce<number>((peak, value) => Math.max(peak, value ?? 0), 0) }))
    .sort((a, b) => b.peak - a.peak)
    .slice(0, linesMax)
  return { ...chart, lines: shown.map(({ line }) => line).sort((a, b) => (a.name < b.name ? -1 : 1)) }
}

function boundNotes({ values }: History, of: Subject["of"]): string[] {
  const bounds = [
    [of === "topic", values?.topics, busyTopicsMax, "topics"],
    [of === "topic" || of === "group", values?.lags, busyLagsMax, "lags"],
    [of === "queue", values?.jobs, busyQueuesMax, "queues"],
    [of === "broker", values?.brokers, brokersMax, "brokers"],
  ] as const
  return bounds.flatMap(([applies, rows, max, what]) => {
    const busy = applies ? [...(rows ?? [])].filter(([key, row]) => key !== clusterKey && row.some(Boolean)) : []
    return busy.length > max ? [`Only the ${max} ${what} with the highest values are recorded. Others have gaps.`] : []
  })
}
