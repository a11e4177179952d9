/**
 * Calculates medians and ratios from samples, compares them with the targets, and returns them as tables.
 */
import { kafkaVersion } from "../verify/harness/kafka-process.js"
import { rdkafkaDescription } from "./generator.js"
import { shapeSyntax } from "./ordinary/shape.js"
import type { Limit } from "./row-limits.js"
import { type Figure, groupNames, type Row, rows } from "./rows.js"
import { median } from "../verify/harness/statistics.js"

export type Subject = "ottla" | "kafka" | "limit"

/** Where and when figures were measured. */
export interface Occasion {
  /** Of Ottla. */
  readonly version: string
  readonly date: string
  readonly machine: string
  readonly commit?: string
  /** A remark about unusual conditions in this run. */
  readonly note?: string
}

export interface Medians extends Occasion {
  readonly runs: number
  readonly ottla?: number
  readonly kafka?: number
  /** The version of Apache Kafka that has the figure `kafka`. */
  readonly peer?: string
  /**
   * The figure of another library for the same work. The name includes the version. If `value` needs a setting,
   * `withDefaults` is the figure without it.
   */
  readonly library?: { readonly name: string; readonly value: number; readonly withDefaults?: number }
  /** The lowest and the highest ratio of a run of Ottla to the run of Apache Kafka beside it. */
  readonly spread?: readonly [number, number]
  readonly limit?: number
  /** The value of the limit in the figure's `absoluteIf`. */
  readonly condition?: number
}

export type Results = Readonly<Record<string, Medians>>

export class Samples {
  readonly #values = new Map<string, number[]>()
  /** Rows or parts that were not measured, each with the reason. */
  readonly skipped = new Map<string, string>()
  readonly #notes = new Map<string, string[]>()

  /** Adds a remark that is stored with the figures of one row. */
  addNote(row: string, note: string): void {
    this.#notes.set(row, [...(this.#notes.get(row) ?? []), note])
  }

  add(id: string, subject: Subject, value: number | undefined): void {
    if (value === undefined || !Number.isFinite(value)) return
    const key = `${id} ${subject}`
    const values = this.#values.get(key)
    if (values === undefined) this.#values.set(key, [value])
    else values.push(value)
  }

  /** Adds the result of one run: records per second, and CPU seconds of the broker per GB (10^9 bytes). */
  addLoad(row: string, subject: Subject, rate: number, cpu: number | undefined, bytes: number): void {
    this.add(`${row}/rate`, subject, rate)
    if (cpu !== undefined) this.add(`${row}/cpu`, subject, cpu / (bytes / 1e9))
  }

  of(id: string, subject: Subject): readonly number[] {
    return this.#values.get(`${id} ${subject}`) ?? []
  }

