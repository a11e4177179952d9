/**
 * Replaces `${PROVIDER:PATH:KEY}` in settings, so that secrets can be in other files or in the environment.
 *
 * Has the behaviour of Kafka's three providers (KIP-297, KIP-632, KIP-887). A missing value is an error, because the
 * text of the variable would otherwise become a password.
 */
import { existsSync, readFileSync } from "node:fs"
import { isAbsolute, join, sep } from "node:path"
import { ownValue } from "../../core/base/own-value.js"
import { decodeText } from "../../core/base/text-encoding.js"
import { parseProperties } from "../../core/config/properties.js"
import { UsageError } from "./errors.js"
import type { Io } from "./io.js"

const classPrefix = "org.apache.kafka.common.config.provider."

type Parameter = (name: string) => string | undefined

/** As in Kafka, symbolic links are not resolved: the secrets of Kubernetes consist of them. */
function allowedText(path: string, parameter: Parameter): string {
  const allowed = parameter("allowed.paths")
  const contains = (folder: string): boolean => isAbsolute(folder) && join(path, sep).startsWith(join(folder, sep))
  if (allowed && !allowed.split(/\s*,\s*/).some(contains)) throw new Error("allowed.paths does not contain it")
  return decodeText(readFileSync(path))
}

function allowedVariable(name: string, parameter: Parameter, variables: Io["env"]): string | undefined {
  const [, flags, pattern] = /^(?:\(\?([ims]+)\))?(.*)/s.exec(parameter("allowlist.pattern") ?? ".*")!
  if (!new RegExp(`^(?:${pattern})$`, flags).test(name)) throw new Error("allowlist.pattern does not match it")
  return ownValue(variables, name)
}

type Provider = (path: string, key: string, parameter: Parameter, variables: Io["env"]) => string | undefined

const providers: Readonly<Record<string, Provider>> = {
  [`${classPrefix}FileConfigProvider`]: (path, key, parameter) =>
    parseProperties(allowedText(path, parameter)).findLast(({ name }) => name === key)?.value,
  [`${classPrefix}DirectoryConfigProvider`]: (path, key, parameter) =>
    allowedText(join(path, key), parameter).replace(/[\r\n]+$/, ""),
  [`${classPrefix}EnvVarConfigProvider`]: (_, key, parameter, variables) => allowedVariable(key, parameter, variables),
}

/** In Kafka, a key can have colons. Here a path can too, as on Windows, so the longest path that exists is used. */
function pathAndKey(text: string): [string, string] {
  const splits = [...text.matchAll(/:/g)].map(({ index }): [string, string] => [
    text.slice(0, index),
    text.slice(index + 1),
  ])
  return splits.findLast(([path]) => existsSync(path)) ?? splits.at(-1) ?? ["", text]
}

/** Returns the settings that have variables, with their values. Errors: UsageError. */
export function providedSettings(io: Io, settings: ReadonlyMap<string, string>): [string, string][] {
  const names = (settings.get("config.providers") ?? "").split(",").map((name) => name.trim())
  return [...settings].flatMap(([setting, text]): [string, string][] => {
    const value = text.replace(/\$\{([^}:]+):([^}]*)\}/g, (variable, name: string, place: string) => {
      if (!names.includes(name)) return variable
      const provider = ownValue(providers, settings.get(`config.providers.${name}.class`)?.trim() ?? "")
      if (provider === undefined)
        throw new UsageError(`config.providers.${name}.class: use one of ${Object.keys(providers).join(", ")}`)
      let found: string | undefined
      try {
        const parameter: Parameter = (each) => settings.get(`config.providers.${name}.param.${each}`)?.trim()
        found = provider(...pathAndKey(place), parameter, io.env)
      } catch (error) {
        throw new UsageError(`${setting}: ${variable} cannot be read: ${(error as Error).message}`)
      }
      if (found === undefined) throw new UsageError(`${setting}: ${variable} has no value`)
      return found
    })
    return value === text ? [] : [[setting, value]]
  })
}
