/** Writes commands for Kafka's own tools, for changes that have no `ottla` command. */
import { commandLine, type Words } from "../../../shared/shell.js"
import { useAccess } from "../../kit/access.js"

/** A value that starts with a hyphen must not be read as an option. */
export const option = (name: string, value: string | number): Words =>
  String(value).startsWith("-") ? [`--${name}=${value}`] : [`--${name}`, value]

export function useKafkaTool(tool: string): (words: Words) => string {
  const { bootstrap } = useAccess()
  return (words) => commandLine(["ottla", "kafka", tool, "--bootstrap-server", bootstrap, words])
}
