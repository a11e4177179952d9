/** Turns the figures of the large cluster into tables in Markdown. */
import { quantile } from "../harness/statistics.js"
import { drawYears, hasScenariosOfYear, type Year } from "./availability.js"
import { operations, type Work } from "./controller-alone.js"
import { costs } from "./costs.js"
import { faultKinds } from "./failure-rates.js"
import { lateMs, requestTimeoutMs, retryBackoffMs } from "./light-client.js"
import type { Figures, RunResult } from "./run.js"
import { type ScenarioName, scenarios } from "./scenarios.js"
import { minInsyncReplicas, racks, replicationFactor } from "./size.js"
import { countEach, type Range } from "./spread.js"
import { recordIntervalMs } from "./traffic.js"

const yearCount = 100

type Column<T> = readonly [title: string, cell: (row: T) => string | number | undefined]

const numberText = (value: number, digits = value < 10 ? 1 : 0): string =>
  value.toLocaleString("en-US", { maximumFractionDigits: digits })
const rangeText = ({ least, most }: Range): string => `${least} to ${most}`
/** Rounds down, so that an availability never looks better than it is. */
const percentText = (share: number): string => `${(Math.floor(share * 1e6) / 1e4).toFixed(4)} %`
const most = (values: readonly number[]): number | undefined => quantile(values, 1)

