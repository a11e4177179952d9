/** Finds the broker setting that an unknown name stands for, so that a node does not start with its default. */
import { closestName } from "../base/closest-name.js"
import { configEntry, configTables } from "./config-tables.js"

/** Settings of other releases and distributions of Kafka. Some have a name close to a known one. */
const ofOtherKafkas: readonly RegExp[] = [
  /^(zookeeper|confluent)\./,
  /^group\.streams\..*(warmup\.replicas|task\.offset\.interval\.ms)$/,
  /^(delegation\.token\.master\.key|log\.message\.timestamp\.difference\.max\.ms)$/,
  /^(metadata\.log\.segment\.min\.bytes|offset\.storage\.replication\.factor)$/,
]

const placesOfRecords: readonly RegExp[] = [
  /^(metadata\.)?log\.dirs?$/,
  /retention\.(ms|minutes|hours|bytes|extra\.ms)$/,
  /^log\.(cleanup\.policy|cleaner\.(enable|min\.compaction\.lag\.ms))$/,
  /(replication\.factor|min\.insync\.replicas|min\.isr)$/,
]

/** Names that people write from memory. */
const shortNames: Readonly<Record<string, string>> = {
  "retention.hours": "log.retention.hours",
  "retention.minutes": "log.retention.minutes",
  "retention.days": "log.retention.hours",
  "log.retention.days": "log.retention.hours",
  "replication.factor": "default.replication.factor",
  "data.dir": "log.dirs",
  "data.dirs": "log.dirs",
}

/** For a unit that no setting has. Of the others, hours harm least if the number stays. */
const retentionIn = (name: string): string | undefined =>
  /^log\.retention\b/.test(name) ? "log.retention.hours" : undefined

/** Whether the name is one that applications use for their own topics and files too. */
export function isGeneralName(variable: string): boolean {
  const name = dottedName(variable)
  return (
    configEntry("broker", name) === undefined &&
    (configEntry("topic", name) !== undefined || Object.hasOwn(shortNames, name))
  )
}

const dottedName = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[_-]/g, ".")
    .replace(/^kafka\./, "")

/** Whether a broker setting decides where records are stored, for how long, or in how many replicas. */
export const keepsRecords = (name: string): boolean => placesOfRecords.some((pattern) => pattern.test(name))

/**
 * `name` may be misspelt, or have the form of a variable. Undefined: it may belong to a plugin or another program.
 *
 * Files for Kafka's image often have settings of topics and variables of Bitnami's image (`cfg.`) that Kafka ignores
 * too. These count only if records depend on them.
 */
export function meantSetting(name: string): string | undefined {
  const dotted = dottedName(name)
  const plain = dotted.replace(/^cfg\./, "")
  if (ofOtherKafkas.some((pattern) => pattern.test(plain))) return undefined
  const ofTopics = configEntry("broker", plain) === undefined ? configEntry("topic", plain)?.serverDefault : undefined
  const names = configTables.broker.map((entry) => entry.name)
  const shortened = Object.hasOwn(shortNames, plain) ? shortNames[plain] : undefined
  const meant = ofTopics ?? shortened ?? closestName(plain, names) ?? retentionIn(plain)
  const isForeign = (ofTopics ?? shortened) !== undefined || plain !== dotted
  return meant !== undefined && (!isForeign || keepsRecords(meant)) ? meant : undefined
}
