/**
 * Calculates medians and ratios from samples, compares them with the targets, and returns them as tables.
 *
 * Rows that were not measured in a run keep their figures and their date from the earlier results. `main.ts` reads and
 * writes the files.
 */
import { rdkafkaDescription } from "./generator.js"
import type { Limit } from "./row-limits.js"
import { type Figure, figures, groupNames, type Row, rows } from "./rows.js"
import { median } from "./statistics.js"
import { kafkaVersion } from "./systems.js"

export type Subject = "ottla" | "kafka" | "limit" | "kernel"

/** Where and when figures were measured. */
export interface Occasion {
  readonly date: string
  readonly machine: string
  /** A remark about unusual conditions in this run. */
  readonly note?: string
}

export interface Medians extends Occasion {
  readonly runs: number
  readonly ottla?: number
  readonly kafka?: number
  readonly limit?: number
  /** Ottla's value if it needed CPU time only for the kernel and the checksums, and no core was ever idle. */
  readonly kernel?: number
  /** The value of the limit in the figure's `absoluteIf`. */
  readonly condition?: number
}

export type Results = Readonly<Record<string, Medians>>

export class Samples {
  readonly #values = new Map<string, number[]>()
  /** Rows or parts that were not measured, each with the reason. */
  readonly skipped = new Map<string, string>()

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

  results(before: Results, occasion: Occasion): Results {
    const results: Record<string, Medians> = { ...before }
    for (const { id, limit, absoluteIf } of figures) {
      const [own, peer, alone] = [this.of(id, "ottla"), this.of(id, "kafka"), this.of(id, "limit")]
      if (own.length + peer.length + alone.length === 0) continue
      results[id] = {
        ...occasion,
        runs: Math.max(own.length, peer.length, alone.length),
        ...defined("ottla", median(own)),
        ...defined("kafka", median(peer)),
        ...defined("limit", median(alone) ?? this.#valueOf(limit)),
        ...defined("kernel", median(this.of(id, "kernel"))),
        ...defined("condition", this.#valueOf(absoluteIf?.limit)),
      }
    }
    return results
  }

  /** Undefined if this run has not measured everything that the limit needs. */
  #valueOf(limit: Limit | undefined): number | undefined {
    const measured = limit?.needs.map((id) => median(this.of(id, "limit")))
    return measured?.every((value) => value !== undefined) ? limit?.value(...measured) : undefined
  }
}

const defined = (name: string, value: number | undefined) => (value === undefined ? {} : { [name]: value })

export function formatValue(value: number | undefined, unit: Figure["unit"]): string {
  if (value === undefined) return "-"
  if (unit === "ratio" || unit === "CPU-s/GB" || unit === "CPU-s") return value.toFixed(2)
  if (unit === "cores") return value.toFixed(3)
  if (unit === "CPU-us") return value.toFixed(1)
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
  const relative: Verdict[] = []
  if (figure.ratio !== undefined) relative.push(verdict(over(kafka), figure.ratio, `${figure.ratio} x`))
  if (figure.ofLimit !== undefined)
    relative.push(verdict(over(limit), figure.ofLimit, `${figure.ofLimit} of the limit`))
  const list = figure.isEither ? [either(relative)] : relative
  if (absolute === undefined) return list
  const text = `${formatValue(absolute, unit)}${unit === "ratio" ? "" : ` ${unit}`}`
  if (absoluteIf === undefined) return [...list, verdict(ottla, absolute, text)]
  const holds = condition !== undefined && condition <= absoluteIf.max
  const here = condition === undefined ? "not measured" : `${formatValue(condition, unit)} ${unit}`
  const where = `where ${absoluteIf.limit.text} is <= ${absoluteIf.max} ${unit}; here it is ${here}`
  return [...list, verdict(holds ? ottla : undefined, absolute, `${text} ${where}`)]
}

function either(list: readonly Verdict[]): Verdict {
  const has = (met: Verdict["met"]) => list.some((each) => each.met === met)
  return { text: list.map(({ text }) => text).join(" or "), met: has(true) || (has(undefined) ? undefined : false) }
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
  const { ottla, kafka, limit, kernel } = medians
  const targets = verdicts(figure, medians)
  const showsKernel = kernel !== undefined && kafka !== undefined && targets.some(({ met }) => met === false)
  return [
    figure.work,
    figure.unit,
    figure.unit === "ratio" ? ratio(ottla, 1, figure.absolute) : formatValue(ottla, figure.unit),
    formatValue(kafka, figure.unit),
    ratio(ottla, kafka, figure.ratio),
    formatValue(limit, figure.unit),
    ratio(ottla, limit, figure.ofLimit),
    targets.map(({ text, met }) => `${text}${mark(met)}`).join(", ") +
      (showsKernel ? `; kernel and checksums alone: ${ratio(kernel, kafka, figure.ratio)} x` : ""),
  ]
}

/** The table for the terminal: only the figures of this run, in aligned columns. */
export function plainTable(results: Results, ids: ReadonlySet<string>): string {
  const lines = [
    header,
    ...figures.filter(({ id }) => ids.has(id) && results[id]).map((each) => cells(each, results[each.id]!)),
  ]
  const widths = header.map((_name, column) => Math.max(...lines.map((line) => line[column]!.length)))
  return lines
    .map((line) =>
      line
        .map((cell, column) => (column === 0 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!)))
        .join("  "),
    )
    .join("\n")
}

