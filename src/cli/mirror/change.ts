/** `ottla mirror start`, `pause`, `resume`, `recover`, `promote` and `stop`. */
import { patternsOf } from "../../client/admin/mirror-rules.js"
import type { MirrorDescription, Mirrors } from "../../client/admin/mirror-types.js"
import { confirm } from "../confirm.js"
import { exitCodes, NotFoundError, UsageError } from "../errors.js"
import { runSession, type Session } from "../session.js"
import { mirrorsWith } from "./modes.js"
import * as report from "./report.js"
import { printResult, type ShowFlags } from "./show.js"

export interface ChangeFlags extends ShowFlags {
  readonly topic?: readonly string[]
  readonly timeout: number
}

/** Only some of the commands have them. */
type AnyFlags = ChangeFlags & { readonly failBack?: boolean; readonly yes?: boolean }

export interface EndFlags extends ChangeFlags {
  readonly dryRun: boolean
}

export type Change = "start" | "pause" | "resume" | "recover" | "promote" | "stop"

/** An empty value, such as an unset variable of a script, must not select all topics. */
export function topicPatterns({ topic }: Pick<ChangeFlags, "topic">): string[] | undefined {
  const patterns = topic?.flatMap((list) => patternsOf(list))
  if (patterns?.length === 0) throw new UsageError("--topic: it is empty")
  return patterns
}

export function requireTopics(mirror: MirrorDescription, patterns: readonly string[] | undefined): void {
  const unmatched = patterns?.find((pattern) => report.selectedTopics(mirror, [pattern]).length === 0)
  if (unmatched !== undefined) throw new NotFoundError(`no topic of the mirror ${mirror.name} matches ${unmatched}`)
}

async function apply({ say }: Session, mirrors: Mirrors, what: Change, flags: AnyFlags, name: string) {
  const topics = topicPatterns(flags)
  const mirror = await mirrors[what](name, {
    topics,
    failBack: flags.failBack,
    timeoutMs: flags.timeout,
    onWaiting: say,
  })
  const selected = report.selectedTopics(mirror, topics)
  const rows = report.rowsOf(selected)
  const states = report.statesText(report.countStates(rows))
  const lines = [`mirror ${name}: ${report.counted(selected.length, "topic")}; partitions: ${states}`]
  lines.push(...report.problemLines(rows), ...report.skippedLines(mirror))
  const names = selected.map((topic) => topic.name)
  printResult(flags.output, mirror, names, lines)
  if (what === "start" && selected.length === 0) say("no topic is copied yet. Topics that match later will be copied")
  for (const { task, problem } of mirror.tasks) if (problem !== null && what !== "stop") say(`${task}: ${problem}`)
  const failed = rows.filter(({ state }) => state === "FAILED").length
  const isSkipped = what === "start" && mirror.skipped.some(({ kind }) => kind === "topic")
  if (what === "start" && mirror.mode === "exact" && rows.some(({ state }) => state === "STOPPED"))
    say("stopped topics stay stopped. --fail-back copies them again, and removes what was written to them here")
  if (failed === 0 && !isSkipped) return exitCodes.ok
  return failed < rows.length ? exitCodes.partial : exitCodes.failed
}

export const change = (what: Change, flags: AnyFlags, name: string): Promise<void> =>
  runSession(flags, async (session) => {
    const mirrors = await mirrorsWith(session, name)
    if (what !== "start") requireTopics(await mirrors.describe(name), topicPatterns(flags))
    if (flags.failBack === true) {
      if (mirrors !== session.admin.mirrors) throw new UsageError("--fail-back is only for exact mirrors")
      const removed = "Their records that the source lacks are saved in files on the brokers, and removed."
      await confirm(`Topics of this cluster become read-only copies. ${removed} Continue?`, flags.yes === true)
    }
    return apply(session, mirrors, what, flags, name)
  })

export const end = (what: "promote" | "stop", flags: EndFlags & AnyFlags, name: string): Promise<void> =>
  runSession(flags, async (session) => {
    const mirrors = await mirrorsWith(session, name)
    const mirror = await mirrors.describe(name)
    requireTopics(mirror, topicPatterns(flags))
    const loss = report.lossOf(mirror, topicPatterns(flags))
    const topics = [...new Set(loss.partitions.map(({ topic }) => topic))]
    const fence = `ottla mirror fence ${name} makes its topics read-only`
    if (flags.dryRun) {
      const title = what === "stop" ? "Lost by a stop now" : "Still to copy"
      const lines = [`${title}: ${report.lossText(loss)}`, ...report.problemLines(loss.partitions)]
      lines.push(...report.skippedLines(mirror), "", ...report.partitionTable(loss.partitions))
      printResult(flags.output, loss, topics, lines)
      return undefined
    }
    if (what === "stop" && topics.length > 0) {
      session.say(`the source still accepts records if it runs, and the clusters then differ (split brain). ${fence}`)
      session.say(
        "open transactions are aborted here. A transaction can be complete in one partition and not in another",
      )
      const lost = `These stay only in the source: ${report.lossText(loss)}.`
      await confirm(`${lost} Stop copying ${report.counted(topics.length, "topic")}?`, flags.yes === true)
    }
    const code = await apply(session, mirrors, what, flags, name)
    if (what === "promote") session.say(`move the clients now. Later records of the source are not copied; ${fence}`)
    return code
  })
