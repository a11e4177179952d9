/**
 * Knows the settings of a broker whose default deletes data earlier than another value, and compares their values.
 *
 * The cluster remembers them for each broker, so that a line that is missing in a file deletes nothing.
 */
import { brokerConfigFamily, type ConfigValues, topicConfigText } from "./config-layers.js"
import { configEntry } from "./config-tables.js"

const retentionTime = "log.retention.ms"
const none: ConfigValues = new Map()

const limit = (value: string): number => (Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value))
const isOff = (value: string): number => Number(value.trim().toLowerCase() === "false")

/** The higher number keeps data longer. */
const strengths: Readonly<Record<string, (value: string) => number>> = {
  [retentionTime]: limit,
  "log.cleanup.policy": (value) => (value.includes("delete") ? 0 : value.includes("compact") ? 1 : 2),
  "log.cleaner.enable": isOff,
  "log.cleaner.delete.retention.ms": Number,
  "log.cleaner.min.compaction.lag.ms": Number,
  "offsets.retention.minutes": Number,
  "ottla.queue.retention.extra.ms": limit,
  "ottla.remote.delete.enable": isOff,
}

export const keptSettings: readonly string[] = Object.keys(strengths)

/** A retention in hours or minutes is converted. */
function valueIn(file: ConfigValues, name: string): string {
  if (name !== retentionTime) return file.get(name) ?? configEntry("broker", name)!.default!
  return topicConfigText({ dynamicBroker: none, dynamicDefaultBroker: none, static: file }, none, "retention.ms")!
}

/** Undefined: the file does not have the setting under any of its names. */
export const givenValue = (file: ConfigValues, name: string): string | undefined =>
  brokerConfigFamily(name).some((each) => file.has(each)) ? valueIn(file, name) : undefined

/** Whether `value` keeps data longer than `other`, which is the default unless it is given. */
export const keepsLonger = (name: string, value: string, other: string = valueIn(none, name)): boolean =>
  strengths[name]!(value) > strengths[name]!(other)
