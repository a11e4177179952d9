/** Compares the results of the trials with the targets, and formats the table. Numbers are medians of the runs. */
import { keepLocksMsDefault } from "../../src/client/queue/share-member.js"
import { median } from "../../verify/harness/statistics.js"
import { type CallKind, callKinds } from "./calls.js"
import { isAtController, rows } from "./rows.js"

export interface Measured {
  readonly gapsMs: Readonly<Record<CallKind, number>>
  /** The longest time for which one job was the oldest that waited. A job in a lost response waits for its lock. */
  readonly oneJobMs: number
  readonly healthyWriteMs: number
  readonly lateWriteMs: number
  /** From the end of the fault until all replicas are in sync, or until the trial gives up. */
  readonly inSyncMs: number
  /** Whether `ottla cluster health` names the faulty node. "late": the command has not ended in time. */
  readonly health: "yes" | "warns" | "no" | "late" | "fails"
  /** The statuses of /readyz, with that of the faulty node first. */
  readonly readiness: string
  /** In a control, the nodes that have lost a role. */
  readonly removed: readonly number[]
  readonly acknowledged: number
  readonly notes: readonly string[]
  readonly violations: readonly string[]
}

export type Outcome = Measured | { readonly failure: string }

export interface Judged {
  readonly cells: readonly string[]
  /** Empty: the row has passed. */
  readonly misses: readonly string[]
}

const targets = { gapMs: 2_000, controllerGapMs: 4_000, writeRatio: 2, inSyncMs: 30_000 }
const kindsWithTarget: readonly CallKind[] = ["writers", "readers", "jobs"]
const printedViolationsMax = 4

const header = ["row", ...callKinds, "one job", "write ms", "ratio", "in sync", "health", "/readyz", "removed", "notes"]
const legend = `writers to http: longest gap in s. write ms: median of the slowest partition, healthy > late in the fault.
one job: longest wait in s of a job that later ones may pass.
in sync: s after the fault. health: it names the faulty node. /readyz: faulty node first. *: misses its target.`

const seconds = (ms: number): string => (ms / 1000).toFixed(1)

/** `slack` multiplies the targets for gaps and writes. A violation or a removed node in any run fails the row. */
export function judge(name: string, outcomes: readonly Outcome[], slack: number): Judged {
  const { isControl = false, hasNoGapTarget = false } = rows.get(name)!
  const runs = outcomes.filter((outcome): outcome is Measured => !("failure" in outcome))
  const misses = outcomes.flatMap((outcome) =>
    "failure" in outcome ? [outcome.failure] : outcome.violations.slice(0, printedViolationsMax),
  )
  if (runs.length === 0) return { cells: [name, "failed*"], misses }
  const middle = (read: (run: Measured) => number): number => median(runs.map(read))!
  const distinct = (read: (run: Measured) => string): string => [...new Set(runs.map(read))].join(" | ")
  const cell = (text: string, isMet: boolean, miss: string): string => {
    if (!isMet) misses.push(miss)
    return isMet ? text : `${text}*`
  }
  const targetMs = isAtController(name) ? targets.controllerGapMs : targets.gapMs
  const gapMsMax = isControl || hasNoGapTarget ? Number.POSITIVE_INFINITY : slack * targetMs
  const gaps = callKinds.map((kind) => {
    const ms = middle(({ gapsMs }) => gapsMs[kind])
    const isMet = !kindsWithTarget.includes(kind) || ms <= gapMsMax
    return cell(seconds(ms), isMet, `${kind} wait ${seconds(ms)} s`)
  })
  const oneJobMs = middle((run) => run.oneJobMs)
  const ratio = middle(({ lateWriteMs, healthyWriteMs }) => lateWriteMs / healthyWriteMs)
  const inSyncMs = middle((run) => run.inSyncMs)
  const alarms = runs.filter(({ removed }) => removed.length > 0).length
  const cells = [
    name,
    ...gaps,
    cell(seconds(oneJobMs), oneJobMs <= gapMsMax + keepLocksMsDefault, `one job waits ${seconds(oneJobMs)} s`),
    `${middle((run) => run.healthyWriteMs).toFixed(0)} > ${middle((run) => run.lateWriteMs).toFixed(0)}`,
    cell(
      ratio.toFixed(1),
      isControl || ratio <= slack * targets.writeRatio,
      `writes take ${ratio.toFixed(1)} times as long`,
    ),
    cell(seconds(inSyncMs), inSyncMs <= targets.inSyncMs, `not in sync for ${seconds(inSyncMs)} s`),
    distinct(({ health }) => health),
    distinct(({ readiness }) => readiness),
    isControl
      ? cell(alarms === 0 ? "none" : `${alarms} of ${runs.length}`, alarms === 0, "a node has lost a role")
      : "",
    runs.at(-1)!.notes.join("; "),
  ]
  return { cells, misses: [...new Set(misses)] }
}

export function formatTable(judged: readonly Judged[]): string {
  const lines = [header, ...judged.map(({ cells }) => cells)]
  const widths = header.map((_, column) => Math.max(...lines.map((cells) => cells[column]?.length ?? 0)))
  const format = (cells: readonly string[]): string => cells.map((text, at) => text.padEnd(widths[at]!)).join("  ")
  return [...lines.map((cells) => format(cells).trimEnd()), "", legend].join("\n")
}