function table<T>(rows: readonly T[], columns: readonly Column<T>[]): string {
  const text = (cell: string | number | undefined): string =>
    typeof cell === "number" ? numberText(cell) : (cell ?? "-")
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`
  return [
    line(columns.map(([title]) => title)),
    `|${"---|".repeat(columns.length)}`,
    ...rows.map((row) => line(columns.map(([, cell]) => text(cell(row))))),
  ].join("\n")
}

export const leaderlessMs = ({ takeovers }: Figures): number | undefined =>
  most(takeovers.map((each) => each.leaderlessMs))
export const heirsOf = ({ takeovers }: Figures): number[] => [...countEach(takeovers.map(({ heir }) => heir)).values()]
const perSecond = (count: number, { durationMs }: Figures): number => (count * 1000) / durationMs

const waitColumns: readonly Column<Figures>[] = [
  ["duration, ms", ({ durationMs }) => durationMs],
  ["leaders lost", ({ takeovers }) => takeovers.length],
  ["no leader, longest, ms", leaderlessMs],
  ["partitions probed", ({ waits }) => waits.probedMs.size],
  ["until written, p50, ms", ({ waits }) => quantile(waits.probesMs, 0.5)],
  ["longest, ms", ({ waits }) => waits.longestMs],
]

const spreadColumns: readonly Column<Figures>[] = [
  ["leaders per broker", ({ spread }) => rangeText(spread.leaders)],
  ["replicas per broker", ({ spread }) => rangeText(spread.replicas)],
  ["brokers that take over", (figures) => heirsOf(figures).length || undefined],
  ["most that one takes over", (figures) => most(heirsOf(figures))],
]

const metadataColumns: readonly Column<Figures>[] = [
  ["responses", ({ load }) => load.metadataResponses],
  ["most in a second", ({ load }) => load.metadataPerSecondMost],
  ["largest, bytes", ({ load }) => load.metadataBytesMost],
  ["total, MB", ({ load }) => load.metadataBytes / 1e6],
]

const controllerColumns: readonly Column<Figures>[] = [
  ["requests", ({ load }) => load.controllerRequests],
  ["records", ({ metadataRecords }) => metadataRecords],
  ["sent, MB", ({ load }) => load.controllerSentBytes / 1e6],
  ["CPU, ms", ({ load }) => load.controllerCpuMs],
  ["of it decisions, ms", ({ load }) => load.decisionsCpuMs],
]

/** A figure of one scenario, for the comparison of sizes. */
const growth = (
  name: ScenarioName,
  title: string,
  of: (figures: Figures, result: RunResult) => number | undefined,
): Column<RunResult> => [
  `${scenarios[name].title}: ${title}`,
  (result) => {
    const figures = result.scenarios.get(name)
    return figures && of(figures, result)
  },
]

const growthRows: readonly Column<RunResult>[] = [
  ["partitions", ({ placement }) => placement.length],
  ["clients", ({ clients }) => clients],
  ["leaders per broker", ({ setup }) => rangeText(setup.spread.leaders)],
  ["replicas per broker", ({ setup }) => rangeText(setup.spread.replicas)],
  ["Metadata response with all topics, KB", ({ allTopicsBytes }) => allTopicsBytes / 1000],
  ["creation of all topics: CPU of decisions, ms", ({ setup }) => setup.load.decisionsCpuMs],
  growth("quiet", "requests to the controller per second", (each) => perSecond(each.load.controllerRequests, each)),
  growth("quiet", "CPU of the controller, ms per second", (each) => perSecond(each.load.controllerCpuMs, each)),
  growth("quiet", "replica fetches per broker and second", (each, { size }) =>
    perSecond(each.load.replicaFetches / size.brokers, each),
  ),
  growth("killed", "no leader, longest, ms", leaderlessMs),
  growth("killed", "most leaderships that one broker takes over", (each) => most(heirsOf(each))),
  growth("killed", "metadata records", (each) => each.metadataRecords),
  growth("killed", "CPU of decisions, ms", (each) => each.load.decisionsCpuMs),
  growth("killed", "CPU of the whole simulation per broker, ms", (each, { size }) => each.cpuMs / size.brokers),
  growth("rack", "no leader, longest, ms", leaderlessMs),
  growth("rack", "CPU of decisions, ms", (each) => each.load.decisionsCpuMs),
  growth("restart", "brokers restarted", (_, { size }) => size.restartedBrokers),
  growth("restart", "metadata records", (each) => each.metadataRecords),
  growth("restart", "CPU of decisions, ms", (each) => each.load.decisionsCpuMs),
  growth("restart", "sent by the controller, MB", (each) => each.load.controllerSentBytes / 1e6),
  growth("move", "CPU of decisions, ms", (each) => each.load.decisionsCpuMs),
  growth("create", "CPU of decisions, ms", (each) => each.load.decisionsCpuMs),
]

function scenarioTable(result: RunResult, columns: readonly Column<Figures>[]): string {
  const cells = columns.map(([title, cell]): Column<[ScenarioName, Figures]> => [title, ([, figures]) => cell(figures)])
  return table([...result.scenarios], [["scenario", ([name]) => scenarios[name].title], ...cells])
}

function summaryLines(results: readonly RunResult[], years: readonly Year[]): string[] {
  const total = (of: (result: RunResult) => number): number => results.reduce((sum, each) => sum + of(each), 0)
  const lost = total((each) => each.lost)
  const lines = (["killed", "silent"] as const).flatMap((name) => {
    const figures = results.at(-1)!.scenarios.get(name)
    if (figures === undefined) return []
    const ms = leaderlessMs(figures) ?? 0
    const moved = `${figures.takeovers.length} leaderships move in ${numberText(ms)} ms`
    return `${scenarios[name].title}: ${moved}`
  })
  const [year] = years
  if (year !== undefined)
    lines.push(
      `computed availability in the year of the seed, mean of the partitions: ${percentText(year.ofPartition)}`,
    )
  lines.push(`records lost: ${lost} of ${numberText(total((each) => each.acknowledged))} that were acknowledged`)
  return lines.map((line) => `- ${line}`)
}

function yearParts(years: readonly Year[]): string[] {
  const [first] = years
  if (first === undefined) return []
  const rows: readonly [string, (year: Year) => number, (value: number) => string, 0 | 1][] = [
    ["a partition waits when nodes leave and return, s", (year) => year.changesSeconds, numberText, 1],
    ["a partition has too few replicas or controllers, s", (year) => year.overlapsSeconds, numberText, 1],
    ["availability of a partition", (year) => year.ofPartition, percentText, 0],
    [
      `the same, if clients wait ${requestTimeoutMs / 1000} s for a silent leader`,
      (year) => year.withSlowClients,
      percentText,
      0,
    ],
    ["time in which all partitions can be written", (year) => year.ofAllPartitions, percentText, 0],
  ]
  return [
    "### A year",
    "The year is computed. The quiet time between faults is not executed. The faults are drawn from the seed, and each costs the waiting time that its scenario had above. While faults overlap, a partition with too few replicas cannot be written; without a majority of controllers, all partitions count as not writable. Faults of the whole site (power, cooling, core network), mistakes of operators and defects of the software are not included.",
    table(faultKinds, [
      ["fault", ({ what }) => what],
      ["per year", ({ perYear, hits }) => `${numberText(perYear, 2)} per ${hits}`],
      ["in the year of the seed", (kind) => first.faults.filter((fault) => fault.kind === kind).length],
      ["source", ({ source }) => source],
    ]),
    'Ford: Ford et al., "Availability in Globally Distributed Storage Systems", OSDI 2010. Dean: Jeff Dean, "Designs, Lessons and Advice from Building Large Distributed Systems", LADIS 2009.',
    table(rows, [
      ["figure", ([title]) => title],
      ["year of the seed", ([, of, text]) => text(of(first))],
      [`median of ${years.length} years`, ([, of, text]) => text(quantile(years.map(of), 0.5)!)],
      ["worst", ([, of, text, worst]) => text(quantile(years.map(of), worst)!)],
    ]),
    "The figures of a partition are the mean of all partitions.",
  ]
}

function sizeSentences({ size, scenarios: ran }: RunResult): string {
  const sentences: Partial<Record<ScenarioName, string>> = {
    restart: ` The rolling restart covers the controllers and ${size.restartedBrokers} of ${size.brokers} brokers, and counts for all brokers in the year.`,
    move: ` ${size.movedPartitions} partitions are moved.`,
    create: ` The large topic has ${numberText(size.newTopicPartitions)} partitions.`,
  }
  return [...ran.keys()].map((name) => sentences[name] ?? "").join("")
}

/** The work of each operation, by the number of brokers. */
export type ControllerAlone = ReadonlyMap<number, readonly Work[]>

function aloneParts(alone: ControllerAlone): string[] {
  if (alone.size === 0) return []
  const cell = ({ records, cpuMs }: Work): string =>
    `${numberText(records)} x ${numberText((cpuMs * 1000) / records)} µs`
  return [
    "All nodes share the caches of one processor here, so the same work is slower in a larger cluster. The next table has the controller alone: its metadata records, and the CPU time for each, with heartbeats and with a log in memory. The time for one record still grows, but much more slowly than the cluster. The likely causes are the deeper map of topics and the caches.",
    table(
      [...Object.keys(operations).entries()],
      [
        ["operation", ([, title]) => title],
        ...[...alone].map(
          ([brokers, works]): Column<[number, string]> => [`${brokers} brokers`, ([index]) => cell(works[index]!)],
        ),
      ],
    ),
  ]
}

/** `results`: by ascending size. The details are those of the largest. `origin`: command, machine and date. */
export function reportText(
  results: readonly RunResult[],
  seed: number,
  origin: string,
  alone: ControllerAlone = new Map(),
): string {
  const result = results.at(-1)!
  const { size, placement, clients } = result
  const years = hasScenariosOfYear(result) ? drawYears(result, seed, yearCount) : []
  const sizes = results.map(
    (each): Column<Column<RunResult>> => [`${each.size.brokers} brokers`, ([, cell]) => cell(each)],
  )
  return [
    origin,
    `The simulator runs the real nodes: ${size.brokers} brokers and ${racks} controllers in ${racks} racks, with ${numberText(size.topics)} topics, ${numberText(placement.length)} partitions x ${replicationFactor} replicas and \`min.insync.replicas=${minInsyncReplicas}\`. ${numberText(clients)} clients write and read one small record per partition every ${recordIntervalMs / 1000} s with \`acks=all\`. So logs are short: the figures show the cost of coordination, not of copying or checking records. A load of gigabytes per second is not simulated.`,
    "Times are simulated and contain no CPU time. Only the figures named CPU are real time; they differ from run to run. Those of the controller leave out garbage collection, because all nodes share one heap.",
    "### Summary",
    summaryLines(results, years).join("\n"),
    "A killed process is noticed at once, because its connections are reset. A silent machine is noticed at most 900 ms after its last heartbeat ([Clusters](../docs/reference/clusters.md#fail-over)). A rack with the active controller takes longer, and all partitions together are [available less often](#a-year) than one.",
    "### Time without a leader",
    `A leadership has moved when all running brokers know the new leader. Each partition that loses a replica or changes its leader is probed: a record is sent at that moment. A client repeats a failed request after ${retryBackoffMs} ms, and asks for metadata every ${lateMs} ms while a response is missing. A client that asks less often needs longer after a silent fault. Each scenario includes the return of the nodes and the election of the preferred leaders.${sizeSentences(result)}`,
    scenarioTable(result, waitColumns),
    "### Spread",
    "Measured before the lost nodes return and before the preferred leaders are elected. So after a rolling restart, the last broker leads nothing.",
    scenarioTable(result, spreadColumns),
    "### Metadata responses",
    "Each client asks for its own topic. A response also lists all brokers.",
    scenarioTable(result, metadataColumns),
    "### Active controller",
    "Its CPU time includes its simulated disk and network. Decisions are the turns of its event loop that append records.",
    scenarioTable(result, controllerColumns),
    "### Growth",
    "Topics, clients, moved partitions and the large topic are proportional to the brokers. Every broker reads every metadata record, so the bytes that the controller sends grow with brokers times records. A broker fetches from all brokers of the other racks, so its idle fetches grow with the brokers. The placement of a new replica compares all brokers, so a part of the creation grows with brokers times partitions.",
    table(
      growthRows.filter(([, cell]) => cell(result) !== undefined),
      [["figure", ([title]) => title], ...sizes],
    ),
    ...aloneParts(alone),
    ...yearParts(years),
    "### Costs",
    "The simulation has these fixed costs. A source in code font is a row of `npm run bench -- limits`, as measured on an Intel Xeon.",
    table(Object.values(costs), [
      ["cost", ({ what }) => what],
      ["value", ({ value, unit }) => `${numberText(value, 2)} ${unit}`],
      ["source", ({ source }) => source],
    ]),
  ].join("\n\n")
}
