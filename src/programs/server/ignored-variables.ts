/**
 * Refuses the variables of Kafka's image that decide about directories, retention and replicas, in a start that does
 * not read them. The node would use another value, and could delete records or store them elsewhere.
 */
import { type ConfigValues, isOutranked } from "../../core/config/config-layers.js"
import { isGeneralName, keepsRecords, meantSetting } from "../../core/config/meant-settings.js"
import { parseProperties } from "../../core/config/properties.js"
import { UsageError } from "../command/errors.js"
import type { Io } from "../command/io.js"
import type { SettingsInput } from "./server-settings.js"

/**
 * A variable passes if it would change nothing in a container either: the file has its value, or `--set`, a provider or
 * a name with priority decides. Errors: UsageError.
 */
export function refuseIgnoredVariables(variables: Io["env"], { properties = "", overrides }: SettingsInput): void {
  const inFile = parseProperties(properties).map(({ name, value }) => [name, value.trim()] as const)
  const given: ConfigValues = new Map([...inFile, ...Object.entries(overrides)])
  const ignored = Object.entries(variables).flatMap(([variable, value]) => {
    const name =
      variable.startsWith("KAFKA_") && value?.trim() && !isGeneralName(variable) ? meantSetting(variable) : undefined
    if (name === undefined || !keepsRecords(name)) return []
    if (given.get(name) === value!.trim() || Object.hasOwn(overrides, name) || isOutranked(given, name)) return []
    return `${variable} is set, but this command does not read it: give its value to the setting ${name}, unset it, or start with \`ottla server container\``
  })
  if (ignored.length > 0) throw new UsageError(ignored.join("\n"))
}
