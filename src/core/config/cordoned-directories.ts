/**
 * Parses and checks `cordoned.log.dirs`: the log directories that get no new replicas.
 *
 * Paths are compared in their absolute form, because DescribeLogDirs shows that one. Source: KIP-1066; Kafka's
 * KafkaConfig.validateCordonedLogDirs.
 */
import { resolve } from "node:path"

export const cordonSetting = "cordoned.log.dirs"
export const allDirectories = "*"

const entriesOf = (text: string): string[] =>
  text
    .split(",")
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "")

/** The members of `logDirs` that the value names. A stored value can name a directory that was removed since. */
export function cordonedDirectories(text: string, logDirs: readonly string[]): readonly string[] {
  const entries = entriesOf(text)
  if (entries.includes(allDirectories)) return logDirs
  return logDirs.filter((path) => entries.some((entry) => resolve(entry) === resolve(path)))
}

/** Whether the value cordons all directories or none, so that it is valid for every broker. */
export const namesNoPath = (text: string): boolean => ["", allDirectories].includes(text.trim())

/** Whether the value has an entry that `before` lacks. */
export const cordonsMore = (text: string, before: string): boolean =>
  entriesOf(text).some((entry) => !entriesOf(before).includes(entry))

/** Why the value is refused. Without `logDirs`, its paths are not checked. */
export function cordonProblem(text: string, logDirs?: readonly string[]): string | undefined {
  const entries = entriesOf(text)
  if (entries.includes(allDirectories))
    return entries.length === 1 ? undefined : `When ${cordonSetting} is set to *, it must not contain other values`
  const missing = entries.filter((entry) => logDirs?.every((path) => resolve(entry) !== resolve(path)))
  return missing.length === 0
    ? undefined
    : `All entries in ${cordonSetting} must be present in log.dirs or log.dir. Missing entries : ${missing.join(", ")}`
}
