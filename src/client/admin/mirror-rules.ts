/** Decides which topics, groups and topic settings a mirror copies. Exact and translated mirrors use the same rules. */
import { type CompiledRegex, compileBounded, type Re2js } from "../../core/base/bounded-regex.js"
import { unbundledRequire } from "../../core/base/optional-packages.js"
import { kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import { resultsOfSetting } from "../../core/config/results-topics.js"
import { Operation, Permission, ResourceType } from "../../core/security/acl.js"
import { ConfigError } from "../errors.js"
import type { Acl } from "./acls.js"
import type { ConfigChange, ConfigEntry } from "./configs.js"

export type NameFilter = (name: string) => boolean

export const patternsMax = 1000
/** A filter remembers its results, because a mirror asks about the same names every few seconds. */
const rememberedNamesMax = 100_000

/** Splits a list of patterns at its commas. The comma of a count such as `{1,3}` stays. */
export const patternsOf = (list = ""): string[] =>
  list
    .split(/,(?!\d{0,9}\})/)
    .map((pattern) => pattern.trim())
    .filter((pattern) => pattern !== "")

/**
 * Returns the compiled pattern, or the reason why it is not valid. Bundlers do not see this use of re2js, which would
 * add 150 kB to every program that has a client. A bundled program runs its patterns on the engine of JavaScript, whose
 * strict mode refuses the syntax that it would read differently.
 */
function compile(pattern: string): Pick<CompiledRegex, "matches"> | string {
  try {
    const re2js = unbundledRequire()("re2js") as Re2js
    return compileBounded(() => re2js, pattern)
  } catch (error) {
    if ((error as { code?: string }).code !== "MODULE_NOT_FOUND") throw error
  }
  try {
    const whole = new RegExp(`^(?:${new RegExp(pattern, "u").source})$`, "u")
    return { matches: (name) => whole.test(name) }
  } catch (error) {
    return `${(error as Error).message}. For the syntax of RE2, install re2js beside the bundle`
  }
}

/** Accepts the names that one of these regular expressions matches as a whole. Errors: ConfigError. */
export function matching(patterns: readonly string[]): NameFilter {
  if (patterns.length > patternsMax)
    throw new ConfigError(`a mirror can have at most ${patternsMax} patterns in a list`)
  const isName = (pattern: string): boolean => /^[\w-]+$/.test(pattern)
  const names = new Set(patterns.filter(isName))
  const expressions = patterns
    .filter((pattern) => !isName(pattern))
    .map((pattern) => {
      const compiled = compile(pattern)
      if (typeof compiled !== "string") return compiled
      const advice = pattern.startsWith("*") ? ". Write .* for any text" : ""
      throw new ConfigError(`the pattern ${pattern.slice(0, 200)} is not valid: ${compiled}${advice}`)
    })
  const known = new Map<string, boolean>()
  return (name) => {
    const matches = known.get(name) ?? (names.has(name) || expressions.some((each) => each.matches(name)))
    if (known.size < rememberedNamesMax) known.set(name, matches)
    return matches
  }
}

/** The topics of brokers and of MirrorMaker 2. `_schemas` is not among them, because records need their schemas. */
export const isNeverMirrored = (topic: string): boolean =>
  topic.startsWith("__") ||
  topic.endsWith(".checkpoints.internal") ||
  (topic.startsWith("mm2") && topic.endsWith(".internal"))

/** They describe one cluster of another vendor. */
const isOfVendor = (topic: string): boolean => /^_(?:confluent|redpanda)[-_.]/.test(topic)

/** Topics of vendors are accepted only if `include` has their exact name. Errors: ConfigError. */
export function topicFilter(include: readonly string[], exclude: readonly string[] = []): NameFilter {
  const [isIncluded, isExcluded] = [matching(include), matching(exclude)]
  return (topic) =>
    !isNeverMirrored(topic) &&
    isIncluded(topic) &&
    !isExcluded(topic) &&
    (!isOfVendor(topic) || include.includes(topic))
}

