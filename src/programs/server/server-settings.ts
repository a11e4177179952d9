/** Reads the settings of a node from `--config` and `--set`, which has priority. Errors: UsageError. */
import { existsSync, readFileSync } from "node:fs"
import { dirname, isAbsolute, join, resolve } from "node:path"
import { metaPropertiesFile } from "../../broker/storage/files/checkpoint-files.js"
import { decodeText } from "../../core/base/text-encoding.js"
import { parseProperties } from "../../core/config/properties.js"
import { loadServerConfig, type ServerConfig } from "../../core/config/server-config.js"
import { UsageError } from "../command/errors.js"
import { configEntry, isSupported } from "../../core/config/config-tables.js"
import { providedSettings } from "../command/config-providers.js"
import type { Io } from "../command/io.js"
import { keepNewFilesPrivate } from "./private-files.js"

export interface SettingsFlags {
  readonly config?: string
  readonly set?: readonly string[]
}

export interface SettingsSource extends SettingsFlags {
  /** The text of a settings file, in place of that of `config`. */
  readonly configText?: string
}

export interface SettingsInput {
  readonly properties?: string
  readonly overrides: Record<string, string>
}

export function parseOverrides(set: readonly string[] = []): Map<string, string> {
  const overrides = new Map<string, string>()
  for (const setting of set) {
    const equals = setting.indexOf("=")
    if (equals <= 0)
      throw new UsageError(`--set ${setting}: write it as name=value, such as --set log.dirs=/var/lib/ottla`)
    overrides.set(setting.slice(0, equals).trim(), setting.slice(equals + 1).trim())
  }
  return overrides
}

export function readSettings(io: Io, { config, configText, set }: SettingsSource): SettingsInput {
  const overrides = parseOverrides(set)
  let properties = configText ?? ""
  try {
    if (config !== undefined && configText === undefined) properties = decodeText(readFileSync(config))
  } catch (error) {
    throw new UsageError(`--config ${config} cannot be read: ${(error as Error).message}`)
  }
  const given = [...parseProperties(properties).map(({ name, value }) => [name, value] as const), ...overrides]
  if (config !== undefined) checkWorkingDirectory(config, new Map(given))
  const used = given.filter(([name]) => isSupported(name) || name.startsWith("config.providers."))
  return {
    ...((config ?? configText) !== undefined && { properties }),
    overrides: Object.fromEntries([...overrides, ...providedSettings(io, new Map(used))]),
  }
}

/** In another folder, a node with relative paths would not find its key, and would start without its data. */
function checkWorkingDirectory(config: string, settings: ReadonlyMap<string, string>): void {
  const logDirs =
    settings.get("log.dirs") ?? settings.get("log.dir") ?? configEntry("broker", "log.dirs")!.ottlaDefault!
  const directories = [...logDirs.split(","), settings.get("metadata.log.dir") ?? ""].map((path) => path.trim())
  const relative = directories.filter((path) => path !== "" && !isAbsolute(path))
  if (relative.length === 0) return
  const isOnlyBeside = (path: string): boolean => !existsSync(path) && existsSync(resolve(dirname(config), path))
  const keyStore = settings.get("ssl.keystore.location")?.trim()
  const missing =
    keyStore && isOnlyBeside(keyStore)
      ? keyStore
      : relative.find((path) => isOnlyBeside(join(path, metaPropertiesFile)))
  if (missing !== undefined)
    throw new UsageError(
      `${config} has relative paths, such as ${missing}, which start at the working directory: run the command in ${dirname(config)}, or make the paths absolute`,
    )
}

/** For commands that use the disk of a stopped node. */
export function readServerConfig(io: Io, flags: SettingsFlags): ServerConfig {
  const { config, errors } = loadServerConfig(readSettings(io, flags))
  if (config === undefined || errors.length > 0) throw new UsageError(errors.join("\n"))
  keepNewFilesPrivate()
  return config
}
