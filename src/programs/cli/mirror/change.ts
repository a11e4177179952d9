/** `ottla mirror start`, `pause`, `resume`, `recover`, `promote` and `stop`. */
import { comparisonRequest, notCompared, requireAccepted } from "../../../client/admin/mirror-gate.js"
import { patternsOf } from "../../../client/admin/mirror-rules.js"
import type { MirrorComparison, MirrorDescription, Mirrors } from "../../../client/admin/mirror-types.js"
import { ClientError, ConfigError } from "../../../client/errors.js"
import { confirm } from "../confirm.js"
import { CommandError, exitCodes, NotFoundError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { runSession, type Session } from "../../command/session.js"
import { comparisonLines, printComparison, type SelectionFlags, selectionOf, topicPatterns } from "./compare.js"
import { mirrorsWith } from "./modes.js"
import { mirrorCommand } from "./next-command.js"
import * as report from "./report.js"
import { printResult, type ShowFlags } from "./show.js"
import { countStates, counted, lossOf, rowsOf, selectedTopics, statesText } from "../../../services/mirror/loss.js"

export type ChangeFlags = ShowFlags & Pick<SelectionFlags, "topic" | "timeout">

/** Only some of the commands have them. */
type AnyFlags = SelectionFlags & { readonly dryRun?: boolean; readonly yes?: boolean }

export interface EndFlags extends ChangeFlags {
  readonly dryRun: boolean
}

export type Change = "start" | "pause" | "resume" | "recover" | "promote" | "stop"

export function requireTopics(mirror: MirrorDescription, patterns: readonly string[] | undefined): void {
  const unmatched = patterns?.find((pattern) => selectedTopics(mirror, [pattern]).length === 0)
  if (unmatched !== undefined) throw new NotFoundError(`no topic of the mirror ${mirror.name} matches ${unmatched}`)
}

/** Errors: CommandError. */
export function requireAnyTopic(mirror: MirrorDescription, flags: ShowFlags): void {
  if (mirror.mirroredTopics.length > 0) return
  const next = report.isHindered(mirror)
    ? mirrorCommand(flags, "describe", mirror.name)
    : `${mirrorCommand(flags, "start", mirror.name)} --topic PATTERN`
  throw new CommandError(`the mirror ${mirror.name} has not copied any topic. First run: ${next}`)
}

/** Says where a start copies less than its user may expect. */
function startNotes(mirror: MirrorDescription, patterns: readonly string[] | undefined): string[] {
  const notes: string[] = []
  const stored = patternsOf(mirror.settings["mirror.topics.include"])
  if (patterns === undefined && stored.length > 0 && !stored.includes(".*"))
    notes.push(`only the topics of earlier starts are copied: ${stored.join(",")}. --topic '.*' adds all others`)
  for (const pattern of patterns ?? [".*"]) {
    if (/[\w-]\*$/.test(pattern) && !/\\\w\*$/.test(pattern))
      notes.push(`${pattern} is a regular expression. For a prefix, write ${pattern.slice(0, -1)}.*`)
    if (selectedTopics(mirror, [pattern]).length === 0 && !report.isHindered(mirror))
      notes.push(
        `no topic ${patterns ? `matches ${pattern}` : "is copied"} yet. Topics that match later will be copied`,
      )
  }
  return notes
}

async function apply(
  { say, io }: Session,
  mirrors: Mirrors,
  what: Change,
  flags: AnyFlags,
  name: string,
  known?: MirrorComparison,
) {
  const topics = topicPatterns(flags)
  let comparison = known
  const onComparison = (found: MirrorComparison): void => {
    comparison = found
    for (const line of comparisonLines(found)) say(line)
  }
  const gate = known === undefined ? { onComparison } : { accept: ["all" as const] }
  const mirror = await mirrors[what](name, { ...selectionOf(flags), ...gate, onWaiting: say })
  const selected = selectedTopics(mirror, topics)
  const rows = rowsOf(selected)
  const states = statesText(countStates(rows))
  const lines = [`mirror ${name}: ${counted(selected.length, "topic")}; partitions: ${states}`]
  lines.push(...report.problemLines(rows), ...report.skippedLines(mirror))
  const names = selected.map((topic) => topic.name)
  printResult(io, flags.output, { ...mirror, comparison }, names, lines)
  if (what === "start") for (const note of startNotes(mirror, topics)) say(note)
  for (const problem of new Set(what === "stop" ? [] : mirror.tasks.flatMap(({ problem }) => problem ?? []))) {
    const tasks = mirror.tasks.filter((each) => each.problem === problem).map(({ task }) => task)
    say(`${tasks.join(", ")}: ${problem}`)
  }
  const failed = rows.filter(({ state }) => state === "FAILED").length
  const isSkipped = what === "start" && mirror.skipped.some(({ kind }) => kind === "topic")
  if (what === "start" && mirror.mode === "exact" && rows.some(({ state }) => state === "STOPPED"))
    say("stopped topics stay stopped. --fail-back copies them again, and removes what was written to them here")
  if (failed === 0 && !isSkipped) return exitCodes.ok
  return failed < rows.length ? exitCodes.partial : exitCodes.failed
}

export const change = (io: Io, what: Change, flags: AnyFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const mirrors = await mirrorsWith(session, name)
    if (what !== "start") requireTopics(await mirrors.describe(name), topicPatterns(flags))
    if (flags.failBack !== true) {
      if (flags.dryRun || flags.accept !== undefined) throw new UsageError("--dry-run and --accept need --fail-back")
      return apply(session, mirrors, what, flags, name)
    }
    if (mirrors !== session.admin.mirrors) throw new UsageError("--fail-back is only for exact mirrors")
    const comparison = await mirrors.compare(name, selectionOf(flags))
    if (flags.dryRun) return void printComparison(io, flags, comparison)
    for (const line of comparisonLines(comparison)) session.say(line)
    requireAccepted(comparison, comparisonRequest("failBack", selectionOf(flags)))
    const removed =
      "Their records, offsets, settings and ACLs that the source lacks are saved on the brokers, and removed."
    await confirm(io, `Topics of this cluster become read-only copies. ${removed} Continue?`, flags.yes === true)
    return apply(session, mirrors, what, flags, name, comparison)
  })

