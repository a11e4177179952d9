/** Reads client properties from a tool's `--command-config file`, `--command-property name=value` and older names. */
import type { Io } from "../../command/io.js"
import { propertiesFile, withProvided } from "../../command/connection/client-properties.js"
import { type Options, propertiesOf } from "./options.js"

/**
 * Returns the client properties that the tool's options contain. `files` and `properties`: the tool's other names for
 * `--command-config` and `--command-property`; later names override earlier ones, and the standard names override all
 * of them. Single properties override files. Errors: CommandError.
 */
export function clientProperties(
  io: Io,
  options: Options,
  { files = [], properties = [] }: { readonly files?: readonly string[]; readonly properties?: readonly string[] } = {},
): Map<string, string> {
  const given = [...files, "command-config"].flatMap((name) => [...propertiesFile(options.value(name))])
  return withProvided(io, new Map([...given, ...propertiesOf(options, ...properties, "command-property")]))
}