/** The arguments are the values of `mirror.groups.include` and `mirror.groups.exclude`. Errors: ConfigError. */
export function groupFilter(include: string, exclude: string): NameFilter {
  const [isIncluded, isExcluded] = [matching(patternsOf(include)), matching(patternsOf(exclude))]
  return (groupId) => isIncluded(groupId) && !isExcluded(groupId)
}

/** They decide which records a topic keeps. Other defaults could lose records, so defaults are copied too. */
const settingsOfContent = [
  "cleanup.policy",
  "delete.retention.ms",
  "max.compaction.lag.ms",
  "max.message.bytes",
  "min.compaction.lag.ms",
  "retention.bytes",
  "retention.ms",
]
/**
 * They let brokers write dead letters or outcomes to a topic. Apache Kafka knows only the first, from 4.4 on. A copy is
 * complete without them, so a destination may refuse them.
 */
export const settingsOfLetters: readonly string[] = [kafkaLetterSettings.isEnabled, resultsOfSetting]
/** They are copied if the source's topic sets them. */
const settingsOfStorage = [
  ...settingsOfLetters,
  "compression.gzip.level",
  "compression.lz4.level",
  "compression.type",
  "compression.zstd.level",
  "min.cleanable.dirty.ratio",
  "segment.bytes",
  "segment.jitter.ms",
  "segment.ms",
]

/**
 * They decide which records of producers a topic accepts, and their timestamps. Defaults are copied too. An exact
 * mirror sets them at once. A translated mirror is a producer itself, so it sets them at `promote` and `stop`.
 */
export const settingsOfRecords: readonly string[] = [
  "confluent.key.schema.validation",
  "confluent.key.subject.name.strategy",
  "confluent.value.schema.validation",
  "confluent.value.subject.name.strategy",
  "message.timestamp.after.max.ms",
  "message.timestamp.before.max.ms",
  "message.timestamp.type",
]

/** The copy of a tiered topic gets them once, if the destination has a store. Then they belong to the destination. */
export const settingsOfTiering: readonly string[] = [
  "local.retention.bytes",
  "local.retention.ms",
  "remote.storage.enable",
]

/**
 * A mirror overwrites local changes of these topic settings. All others belong to the destination, such as those of
 * replication and flushing.
 */
export const ownedSettings = (isExcluded: NameFilter = () => false): string[] =>
  [...settingsOfContent, ...settingsOfStorage, ...settingsOfRecords].filter((name) => !isExcluded(name)).sort()

/** Whether the copies have a retention of their own. `excluded`: the value of `mirror.topic.properties.exclude`. */
export function hasOwnRetention(excluded: string): boolean {
  try {
    return ["retention.ms", "retention.bytes"].some(matching(patternsOf(excluded)))
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    // A wrong pattern must not delete records.
    return true
  }
}

type Entry = Pick<ConfigEntry, "name" | "value" | "source">

export const noTimestampLimit = "9223372036854775807"
/** Before Apache Kafka 4.0, it is the limit in each direction that has none of its own. */
export const oldTimestampLimit = "message.timestamp.difference.max.ms"

/** Returns the settings that the copy of a topic must have. `source`: what the source says about the topic. */
export function copiedSettings(source: readonly Entry[], owned = ownedSettings()): Record<string, string> {
  const values: Record<string, string> = {}
  for (const { name, value, source: origin } of source)
    if (value !== null && owned.includes(name) && (origin === "topic" || !settingsOfStorage.includes(name)))
      values[name] = value
  const oldLimit = source.find(({ name }) => name === oldTimestampLimit)?.value
  for (const name of ["message.timestamp.after.max.ms", "message.timestamp.before.max.ms"])
    if (oldLimit && owned.includes(name) && (values[name] ?? noTimestampLimit) === noTimestampLimit)
      values[name] = oldLimit
  return values
}

/** Returns the settings that the copy of a group must have: all that it sets. Only workers define a queue. */
export const copiedGroupSettings = (source: readonly Entry[]): Record<string, string> =>
  Object.fromEntries(
    source.flatMap(({ name, value, source: origin }) =>
      value !== null && origin === "group" && !name.startsWith("ottla.queue.") ? [[name, value]] : [],
    ),
  )

