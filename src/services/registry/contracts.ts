/**
 * Checks and merges the metadata and the rules of a schema (data contracts). The registry stores them, and clients run
 * the rules. Parsed values are sorted and have no empty members, so equal values have equal JSON.
 */
import * as v from "valibot"
import { errors } from "./errors.js"

/** The property that holds the version, if a client asks for it. */
export const versionProperty = "confluent:version"
const ruleNameLengthMax = 64

/** Null, empty lists and empty objects count as absent. */
export function withoutEmpty<T extends object>(value: T): { [K in keyof T]?: NonNullable<T[K]> } {
  const isEmpty = (each: unknown) => each == null || (typeof each === "object" && Object.keys(each).length === 0)
  return Object.fromEntries(Object.entries(value).filter(([, each]) => !isEmpty(each))) as object
}

export const sortedEntries = <T>(values: Readonly<Record<string, T>> = {}): [string, T][] =>
  Object.entries(values).sort(([a], [b]) => (a < b ? -1 : 1))

const text = v.pipe(v.union([v.string(), v.number(), v.boolean()]), v.transform(String))
const textSet = v.pipe(
  v.array(v.string()),
  v.transform((all) => [...new Set(all)].sort()),
)
/** Unlike `v.record`, it keeps names such as `constructor`. Null values count as absent. */
const sortedRecord = <T>(value: v.GenericSchema<unknown, T>) =>
  v.pipe(
    v.custom<Record<string, unknown>>((all) => typeof all === "object" && !Array.isArray(all)),
    v.transform((all) => sortedEntries(all).filter(([, each]) => each !== null)),
    v.array(v.tuple([v.string(), value])) as v.GenericSchema<[string, unknown][], [string, T][]>,
    v.transform((all) => Object.fromEntries(all)),
  )
const compact = <E extends v.ObjectEntries>(entries: E) =>
  v.pipe(
    v.object(entries),
    v.transform((all) => withoutEmpty(all)),
  )

export const metadataSchema = compact({
  tags: v.nullish(sortedRecord(textSet)),
  properties: v.nullish(sortedRecord(text)),
  sensitive: v.nullish(textSet),
})

const migrationModes = ["UPGRADE", "DOWNGRADE", "UPDOWN"] as const
const recordModes = ["WRITE", "READ", "WRITEREAD"] as const

const ruleSchema = compact({
  name: v.nullish(v.string()),
  doc: v.nullish(v.string()),
  kind: v.nullish(v.picklist(["TRANSFORM", "CONDITION"]), "TRANSFORM"),
  mode: v.nullish(v.picklist([...migrationModes, ...recordModes]), "WRITEREAD"),
  type: v.nullish(v.string()),
  tags: v.nullish(textSet),
  params: v.nullish(sortedRecord(text)),
  expr: v.nullish(v.string()),
  onSuccess: v.nullish(v.string()),
  onFailure: v.nullish(v.string()),
  disabled: v.nullish(v.boolean(), false),
})

export const ruleSetSchema = compact({
  migrationRules: v.nullish(v.array(ruleSchema)),
  domainRules: v.nullish(v.array(ruleSchema)),
  encodingRules: v.nullish(v.array(ruleSchema)),
  enableAt: v.nullish(v.string()),
})

export type Metadata = v.InferOutput<typeof metadataSchema>
export type Rule = v.InferOutput<typeof ruleSchema>
export type RuleSet = v.InferOutput<typeof ruleSetSchema>

const phases = [
  { list: "migrationRules", title: "Migration", modes: migrationModes },
  { list: "domainRules", title: "Domain", modes: recordModes },
  { list: "encodingRules", title: "Encoding", modes: recordModes },
] as const

export const rulesOf = (rules: RuleSet | undefined): Rule[] => phases.flatMap(({ list }) => rules?.[list] ?? [])

/** Errors: RegistryError. */
export function checkRules(rules: RuleSet | null | undefined): void {
  const names = new Set<string>()
  for (const { list, title, modes } of phases)
    for (const { name = "", type, mode, onSuccess = "", onFailure = "" } of rules?.[list] ?? []) {
      const problems = [
        [name === "", "Missing rule name"],
        [names.has(name), `Found rule with duplicate name '${name}'`],
        [name.length > ruleNameLengthMax, "Rule name too long"],
        [!/^[\p{L}_][\p{L}\p{Nd}_-]*$/u.test(name), `Illegal character in rule name: ${name}`],
        [type === undefined, "Missing rule type"],
        [!modes.some((each) => each === mode), `${title} rules can only be ${modes.join(", ")}`],
        [
          mode !== modes[2] && (onSuccess + onFailure).includes(","),
          "Multiple actions only valid with WRITEREAD and UPDOWN",
        ],
      ] as const
      const problem = problems.find(([isPresent]) => isPresent)
      if (problem !== undefined) throw errors.invalidRules(problem[1])
      names.add(name)
    }
}

/** Later values win. */
export function mergedMetadata(...all: (Metadata | undefined)[]): Metadata | undefined {
  const given = all.filter((each) => each !== undefined)
  if (given.length < 2) return given[0]
  return v.parse(metadataSchema, {
    tags: Object.fromEntries(given.flatMap(({ tags }) => sortedEntries(tags))),
    properties: Object.fromEntries(given.flatMap(({ properties }) => sortedEntries(properties))),
    sensitive: given.flatMap(({ sensitive = [] }) => sensitive),
  })
}

/** A later rule replaces an earlier one with its name. */
export function mergedRules(...all: (RuleSet | undefined)[]): RuleSet | undefined {
  const given = all.filter((each) => each !== undefined)
  if (given.length < 2) return given[0]
  const lists = phases.map(({ list }) => {
    const byName = new Map<string | undefined, Rule>()
    for (const rule of given.flatMap((each) => each[list] ?? [])) {
      byName.delete(rule.name)
      byName.set(rule.name, rule)
    }
    return [list, [...byName.values()]]
  })
  return withoutEmpty({ ...Object.fromEntries(lists), enableAt: given.findLast(({ enableAt }) => enableAt)?.enableAt })
}

export function withoutRules(rules: RuleSet, names: readonly string[]): RuleSet {
  const removed = new Set<string | undefined>(names)
  const lists = phases.map(({ list }) => [list, rules[list]?.filter(({ name }) => !removed.has(name))])
  return withoutEmpty({ ...rules, ...Object.fromEntries(lists) })
}

export const withVersion = (metadata: Metadata | undefined, version: number): Metadata =>
  mergedMetadata(metadata, { properties: { [versionProperty]: String(version) } })!

export function withoutVersion(metadata: Metadata = {}): Metadata {
  const { [versionProperty]: _, ...properties } = metadata.properties ?? {}
  return withoutEmpty({ ...metadata, properties })
}