/** A dry run needs only the right to describe, and works without the source. */
function refusedComparison(error: unknown): MirrorComparison {
  if (!(error instanceof ClientError) || error instanceof ConfigError) throw error
  return notCompared(error.message, true)
}

export const end = (io: Io, what: "promote" | "stop", flags: EndFlags & AnyFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const mirrors = await mirrorsWith(session, name)
    const mirror = await mirrors.describe(name)
    requireTopics(mirror, topicPatterns(flags))
    const loss = lossOf(mirror, topicPatterns(flags))
    const topics = [...new Set(loss.partitions.map(({ topic }) => topic))]
    if (what === "promote") requireAnyTopic(mirror, flags)
    const selection = (flags.topic ?? []).flatMap((list) => ["--topic", list])
    const fence = `To make its topics read-only: ${mirrorCommand(flags, "fence", name, ...selection)}`
    if (what === "stop" && topics.length > 0) session.say(report.groupsText(mirror))
    if (what === "promote" && topics.length > 0 && mirror.sourceProblem) {
      const stop = mirrorCommand(flags, "stop", name, ...selection)
      session.say(`${mirror.sourceProblem}. A promotion needs the source. If it is lost for good: ${stop}`)
    }
    if (flags.dryRun) {
      const title = what === "stop" ? "Lost by a stop now" : "Still to copy"
      const lines = [`${title}: ${report.lossText(loss)}`, ...report.problemLines(loss.partitions)]
      lines.push(...report.skippedLines(mirror), "", ...report.partitionTable(loss.partitions))
      const comparison =
        what === "stop"
          ? undefined
          : mirror.sourceProblem
            ? notCompared(mirror.sourceProblem, true)
            : await mirrors.compare(name, { ...selectionOf(flags), promotion: true }).catch(refusedComparison)
      if (comparison !== undefined) lines.push("", ...comparisonLines(comparison))
      printResult(io, flags.output, { ...loss, comparison }, topics, lines)
      return undefined
    }
    if (what === "stop" && topics.length > 0) {
      session.say(`the source still accepts records if it runs, and the clusters then differ (split brain). ${fence}`)
      session.say(
        "open transactions are aborted here. A transaction can be complete in one partition and not in another",
      )
      const lost = `These stay only in the source: ${report.lossText(loss)}.`
      await confirm(io, `${lost} Stop copying ${counted(topics.length, "topic")}?`, flags.yes === true)
    }
    const code = await apply(session, mirrors, what, flags, name)
    if (what === "promote") session.say(`move the clients now. Later records of the source are not copied. ${fence}`)
    return code
  })