/** Returns the changes that give a topic the `wanted` settings. `current`: the settings that the topic itself sets. */
export function settingChanges(
  wanted: Readonly<Record<string, string>>,
  current: ReadonlyMap<string, string>,
  owned = ownedSettings(),
): ConfigChange[] {
  return owned.flatMap((name): ConfigChange[] => {
    const value = wanted[name]
    if (value === current.get(name)) return []
    if (value === undefined) return [{ name, operation: "delete" }]
    const local = `local.${name}`
    return exceeds(current.get(local), value)
      ? [
          { name, value },
          { name: local, operation: "delete" },
        ]
      : [{ name, value }]
  })
}

/** A tiered topic refuses a local retention that exceeds its whole retention. */
const exceeds = (local: string | undefined, whole: string | undefined): boolean =>
  Number(whole) >= 0 && (Number(local) === -1 || Number(local) > Number(whole))

/** Returns the changes that tier the copy of a tiered topic, unless it sets `remote.storage.enable` itself. */
export function tieringChanges(
  source: Readonly<Record<string, string>>,
  current: ReadonlyMap<string, string>,
): ConfigChange[] {
  const enable = "remote.storage.enable"
  if (source[enable] !== "true" || current.has(enable)) return []
  return settingsOfTiering.flatMap((name): ConfigChange[] => {
    const value = source[name] ?? "-2"
    const isTooLong = exceeds(value, current.get(name.replace("local.", "")))
    return value === "-2" || current.has(name) || isTooLong ? [] : [{ name, value }]
  })
}

/** Makes a topic of the source read-only. A mirror does not copy it, because the producers move to the destination. */
export const fenceAcl = (topic: string): Acl => ({
  principal: "User:*",
  operation: "write",
  resourceType: "topic",
  resourceName: topic,
  patternType: "literal",
  host: "*",
  permission: "deny",
})

export const aclKey = (acl: Acl): string =>
  JSON.stringify([
    acl.resourceType,
    acl.patternType,
    acl.resourceName,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permission,
  ])

export const isFenceAcl = (acl: Acl): boolean => aclKey(acl) === aclKey(fenceAcl(acl.resourceName))

const aclFields = ["resourceType", "resourceName", "operation", "permission", "principal"] as const
/** They give rights over the cluster and its users, so a rule must name their type. */
const administrativeTypes: readonly string[] = ["cluster", "delegationToken", "user"]

/**
 * Accepts the ACLs of `mirror.acl.include`: a list of rules `type;name;operation;permission;principal`. A missing part
 * or `*` accepts all values. Name and principal are patterns. Errors: ConfigError.
 */
export function aclRules(list: string): (acl: Acl) => boolean {
  const word = (text: string): string => text.replace(/[-_]/g, "").toLowerCase()
  const rules = patternsOf(list).map((rule) => {
    const parts = rule.split(";").map((part) => part.trim())
    if (parts.length > aclFields.length)
      throw new ConfigError(`mirror.acl.include: write ${rule} as type;name;operation;permission;principal`)
    return aclFields.map((field, index): ((acl: Acl) => boolean) => {
      const part = parts[index] || "*"
      if (part === "*") return (acl) => field !== "resourceType" || !administrativeTypes.includes(acl.resourceType)
      if (field === "resourceName" || field === "principal") {
        const matches = matching([part])
        return (acl) => matches(acl[field])
      }
      const names = Object.keys({ resourceType: ResourceType, operation: Operation, permission: Permission }[field])
      const name = names.find((each) => word(each) === word(part))
      if (name === undefined) throw new ConfigError(`mirror.acl.include: ${part} is not one of ${names.join(", ")}`)
      return (acl) => acl[field] === name
    })
  })
  return (acl) => !isFenceAcl(acl) && rules.some((rule) => rule.every((accepts) => accepts(acl)))
}
