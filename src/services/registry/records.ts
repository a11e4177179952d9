/**
 * Reads and writes the records of the topic `_schemas` in Confluent's format. It also reads those of Karapace and
 * Redpanda.
 *
 * Format: key and value are compact JSON. The settings of the default context have the subject null, here "".
 */
import * as v from "valibot"
import { compatibilityLevels } from "../../core/schema/compatibility.js"
import { schemaTypes } from "../../core/schema/format.js"
import { type Content, numberMax } from "./content.js"
import { metadataSchema, ruleSetSchema, withoutEmpty } from "./contracts.js"
import { contextOf, inContext } from "./subjects.js"

export interface StoredRecord {
  readonly key: string
  /** Null removes the key. */
  readonly value: string | null
}

export interface Registration extends Content {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly deleted: boolean
}

export const modes = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "FORWARD"] as const
export type Mode = (typeof modes)[number]

export const integerFrom = (min: number) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(numberMax))

/** Without the compatibility level, which has another name in requests. */
export const configFields = {
  alias: v.nullish(v.string()),
  aliasForDeks: v.nullish(v.string()),
  normalize: v.nullish(v.boolean()),
  validateFields: v.nullish(v.boolean()),
  validateNewSchemas: v.nullish(v.boolean()),
  validateRules: v.nullish(v.boolean()),
  compatibilityPolicy: v.nullish(v.pipe(v.string(), v.toUpperCase(), v.picklist(["STRICT", "LENIENT"]))),
  compatibilityGroup: v.nullish(v.string()),
  defaultMetadata: v.nullish(metadataSchema),
  overrideMetadata: v.nullish(metadataSchema),
  defaultRuleSet: v.nullish(ruleSetSchema),
  overrideRuleSet: v.nullish(ruleSetSchema),
}

const configValue = v.pipe(
  v.object({ compatibilityLevel: v.nullish(v.picklist(compatibilityLevels)), ...configFields }),
  v.transform((all) => withoutEmpty(all)),
)
export type Config = v.InferOutput<typeof configValue>

const keySchema = v.object({
  keytype: v.string(),
  magic: v.nullish(v.picklist([0, 1])),
  subject: v.nullish(v.string(), ""),
  version: v.nullish(integerFrom(0), 0),
  context: v.nullish(v.string(), ""),
})
const idValue = v.object({ id: integerFrom(0) })
const schemaValue = v.object({
  ...idValue.entries,
  schemaType: v.nullish(v.picklist(schemaTypes), "AVRO"),
  references: v.nullish(v.array(v.object({ name: v.string(), subject: v.string(), version: integerFrom(-1) })), []),
  metadata: v.nullish(metadataSchema),
  ruleSet: v.nullish(ruleSetSchema),
  schema: v.string(),
  deleted: v.nullish(v.boolean(), false),
})

/** A value that is undefined is removed. */
export type Entry =
  | { readonly kind: "schema"; readonly subject: string; readonly version: number; readonly value?: Registration }
  | { readonly kind: "config"; readonly subject: string; readonly value?: Config }
  | { readonly kind: "mode"; readonly subject: string; readonly value?: Mode }
  | { readonly kind: "context"; readonly context: string; readonly value?: true }
  | { readonly kind: "deleted subject"; readonly subject: string; readonly upTo: number }
  | { readonly kind: "cleared subject"; readonly subject: string }
  | { readonly kind: "accepted damage"; readonly endOffset: number }
  | { readonly kind: "used id"; readonly context: string; readonly id: number }
  | { readonly kind: "used version"; readonly subject: string; readonly version: number }

/** Other registries skip records of the type NOOP. */
const highestIdName = "__ottla_highest_id"
const damagePrefix = "__ottla_accepted_damage_"

