/** Checks and reads the settings of a translated mirror. Those of an exact mirror have the same names. */
import type { Acl } from "../../../client/admin/acls.js"
import {
  aclRules,
  groupFilter,
  matching,
  type NameFilter,
  ownedSettings,
  patternsOf,
  settingsOfLetters,
  settingsOfRecords,
  settingsOfTiering,
} from "../../../client/admin/mirror-rules.js"
import { ConfigError } from "../../../client/errors.js"
import { isMirrorSecret, mirrorNumber, mirrorSettingsProblem, mirrorText } from "../../../core/config/mirror-configs.js"
import type { Naming } from "./mirror-maker.js"
import type { Definition } from "./registry.js"

export interface Settings {
  readonly naming: Naming
  readonly isExactlyOnce: boolean
  readonly commitIntervalMs: number
  readonly bytesPerSecondMax: number
  readonly allowsNonEmpty: boolean
  readonly excludesTopic: NameFilter
  readonly includesGroup: NameFilter
  /** The names of topic settings: those that are copied at once, at the stop, and only one time. */
  readonly ownedSettings: string[]
  readonly letterSettings: string[]
  readonly recordSettings: string[]
  readonly tieringSettings: string[]
  /** Undefined: no ACLs are copied. */
  readonly includesAcl: ((acl: Acl) => boolean) | undefined
  readonly groupsEveryMs: number
  readonly metadataEveryMs: number
  readonly writesMirrorMakerTopics: boolean
  readonly syncsInSource: boolean
  readonly takeOver: { readonly mode: "none" | "wait" | "now"; readonly group: string; readonly offsetsTopic: string }
}

const namePart = /^[A-Za-z0-9._-]{1,100}$/

/** The settings that only translated mirrors have. The first value of a list is the default. */
const own = {
  "mirror.guarantee": ["exactly_once", "at_least_once"],
  "mirror.commit.interval.ms": /^\d{1,4}$/,
  "mirror.allow.nonempty.topics": ["false", "true"],
  "mirror.naming": ["identity", "prefix"],
  "mirror.separator": namePart,
  "mirror.source.alias": namePart,
  "mirror.target.alias": namePart,
  "mirror.mm2.topics.enable": ["true", "false"],
  "mirror.offset.syncs.location": ["target", "source"],
  "mirror.takeover": ["none", "wait", "now"],
  "mirror.takeover.group": /^.+$/,
  "mirror.takeover.offsets.topic": /^[A-Za-z0-9._-]{1,249}$/,
} as const

const isOwn = (name: string): name is keyof typeof own => Object.hasOwn(own, name)
const onlyExact = /^mirror\.(fetch\.|failed\.|compaction\.|topics\.include$)/
/** They have the type of passwords, but are public. */
const certificates = ["ssl.truststore.certificates", "ssl.keystore.certificate.chain"]

/** Errors: ConfigError. */
export function settingsOf({ name, settings }: Pick<Definition, "name" | "settings">): Settings {
  const shared = new Map(Object.entries(settings))
  const list = (setting: string) => patternsOf(mirrorText(shared, setting))
  const choice = <Name extends keyof typeof own>(setting: Name) =>
    (settings[setting] ?? (own[setting] as readonly string[])[0]) as Extract<
      (typeof own)[Name],
      readonly string[]
    >[number]
  const isExcluded = matching(list("mirror.topic.properties.exclude"))
  const sourceAlias = settings["mirror.source.alias"] ?? name
  const targetAlias = settings["mirror.target.alias"] ?? "target"
  return {
    naming: {
      policy: choice("mirror.naming"),
      separator: settings["mirror.separator"] ?? ".",
      sourceAlias,
      targetAlias,
    },
    isExactlyOnce: choice("mirror.guarantee") === "exactly_once",
    commitIntervalMs: Number(settings["mirror.commit.interval.ms"] ?? 200),
    bytesPerSecondMax: mirrorNumber(shared, "mirror.replication.throttled.rate"),
    allowsNonEmpty: choice("mirror.allow.nonempty.topics") === "true",
    excludesTopic: matching(list("mirror.topics.exclude")),
    includesGroup: groupFilter(
      mirrorText(shared, "mirror.groups.include"),
      mirrorText(shared, "mirror.groups.exclude"),
    ),
    ownedSettings: ownedSettings(isExcluded).filter(
      (setting) => !settingsOfRecords.includes(setting) && !settingsOfLetters.includes(setting),
    ),
    letterSettings: settingsOfLetters.filter((setting) => !isExcluded(setting)),
    recordSettings: settingsOfRecords.filter((setting) => !isExcluded(setting)),
    tieringSettings: settingsOfTiering.filter((setting) => !isExcluded(setting)),
    includesAcl:
      list("mirror.acl.include").length === 0 ? undefined : aclRules(mirrorText(shared, "mirror.acl.include")),
    groupsEveryMs: mirrorNumber(shared, "mirror.groups.refresh.interval.ms"),
    metadataEveryMs: mirrorNumber(shared, "mirror.metadata.refresh.interval.ms"),
    writesMirrorMakerTopics: choice("mirror.mm2.topics.enable") === "true",
    syncsInSource: choice("mirror.offset.syncs.location") === "source",
    takeOver: {
      mode: choice("mirror.takeover"),
      group: settings["mirror.takeover.group"] ?? `${sourceAlias}-mm2`,
      offsetsTopic: settings["mirror.takeover.offsets.topic"] ?? `mm2-offsets.${sourceAlias}.internal`,
    },
  }
}

/** Returns the definition without the values of secrets. Errors: ConfigError. */
export function checkedDefinition(definition: Definition): Definition {
  const { name, settings } = definition
  if (!namePart.test(name)) throw new ConfigError("the name of a mirror has up to 100 letters, digits, '.', '_' or '-'")
  const entries = Object.entries(settings)
  for (const [setting, value] of entries) {
    if (onlyExact.test(setting)) throw new ConfigError(`${setting}: only exact mirrors have this setting`)
    const valid: readonly string[] | RegExp = isOwn(setting) ? own[setting] : [value]
    if (valid instanceof RegExp ? valid.test(value) : valid.includes(value)) continue
    throw new ConfigError(
      `${setting}: ${value} ${valid instanceof RegExp ? `must match ${valid}` : `is not one of ${valid.join(", ")}`}`,
    )
  }
  const problem = mirrorSettingsProblem(new Map(entries.filter(([setting]) => !isOwn(setting))))
  if (problem !== undefined) throw new ConfigError(problem)
  const { naming } = settingsOf(definition)
  if (naming.policy === "prefix" && settings["mirror.target.alias"] === undefined)
    throw new ConfigError("mirror.naming=prefix needs mirror.target.alias, by which cycles are recognised")
  const isSecret = (setting: string) => !isOwn(setting) && isMirrorSecret(setting) && !certificates.includes(setting)
  return {
    ...definition,
    settings: Object.fromEntries(entries.filter(([setting]) => !isSecret(setting))),
    secrets: [...new Set([...definition.secrets, ...Object.keys(settings).filter(isSecret)])].sort(),
  }
}
