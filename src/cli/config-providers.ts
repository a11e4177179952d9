/**
 * Replaces `${PROVIDER:PATH:KEY}` in settings, so that secrets can be in other files or in the environment.
 *
 * Has the behaviour of Kafka's three providers (KIP-297, KIP-632, KIP-887). A missing value is an error, because the
 * text of the variable would otherwise become a password.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { ownValue } from "../base/own-value.js"
import { parseProperties, propertiesText } from "../config/properties.js"
import { UsageError } from "./errors.js"

const textOf = (path: string): string => propertiesText(readFileSync(path))

const classPrefix = "org.apache.kafka.common.config.provider."

const providers: Readonly<Record<string, (path: string, key: string) => string | undefined>> = {
  [`${classPrefix}FileConfigProvider`]: (path, key) =>
    parseProperties(textOf(path)).findLast(({ name }) => name === key)?.value,
  [`${classPrefix}DirectoryConfigProvider`]: (path, key) => textOf(join(path, key)).replace(/[\r\n]+$/, ""),
  [`${classPrefix}EnvVarConfigProvider`]: (_, key) => ownValue(process.env, key),
}

/** Returns the settings that have variables, with their values. Errors: UsageError. */
export function providedSettings(settings: ReadonlyMap<string, string>): [string, string][] {
  const names = (settings.get("config.providers") ?? "").split(",").map((name) => name.trim())
  return [...settings].flatMap(([setting, text]): [string, string][] => {
    const value = text.replace(
      /\$\{([^}:]+):(?:([^}]*):)?([^}]*)\}/g,
      (variable, name: string, path = "", key: string) => {
        if (!names.includes(name)) return variable
        const provider = ownValue(providers, settings.get(`config.providers.${name}.class`)?.trim() ?? "")
        if (provider === undefined)
          throw new UsageError(`config.providers.${name}.class: use one of ${Object.keys(providers).join(", ")}`)
        let found: string | undefined
        try {
          found = provider(path, key)
        } catch (error) {
          throw new UsageError(`${setting}: ${variable} cannot be read: ${(error as Error).message}`)
        }
        if (found === undefined) throw new UsageError(`${setting}: ${variable} has no value`)
        return found
      },
    )
    return value === text ? [] : [[setting, value]]
  })
}