  results(occasion: Occasion, all: readonly Row[] = rows): Results {
    const results: Record<string, Medians> = {}
    const figures = all.flatMap(({ row, figures }) => figures.map((figure) => ({ ...figure, row })))
    for (const { row, id, limit, absoluteIf } of figures) {
      const [own, peer, alone] = [this.of(id, "ottla"), this.of(id, "kafka"), this.of(id, "limit")]
      if (own.length + peer.length + alone.length === 0) continue
      const ratios = own.map((value, run) => value / peer[run]!).filter(Number.isFinite)
      results[id] = {
        ...this.#occasionOf(row, occasion),
        runs: Math.max(own.length, peer.length, alone.length),
        ...defined("ottla", median(own)),
        ...peerFigure(median(peer)),
        ...(ratios.length > 1 && { spread: [Math.min(...ratios), Math.max(...ratios)] as const }),
        ...defined("limit", median(alone) ?? this.#valueOf(limit)),
        ...defined("condition", this.#valueOf(absoluteIf?.limit)),
      }
    }
    return results
  }

  #occasionOf(row: string, occasion: Occasion): Occasion {
    const note = [occasion.note ?? [], this.#notes.get(row) ?? []].flat().join(" ")
    return { ...occasion, ...(note !== "" && { note }) }
  }

  /** Undefined if this run has not measured everything that the limit needs. */
  #valueOf(limit: Limit | undefined): number | undefined {
    const measured = limit?.needs.map((id) => median(this.of(id, "limit")))
    return measured?.every((value) => value !== undefined) ? limit?.value(...measured) : undefined
  }
}

/** The part of `Medians` for a figure of Apache Kafka that was measured now. */
export const peerFigure = (kafka: number | undefined): Pick<Medians, "kafka" | "peer"> =>
  kafka === undefined ? {} : { kafka, peer: kafkaVersion }

/** Names Apache Kafka with the versions that these figures were measured with. */
export function peerName(figures: readonly (Medians | undefined)[]): string {
  const versions = new Set(figures.flatMap((figure) => figure?.peer ?? []))
  return `Apache Kafka ${[...versions].sort().join(" and ")}`.trim()
}

const defined = (name: string, value: number | undefined) => (value === undefined ? {} : { [name]: value })

export function formatValue(value: number | undefined, unit: Figure["unit"]): string {
  if (value === undefined) return "-"
  if (unit === "ratio" || unit === "CPU-s/GB") return value.toFixed(2)
  if (unit === "cores") return value.toFixed(3)
  if (unit === "CPU-us" || unit === "operations") return value.toFixed(value < 10 ? 2 : 1)
  if (unit === "ms") return value < 10 ? value.toFixed(2) : Math.round(value).toLocaleString("en-US")
  return Math.round(value).toLocaleString("en-US")
}

interface Verdict {
  readonly text: string
  /** Undefined if a value to compare with was not measured, or if the target does not hold on this machine. */
  readonly met: boolean | undefined
}

/** The targets of a figure and whether each is met. */
export function verdicts(figure: Figure, medians: Pick<Medians, Subject | "condition">): Verdict[] {
  const { ottla, kafka, limit, condition } = medians
  const { unit, absolute, absoluteIf } = figure
  const more = figure.better === "more"
  const verdict = (value: number | undefined, target: number, text: string): Verdict => ({
    text: `${more ? ">=" : "<="} ${text}`,
    met: value === undefined ? undefined : more ? value >= target : value <= target,
  })
  const over = (other: number | undefined) => (ottla === undefined || other === undefined ? undefined : ottla / other)
  const list: Verdict[] = []
  if (figure.ratio !== undefined) list.push(verdict(over(kafka), figure.ratio, `${figure.ratio} x`))
  if (figure.ofLimit !== undefined) list.push(verdict(over(limit), figure.ofLimit, `${figure.ofLimit} of the limit`))
  if (figure.difference !== undefined) {
    const difference = ottla === undefined || kafka === undefined ? undefined : ottla - kafka
    list.push(verdict(difference, figure.difference, `Kafka's + ${figure.difference} ${unit}`))
  }
  if (absolute === undefined) return list
  const text = `${formatValue(absolute, unit)}${unit === "ratio" ? "" : ` ${unit}`}`
  if (absoluteIf === undefined) return [...list, verdict(ottla, absolute, text)]
  const holds = condition !== undefined && condition <= absoluteIf.max
  const here = condition === undefined ? "not measured" : `${formatValue(condition, unit)} ${unit}`
  const where = `where ${absoluteIf.limit.text} is <= ${absoluteIf.max} ${unit}; here it is ${here}`
  return [...list, verdict(holds ? ottla : undefined, absolute, `${text} ${where}`)]
}

const mark = (met: boolean | undefined) => (met === undefined ? "" : met ? " (met)" : " (missed)")

/** A ratio that rounds to its target gets more digits, so that a miss is visible. */
function ratio(a: number | undefined, b: number | undefined, target: number | undefined): string {
  if (a === undefined || b === undefined) return "-"
  const short = (a / b).toFixed(2)
  return Number(short) === target ? (a / b).toFixed(4) : short
}

const header = ["work", "unit", "Ottla", "Apache Kafka", "ratio", "limit", "Ottla / limit", "target"]

function cells(figure: Figure, medians: Medians): string[] {
  const { ottla, kafka, limit } = medians
  const targets = verdicts(figure, medians)
  return [
    figure.work,
    figure.unit,
    figure.unit === "ratio" ? ratio(ottla, 1, figure.absolute) : formatValue(ottla, figure.unit),
    formatValue(kafka, figure.unit),
    ratio(ottla, kafka, figure.ratio),
    formatValue(limit, figure.unit),
    ratio(ottla, limit, figure.ofLimit),
    targets.map(({ text, met }) => `${text}${mark(met)}`).join(", "),
  ]
}

/** The table for the terminal: only the figures of this run, with their targets, in aligned columns. */
export function plainTable(results: Results, list: readonly Row[]): string {
  const lines = tableCells(results, list, true)
  const widths = lines[0]!.map((_name, column) => Math.max(...lines.map((line) => line[column]!.length)))
  const padded = (cell: string, column: number): string =>
    column < 2 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!)
  return lines.map((line) => line.map(padded).join("  ").trimEnd()).join("\n")
}

/** The header and a line for each measured figure. Columns without a value are left out. */
function tableCells(results: Results, list: readonly Row[], hasTargets: boolean): string[][] {
  const lines = list.flatMap(({ row, figures }) =>
    figures
      .filter(({ id }) => results[id])
      .map((figure, index) => [index === 0 ? row : "", ...cells(figure, results[figure.id]!)]),
  )
  const names = ["row", ...header]
  const isUsed = (_cell: string, column: number): boolean =>
    (hasTargets || names[column] !== "target") && lines.some((line) => !["", "-"].includes(line[column]!))
  return [names, ...lines].map((line) => line.filter(isUsed))
}

