/** Stores profiles: files of client properties in the user's configuration folder, which only the user can read. */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { formatProperties } from "../../../core/config/properties.js"
import { CommandError, NotFoundError, UsageError } from "../errors.js"
import type { Io } from "../io.js"
import { type ClientProperties, propertiesFile, readText } from "./client-properties.js"

const extension = ".properties"
const namePattern = /^\w[\w.-]{0,99}$/

export function configDirectory(io: Io): string {
  const { XDG_CONFIG_HOME, APPDATA } = io.env
  return join(XDG_CONFIG_HOME || APPDATA || join(homedir(), ".config"), "ottla")
}

const folder = (io: Io): string => join(configDirectory(io), "profiles")

/** It contains the name of the default profile. */
const defaultPath = (io: Io): string => join(folder(io), "default")

/** Errors: UsageError. */
export function profilePath(io: Io, name: string): string {
  if (!namePattern.test(name))
    throw new UsageError(`profile ${name}: use letters, digits, ".", "_" and "-" in the name`)
  return join(folder(io), name + extension)
}

function existingPath(io: Io, name: string): string {
  const path = profilePath(io, name)
  if (!existsSync(path)) throw new NotFoundError(`there is no profile ${name}; see ottla profile list`)
  return path
}

/** Runs a file operation. Errors: CommandError. */
function inFolder<T>(run: () => T): T {
  try {
    return run()
  } catch (error) {
    throw error instanceof CommandError ? error : new CommandError(`profiles: ${(error as Error).message}`)
  }
}

function writePrivately(io: Io, path: string, text: string): void {
  inFolder(() => {
    mkdirSync(folder(io), { recursive: true, mode: 0o700 })
    const temporary = `${path}.${process.pid}.tmp`
    writeFileSync(temporary, text, { mode: 0o600, flush: true })
    renameSync(temporary, path)
  })
}

export const profileNames = (io: Io): string[] =>
  inFolder(() => (existsSync(folder(io)) ? readdirSync(folder(io)) : []))
    .filter((file) => file.endsWith(extension))
    .map((file) => file.slice(0, -extension.length))
    .filter((name) => namePattern.test(name))
    .sort()

export const readProfile = (io: Io, name: string): Map<string, string> => propertiesFile(existingPath(io, name))

export function writeProfile(io: Io, name: string, properties: ClientProperties): void {
  refuseOtherSpelling(io, name)
  writePrivately(io, profilePath(io, name), formatProperties(Object.fromEntries(properties)))
}

function refuseOtherSpelling(io: Io, name: string): void {
  if (existsSync(profilePath(io, name)) && !profileNames(io).includes(name))
    throw new UsageError(
      `profile ${name}: another profile has this name in another letter case, which this file system ignores; see ottla profile list`,
    )
}

export function deleteProfile(io: Io, name: string): void {
  refuseOtherSpelling(io, name)
  if (defaultProfile(io) === name) setDefaultProfile(io, undefined)
  inFolder(() => rmSync(existingPath(io, name)))
}

export const defaultProfile = (io: Io): string | undefined =>
  (existsSync(defaultPath(io)) && readText(defaultPath(io)).trim()) || undefined

export function setDefaultProfile(io: Io, name: string | undefined): void {
  if (name !== undefined) existingPath(io, name)
  writePrivately(io, defaultPath(io), `${name ?? ""}\n`)
}
