/** Writes a command that a message suggests, so that it can be run as it stands. */
import { shellWord } from "../../../core/base/shell-word.js"
import type { ConnectionFlags } from "../../command/connection/connection.js"

/** Without the connection options of the present command, it would address another cluster. */
export function mirrorCommand(flags: ConnectionFlags, ...words: readonly string[]): string {
  const options = { "-b": flags.bootstrapServer, "--command-config": flags.commandConfig, "--profile": flags.profile }
  const given = Object.entries(options).flatMap(([option, value]) => (value === undefined ? [] : [option, value]))
  return ["ottla", "mirror", ...words, ...given].map(shellWord).join(" ")
}