const round = (_key: string, value: unknown) => (typeof value === "number" ? Number(value.toPrecision(6)) : value)

export const encodeResults = (results: Results): string => `${JSON.stringify(results, round, 2)}\n`

/** The section of the manual. `skipped`: what the last run could not measure, with the reasons. */
export function resultsText(
  results: Results,
  skipped: ReadonlyMap<string, string>,
  all: readonly Row[] = rows,
): string {
  const measured = all
    .map((row) => ({ ...row, figures: row.figures.filter(({ id }) => results[id]) }))
    .filter((row) => row.figures.length > 0)
  return [
    "`npm run bench` measures Ottla beside Apache Kafka on one machine, which the load generator shares. `npm run bench -- NAME` measures one row or group, and `main` selects the most important rows. The systems run alternately, after loads that let their compilers finish. Figures are medians, and ratios differ by 10 to 20 % between two measurements. Rows with different dates or machines cannot be compared.",
    "Both systems have their default settings: Ottla syncs each record before it acknowledges it, Apache Kafka does not. Within a host, Ottla and the limits use TCP's congestion control Reno, and Apache Kafka uses the system's. If that is BBR, Ottla saves CPU in every row that sends records within the host, also between replicas. It does not save this between machines. CPU is the processor time of the broker; CPU-s/GB is per 10^9 bytes of records.",
    "The limit is what a minimal program reaches on the same machine. A broker can exceed the limit of a single loop by doing several things at once. Another host is a network namespace on this machine, connected by veth.",
    'The targets are the goals of the project; "x" is the ratio to Apache Kafka. Some missed ones have the calculated ratio "kernel and checksums alone". It assumes that Ottla makes the same system calls, that it checks each stored byte at the best speed of its CRC-32C, that its other work takes no time, and that it and the load generator keep all cores busy. It ignores waiting, so it can exceed the limit. If this ratio clearly misses the target, faster JavaScript cannot meet it on this machine. Other system calls could change it.',
    "",
    `- Load generator: ${rdkafkaDescription.name}; ${rdkafkaDescription.settings}`,
    '- Rows that say "not decoded" use a smaller reader, which looks only at batch headers: in C for old records, otherwise in Node.js',
    "- The group stream writes and reads 0.8 to 2 GB in 4 partitions",
    `- Peer: Apache Kafka ${kafkaVersion}`,
    ...[...skipped].map(([name, reason]) => `- Not measured: ${name}: ${reason}`),
    "",
    ...groupNames.flatMap((group) => {
      const list = measured.filter((row) => row.group === group)
      return list.length === 0 ? [] : [`### ${group}`, "", ...groupLines(results, list)]
    }),
  ].join("\n")
}

function groupLines(results: Results, list: readonly Row[]): string[] {
  const line = (texts: readonly string[]) => `| ${texts.join(" | ")} |`
  const remarks = list.flatMap((row) => {
    const text = [...limitSentences(results, row), ...(row.text === undefined ? [] : [row.text])].join(" ")
    return text === "" ? [] : [`- ${row.row}: ${text}`]
  })
  return [
    ...occasionLines(results, list).flatMap((text) => [text, ""]),
    line(["row", ...header]),
    `|${"---|".repeat(header.length + 1)}`,
    ...list.flatMap(({ row, figures }) =>
      figures.map((figure, index) => line([index === 0 ? row : "", ...cells(figure, results[figure.id]!)])),
    ),
    "",
    ...(remarks.length === 0 ? [] : [...remarks, ""]),
  ]
}

/** One line with machine and date. If the rows come from several runs, each run has a line that names its rows. */
function occasionLines(results: Results, list: readonly Row[]): string[] {
  const rowsOf = new Map<string, string[]>()
  for (const { row, figures } of list) {
    const { machine, date, runs, note } = results[figures[0]!.id]!
    const text = `${machine}, ${date}, ${runs} ${runs === 1 ? "run" : "runs"}.${note === undefined ? "" : ` ${note}`}`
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
