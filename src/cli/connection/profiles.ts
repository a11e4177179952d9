/** Stores profiles: files of client properties in the user's configuration folder, which only the user can read. */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { formatProperties } from "../../config/properties.js"
import { CommandError, NotFoundError, UsageError } from "../errors.js"
import { type ClientProperties, propertiesFile, readText } from "../kafka/client-properties.js"

const extension = ".properties"
const namePattern = /^\w[\w.-]{0,99}$/

export function configDirectory(): string {
  const { XDG_CONFIG_HOME, APPDATA } = process.env
  return join(XDG_CONFIG_HOME || APPDATA || join(homedir(), ".config"), "ottla")
}

const folder = (): string => join(configDirectory(), "profiles")

/** It contains the name of the default profile. */
const defaultPath = (): string => join(folder(), "default")

/** Errors: UsageError. */
export function profilePath(name: string): string {
  if (!namePattern.test(name))
    throw new UsageError(`profile ${name}: use letters, digits, ".", "_" and "-" in the name`)
  return join(folder(), name + extension)
}

function existingPath(name: string): string {
  const path = profilePath(name)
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

function writePrivately(path: string, text: string): void {
  inFolder(() => {
    mkdirSync(folder(), { recursive: true, mode: 0o700 })
    const temporary = `${path}.${process.pid}.tmp`
    writeFileSync(temporary, text, { mode: 0o600, flush: true })
    renameSync(temporary, path)
  })
}

export const profileNames = (): string[] =>
  inFolder(() => (existsSync(folder()) ? readdirSync(folder()) : []))
    .filter((file) => file.endsWith(extension))
    .map((file) => file.slice(0, -extension.length))
    .filter((name) => namePattern.test(name))
    .sort()

export const readProfile = (name: string): Map<string, string> => propertiesFile(existingPath(name))

export function writeProfile(name: string, properties: ClientProperties): void {
  refuseOtherSpelling(name)
  writePrivately(profilePath(name), formatProperties(Object.fromEntries(properties)))
}

function refuseOtherSpelling(name: string): void {
  if (existsSync(profilePath(name)) && !profileNames().includes(name))
    throw new UsageError(
      `profile ${name}: another profile has this name in another letter case, which this file system ignores; see ottla profile list`,
    )
}

export function deleteProfile(name: string): void {
  refuseOtherSpelling(name)
  if (defaultProfile() === name) setDefaultProfile(undefined)
  inFolder(() => rmSync(existingPath(name)))
}

export const defaultProfile = (): string | undefined =>
  (existsSync(defaultPath()) && readText(defaultPath()).trim()) || undefined

export function setDefaultProfile(name: string | undefined): void {
  if (name !== undefined) existingPath(name)
  writePrivately(defaultPath(), `${name ?? ""}\n`)
}
