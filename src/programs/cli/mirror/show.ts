/** `ottla mirror list` and `describe`. */
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { jsonText, printLines, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { mirrorsWithProblems } from "../../../services/mirror/warnings.js"
import { mirrorsWith } from "./modes.js"
import { mirrorCommand } from "./next-command.js"
import { lossOf, statesText } from "../../../services/mirror/loss.js"
import { describeLines } from "./report.js"

export interface ShowFlags extends SessionFlags {
  readonly output: OutputForm
}

export interface DescribeFlags extends ShowFlags {
  readonly partitions: boolean
}

export function printResult(
  io: Io,
  form: OutputForm,
  data: object,
  names: readonly string[],
  lines: readonly string[],
): void {
  printLines(io, form === "table" ? lines : form === "name" ? names : [jsonText(data, form === "json" ? 2 : undefined)])
}

export const list = (io: Io, flags: ShowFlags): Promise<number> =>
  runSession(io, flags, async (session) => {
    printListing(
      io,
      {
        rows: await mirrorsWithProblems(session),
        columns: [
          { head: "MIRROR", of: ({ name }) => name },
          { head: "MODE", of: ({ mode }) => mode },
          { head: "SOURCE", of: ({ source }) => source },
          { head: "TOPICS", of: ({ topics }) => String(topics) },
          { head: "PARTITIONS", of: ({ partitionsByState }) => statesText(partitionsByState) },
          { head: "PROBLEM", of: ({ problem }) => problem ?? "" },
        ],
        nameOf: ({ name }) => name,
        none: "no mirrors",
      },
      flags.output,
    )
    return undefined
  })

export const describe = (io: Io, flags: DescribeFlags, name: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const mirror = await (await mirrorsWith(session, name)).describe(name)
    const { partitions: _, ...loss } = lossOf(mirror)
    const names = mirror.mirroredTopics.map((topic) => topic.name)
    const lines = describeLines(mirror, flags.partitions, `${mirrorCommand(flags, "start", name)} --topic PATTERN`)
    printResult(io, flags.output, { loss, ...mirror }, names, lines)
    return undefined
  })
