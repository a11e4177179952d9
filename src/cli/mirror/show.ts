/** `ottla mirror list`. */
import { translatedMirrors } from "../../mirror/index.js"
import type { OutputForm } from "../forms.js"
import { printListing } from "../output.js"
import { runSession, type SessionFlags } from "../session.js"

export interface ShowFlags extends SessionFlags {
  readonly output: OutputForm
}

export const list = (flags: ShowFlags): Promise<void> =>
  runSession(flags, async ({ client }) => {
    const rows = await translatedMirrors(client).list()
    const columns = (["name", "mode", "source"] as const).map((key) => ({
      head: key.toUpperCase(),
      of: (row: (typeof rows)[number]) => row[key],
    }))
    printListing({ rows, columns, nameOf: ({ name }) => name, none: "no mirrors" }, flags.output)
    return undefined
  })