const ordinaryText: readonly string[] = [
  `The groups ordinary, large-batches and cloud send keyed orders in JSON with acks=all. The name of a row is \`${shapeSyntax}\`, and any numbers can be measured. Records have 1,000 bytes by default.`,
  "",
  "- flood: eight connections have five open requests each. A request has one prepared batch of AMOUNT records.",
  "- read: a flood, while five groups read every record without decompressing it, and commit every second. The time ends when the slowest has them all.",
  "- producers: two Java producers compress batches of AMOUNT records as fast as they can.",
  "- steady: four Java producers send AMOUNT records/s to one Java consumer, all with default settings. Latency is from the planned send to the consumer, and includes `linger.ms=5`.",
  "- group: as steady, but a consumer group of three members reads, and commits every second.",
  "- replicated: three brokers with three replicas get AMOUNT single records/s from a light generator without linger, with one connection for each partition. Latency is from the send to the consumer. CPU and disk operations are those of all brokers.",
  "- header: Ottla's topic has `ottla.batch.validation=header`. Apache Kafka has no such setting.",
  "- 3xBROKERS: three nodes with three replicas on one disk, each with so many brokers. A flood has 24 connections to them in all.",
  "- cloud: each broker has ext4 on a model of a cloud volume with 3,000 operations/s, 125 MB/s and 0.8 ms. The model uses CPU of the same machine, and saves unused capacity for one second. Its flushes are free, but are counted.",
  "- The page cache is written to the disk after each run. This counts as disk operations, but not as time. On a cloud volume it is done only for Apache Kafka, so that Ottla's checkpoints keep their work.",
]

/** The section of bench/RESULTS.md. */
export function resultsText(results: Results, all: readonly Row[] = rows): string {
  const measured = all
    .map((row) => ({ ...row, figures: row.figures.filter(({ id }) => results[id]) }))
    .filter((row) => row.figures.length > 0)
  return [
    "`npm run bench` measures Ottla beside Apache Kafka on one machine, which the load generator shares. `npm run bench -- NAME` measures one row or group, and `main` selects the groups mission, ordinary, cloud and start. The systems run alternately, after loads that let their compilers finish. Figures are medians, and ratios differ by 10 to 20 % between two measurements. The command also prints the project's target for each figure.",
    "Both systems have their default settings: Ottla syncs each record before it acknowledges it, Apache Kafka does not. Within a host, Ottla and the limits use TCP's congestion control Reno, and Apache Kafka uses the system's. If that is BBR, Ottla saves CPU in every row that sends records within the host, also between replicas. It does not save this between machines. CPU is the processor time of the broker; CPU-s/GB is per 10^9 bytes of records.",
    "The limit is what a minimal program reaches on the same machine. A broker can exceed the limit of a single loop by doing several things at once. Another host is a network namespace on this machine, connected by veth.",
    "",
    "The group mission has three nodes with three replicas, and its limit is a model in Node.js with the system's congestion control. [Performance](../docs/reference/performance.md#three-replicas) describes the load and the model.",
    "",
    ...ordinaryText,
    "",
    "The other groups:",
    "",
    `- Load generator: ${rdkafkaDescription.name}; ${rdkafkaDescription.settings}`,
    '- Rows that say "not decoded" use a smaller reader, which looks only at batch headers: in C for old records, otherwise in Node.js',
    "- The group stream writes and reads 0.8 to 2 GB in 4 partitions",
    "",
    ...groupNames.flatMap((group) => {
      const list = measured.filter((row) => row.group === group)
      return list.length === 0 ? [] : [`### ${group}`, "", ...groupLines(results, list)]
    }),
  ].join("\n")
}

function groupLines(results: Results, list: readonly Row[]): string[] {
  const line = (texts: readonly string[]) => `| ${texts.join(" | ")} |`
  const [names = [], ...lines] = tableCells(results, list, false)
  const remarks = list.flatMap((row) => {
    const text = [...limitSentences(results, row), ...(row.text === undefined ? [] : [row.text])].join(" ")
    return text === "" ? [] : [`- ${row.row}: ${text}`]
  })
  return [
    ...occasionLines(results, list).flatMap((text) => [text, ""]),
    line(names),
    `|${"---|".repeat(names.length)}`,
    ...lines.map(line),
    "",
    ...(remarks.length === 0 ? [] : [...remarks, ""]),
  ]
}

/** One line with machine and date. If the rows come from several runs, each run has a line that names its rows. */
function occasionLines(results: Results, list: readonly Row[]): string[] {
  const rowsOf = new Map<string, string[]>()
  for (const { row, figures } of list) {
    const { version, machine, date, runs, note } = results[figures[0]!.id]!
    const own = figures.map(({ id }) => results[id])
    const peer = own.some((figure) => figure?.peer !== undefined) ? ` and ${peerName(own)}` : ""
    const text = `Ottla ${version}${peer}, ${machine}, ${date}, ${runs} ${runs === 1 ? "run" : "runs"}.${note === undefined ? "" : ` ${note}`}`
    rowsOf.set(text, [...(rowsOf.get(text) ?? []), row])
  }
  return [...rowsOf].map(([text, names]) => (rowsOf.size === 1 ? text : `${names.join(", ")}: ${text}`))
}

function limitSentences(results: Results, { figures }: Row): string[] {
  const limited = figures.filter(({ id, limit }) => limit !== undefined && results[id]!.limit !== undefined)
  const texts = new Set(limited.map(({ limit }) => limit!.text))
  if (texts.size === 1) return [`Limit: ${[...texts][0]}.`]
  return limited.map(({ unit, limit }) => `Limit in ${unit}: ${limit!.text}.`)
}