/** Undefined: the record changes nothing. Throws if it cannot be read. */
export function readEntry({ key, value }: StoredRecord): Entry | undefined {
  const { keytype, subject, version, context } = v.parse(keySchema, JSON.parse(key))
  const read = <T>(schema: v.GenericSchema<unknown, T>): T => v.parse(schema, JSON.parse(value!))
  const isRemoved = value === null || value === ""
  switch (keytype) {
    case "SCHEMA": {
      if (isRemoved) return { kind: "schema", subject, version }
      const { id, schemaType, references, metadata, ruleSet, schema, deleted } = read(schemaValue)
      const contract = { metadata: metadata ?? undefined, ruleSet: ruleSet ?? undefined }
      const found = { subject, version, id, schemaType, references, schema, deleted, ...contract }
      return { kind: "schema", subject, version, value: found }
    }
    case "CONFIG":
      return { kind: "config", subject, ...(!isRemoved && { value: read(configValue) }) }
    case "MODE":
      return { kind: "mode", subject, ...(!isRemoved && { value: read(v.object({ mode: v.picklist(modes) })).mode }) }
    case "CONTEXT":
      return { kind: "context", context, ...(!isRemoved && { value: true }) }
    case "DELETE_SUBJECT":
      if (isRemoved) return undefined
      return { kind: "deleted subject", subject, upTo: read(v.object({ version: integerFrom(0) })).version }
    case "CLEAR_SUBJECT":
      return isRemoved ? undefined : { kind: "cleared subject", subject }
    case "NOOP":
      if (!isRemoved && subject.startsWith(damagePrefix))
        return { kind: "accepted damage", endOffset: Number(subject.slice(damagePrefix.length)) }
      if (isRemoved || !subject.endsWith(highestIdName)) return undefined
      return { kind: "used id", context: contextOf(subject), id: read(idValue).id }
    default:
      throw new Error(`the key type ${keytype.slice(0, 50)} is unknown`)
  }
}

/** The id and the version in a record of a schema that cannot be read. They are not given again. */
export function usedNumbersOf({ key, value }: StoredRecord): Entry[] {
  const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), v.omit(keySchema, ["magic"])), key)
  if (!parsed.success || parsed.output.keytype !== "SCHEMA") return []
  const { subject, version } = parsed.output
  const id = Number(/"id":\s*(\d{1,9})\b/.exec(value ?? "")?.[1] ?? 0)
  return [
    { kind: "used id", context: contextOf(subject), id },
    { kind: "used version", subject, version },
  ]
}

const record = (key: object, value: object | null): StoredRecord => ({
  key: JSON.stringify(key),
  value: value && JSON.stringify(value),
})

function ofSubject(keytype: string, scope: string, value: object): StoredRecord {
  const subject = scope === "" && keytype !== "DELETE_SUBJECT" ? null : scope
  return record({ keytype, subject, magic: 0 }, { subject, ...value })
}

export const records = {
  schema: ({ subject, version, id, schemaType, references, metadata, ruleSet, schema, deleted }: Registration) =>
    record(
      { keytype: "SCHEMA", subject, version, magic: 1 },
      {
        subject,
        version,
        id,
        ...withoutEmpty({ schemaType: schemaType === "AVRO" ? null : schemaType, references }),
        metadata,
        ruleSet,
        schema,
        deleted,
      },
    ),
  config: (scope: string, config: Config) => ofSubject("CONFIG", scope, config),
  mode: (scope: string, mode: Mode) => ofSubject("MODE", scope, { mode }),
  deletedSubject: (subject: string, version: number) => ofSubject("DELETE_SUBJECT", subject, { version }),
  context: (context: string) =>
    record({ keytype: "CONTEXT", tenant: "default", context, magic: 0 }, { tenant: "default", context }),
  /** It outlasts the compaction of schemas that were deleted permanently. */
  highestId: (context: string, id: number) => ofSubject("NOOP", inContext(context, highestIdName), { id }),
  acceptedDamage: (endOffset: number) => ofSubject("NOOP", damagePrefix + endOffset, {}),
  nothing: () => record({ keytype: "NOOP", magic: 0 }, null),
  /** Compaction compares bytes, and registries write keys differently. So each key that was read is removed. */
  removal: (stored: { readonly keys: readonly string[] } | undefined): StoredRecord[] =>
    stored?.keys.map((key) => ({ key, value: null })) ?? [],
} as const
