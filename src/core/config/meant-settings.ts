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

/** Whether a broker setting decides where records are stored, for how long, or in how many replicas. */
export const keepsRecords = (name: string): boolean => placesOfRecords.some((pattern) => pattern.test(name))

/**
 * `name` may be misspelt, or have the form of a variable. Undefined: it may belong to a plugin or another program.
 *
 * Files for Kafka's image often have settings of topics and variables of Bitnami's image (`cfg.`) that Kafka ignores
 * too. These count only if records depend on them.
 */
export function meantSetting(name: string): string | undefined {
  const dotted = name
    .toLowerCase()
    .replace(/[_-]/g, ".")
    .replace(/^kafka\./, "")
  const plain = dotted.replace(/^cfg\./, "")
  if (ofOtherKafkas.some((pattern) => pattern.test(plain))) return undefined
  const ofTopics = configEntry("broker", plain) === undefined ? configEntry("topic", plain)?.serverDefault : undefined
  const names = configTables.broker.map((entry) => entry.name)
  const meant =
    ofTopics ?? closestName(plain, names) ?? (/^log\.retention\b/.test(plain) ? "log.retention.ms" : undefined)
  const isForeign = ofTopics !== undefined || plain !== dotted
  return meant !== undefined && (!isForeign || keepsRecords(meant)) ? meant : undefined
}
