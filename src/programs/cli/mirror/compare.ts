/** `ottla mirror compare`, and the text of a comparison. */
import { patternsOf } from "../../../client/admin/mirror-rules.js"
import type { MirrorComparison, MirrorSelection } from "../../../client/admin/mirror-types.js"
import { exitCodes, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { runSession } from "../../command/session.js"
import { visible } from "../../command/text.js"
import { mirrorsWith } from "./modes.js"
import { printResult, type ShowFlags } from "./show.js"

export interface SelectionFlags extends ShowFlags {
  readonly topic?: readonly string[]
  readonly timeout: number
  /** Only some of the commands have the others. */
  readonly read?: number
  readonly accept?: readonly string[]
  readonly quietTime?: number
  readonly failBack?: boolean
}

/** An empty value, such as an unset variable of a script, must not select all topics. */
export function topicPatterns({ topic }: Pick<SelectionFlags, "topic">): string[] | undefined {
  const patterns = topic?.flatMap((list) => patternsOf(list))
  if (patterns?.length === 0) throw new UsageError("--topic: it is empty")
  return patterns
}

export const selectionOf = (flags: SelectionFlags): MirrorSelection => ({
  topics: topicPatterns(flags),
  failBack: flags.failBack,
  timeout: flags.timeout,
  readBytes: flags.read,
  quietMs: flags.quietTime,
  accept: flags.accept?.flatMap((list) => patternsOf(list)) as MirrorSelection["accept"],
})

export function comparisonLines({ differences, omitted, compared }: MirrorComparison): string[] {
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => `  ${visible(line)}`)]
  const linesOf = (isHarmful: boolean): string[] =>
    differences.filter((each) => each.isHarmful === isHarmful).map(({ kind, name, text }) => `${kind} ${name}: ${text}`)
  return [
    ...(differences.length === 0 ? ["No difference was found."] : []),
    ...section("Differences that can lose or change data", linesOf(true)),
    ...section("Differences to know about", linesOf(false)),
    ...(omitted > 0 ? [`${omitted} more of these kinds are not listed. Select fewer topics with --topic.`] : []),
    ...section("Compared", compared),
  ]
}

export function printComparison(io: Io, { output }: ShowFlags, comparison: MirrorComparison): void {
  printResult(
    io,
    output,
    comparison,
    [...new Set(comparison.differences.map(({ name }) => visible(name)))],
    comparisonLines(comparison),
  )
}

export const compare = (io: Io, flags: SelectionFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const comparison = await (await mirrorsWith(session, name)).compare(name, selectionOf(flags))
    printComparison(io, flags, comparison)
    if (comparison.differences.length === 0) return exitCodes.ok
    return comparison.differences.some(({ isHarmful }) => isHarmful) ? exitCodes.failed : exitCodes.partial
  })
