/** Prepares the schema of a request, and compares it with the versions of a subject. */
import { findConflict } from "../../core/schema/compatibility.js"
import {
  type Difference,
  InvalidSchemaError,
  type SchemaReference,
  type SchemaType,
  schemaTypes,
} from "../../core/schema/format.js"
import { formats } from "../../core/schema/formats.js"
import { type Content, guidOf } from "./content.js"
import {
  type Metadata,
  mergedMetadata,
  mergedRules,
  type RuleSet,
  versionProperty,
  withoutVersion,
} from "./contracts.js"
import { errors, RegistryError } from "./errors.js"
import { reservedFieldMessages } from "./field-checks.js"
import { asSchemaOf, lengthOf, parsedVersion, type SizedSchema, sourceOf } from "./parsing.js"
import { configInScope, type FullConfig } from "./settings.js"
import { latest, type RegistryState, type Version } from "./state.js"
import { contextOf } from "./subjects.js"

export interface SchemaRequest {
  readonly schema?: string | null | undefined
  readonly schemaType?: string | null | undefined
  readonly references?: readonly SchemaReference[] | null | undefined
  readonly metadata?: Metadata | null | undefined
  readonly ruleSet?: RuleSet | null | undefined
}

/** A parsed schema with its canonical or normalised text. */
export interface Candidate extends Content, SizedSchema {}

/** Characters of a text. A topic stores half of it by default, and the node does nothing else while it parses. */
const textLengthMax = 2 << 20
/** Characters of an earlier schema that a message repeats. */
const repeatedLengthMax = 10 * 1024
/** Differences that a response lists. */
const differencesMax = 1000

/** Characters of the earlier versions that one compatibility check reads, with their references. */
const comparedLengthMax = 8 << 20
/** The same for a search by structure. Older versions are found only by their canonical text. */
const searchedLengthMax = 2 << 20

export class SearchBudget {
  length = 0

  get isUsedUp(): boolean {
    return this.length > searchedLengthMax
  }
}

export const isEmptyText = ({ schema }: SchemaRequest): boolean => (schema ?? "").trim() === ""

/** Errors: RegistryError. */
export function contentOf(request: SchemaRequest): Content {
  const schemaType = (request.schemaType ?? "AVRO") as SchemaType
  if (!schemaTypes.includes(schemaType)) throw errors.invalidSchema(`Invalid schema type ${schemaType}`)
  if (isEmptyText(request)) throw errors.invalidSchema("Empty schema")
  const { schema, references, metadata, ruleSet } = request
  if (schema!.length > textLengthMax) throw errors.tooLarge()
  const contract = { metadata: metadata ?? undefined, ruleSet: ruleSet ?? undefined }
  return { schemaType, schema: schema!, references: references ?? [], ...contract }
}

/** `isNew`: the schema is checked as for a registration. Errors: RegistryError. */
export function candidateOf(
  state: RegistryState,
  subject: string,
  content: Content,
  { isNew, normalize }: { readonly isNew: boolean; readonly normalize: boolean },
): Candidate {
  return asSchemaOf(content, () => {
    const type = content.schemaType
    const given = sourceOf(state, subject, content, isNew)
    const first = formats[type].parse(given, isNew)
    const references = normalize ? sortedReferences(given.references) : given.references
    const schema = normalize ? first.normalized() : first.canonical
    const parsed = schema === first.canonical ? first : formats[type].parse({ ...given, text: schema }, false)
    // UTF-8 cannot store it, so different texts would get one guid.
    if (/\p{Surrogate}/u.test(schema)) throw new InvalidSchemaError("the text contains half of a surrogate pair")
    return { ...content, schema, references, type, parsed, length: lengthOf(given) }
  })
}

function sortedReferences(references: readonly SchemaReference[]): SchemaReference[] {
  const order = (a: string, b: string): number => (a < b ? -1 : Number(a > b))
  return [...new Map(references.map((each) => [JSON.stringify(each), each])).values()].sort(
    (a, b) => order(a.name, b.name) || order(a.subject, b.subject) || a.version - b.version,
  )
}

/** Adds the metadata and rules of the config. Those that the request omits come from the latest version. */
export function withContract<C extends Content>(state: RegistryState, subject: string, content: C): C {
  const config = configInScope(state, subject)
  const previous = state.version(subject, latest, false)
  return {
    ...content,
    metadata: mergedMetadata(config.defaultMetadata, content.metadata ?? previous?.metadata, config.overrideMetadata),
    ruleSet: mergedRules(config.defaultRuleSet, content.ruleSet ?? previous?.ruleSet, config.overrideRuleSet),
  }
}

/** The versions in all subjects of the context that have exactly this content. */
export const sameContents = (state: RegistryState, subject: string, content: Content): Version[] =>
  [...state.withGuid(contextOf(subject), guidOf(content))].filter(
    ({ schemaType, schema }) => schemaType === content.schemaType && schema === content.schema,
  )

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b)

function hasSameContract(candidate: Candidate, version: Version): boolean {
  if (!isSame(candidate.ruleSet, version.ruleSet)) return false
  const wanted = candidate.metadata?.properties?.[versionProperty]
  const own = version.metadata?.properties?.[versionProperty]
  if (wanted === undefined && own === undefined) return isSame(candidate.metadata, version.metadata)
  if (wanted !== undefined && wanted !== (own ?? String(version.version))) return false
  return isSame(withoutVersion(candidate.metadata), withoutVersion(version.metadata))
}

export function isEquivalent(
  state: RegistryState,
  candidate: Candidate,
  version: Version,
  budget = new SearchBudget(),
): boolean {
  const { references } = candidate
  if (version.schemaType !== candidate.type || !hasSameContract(candidate, version)) return false
  if (references.length > 0 && !isSame(references, version.references)) return false
  try {
    const { parsed, length } = parsedVersion(state, version)
    budget.length += length
    return candidate.parsed.isEquivalent(parsed)
  } catch (error) {
    budget.length += version.schema.length
    if (error instanceof RegistryError) return false
    throw error
  }
}

/** The version of the subject with this content, or else the newest one with the same structure. */
export function findVersion(
  state: RegistryState,
  subject: string,
  candidate: Candidate,
  withDeleted: boolean,
  budget = new SearchBudget(),
): Version | undefined {
  const fits = (each: Version): boolean => each.subject === subject && (withDeleted || !each.deleted)
  const same = sameContents(state, subject, candidate).filter(fits)
  return (
    same.sort((a, b) => b.version - a.version)[0] ??
    state
      .versions(subject, withDeleted)
      .findLast((each) => !budget.isUsedUp && isEquivalent(state, candidate, each, budget))
  )
}

function messageOf(schemaType: SchemaType, { type, description, additionalInfo = "" }: Difference): string {
  if (type === undefined) return description
  return schemaType === "AVRO"
    ? `{errorType:'${type}', description:'${description}', additionalInfo:'${additionalInfo}'}`
    : `{errorType:"${type}", description:"${description}"}`
}

/** Why the candidate must not follow `versions`. Empty: it may. Errors: RegistryError. */
export function conflictMessages(
  state: RegistryState,
  config: FullConfig,
  candidate: Candidate,
  versions: readonly Version[],
): string[] {
  const { compatibilityLevel: level, compatibilityGroup: group, validateFields = false } = config
  const groupOf = ({ metadata }: Content) => (group === undefined ? undefined : metadata?.properties?.[group])
  const compared = versions.filter((each) => groupOf(each) === groupOf(candidate))
  const rules = { level, isLenient: config.compatibilityPolicy === "LENIENT" }
  let length = 0
  const schemaOf = (version: Version): SizedSchema => {
    if (length > comparedLengthMax)
      throw errors.invalidSchema(
        `The earlier versions have more than ${comparedLengthMax} characters; delete old ones, or use a level that is not transitive`,
      )
    const schema = parsedVersion(state, version)
    length += schema.length
    return schema
  }
  const conflict = asSchemaOf(candidate, () => findConflict(candidate, compared, schemaOf, rules))
  const reserved = validateFields ? reservedFieldMessages(candidate, versions.at(-1)).slice(0, differencesMax) : []
  const settings = `{validateFields: '${validateFields}', compatibility: '${level}'}`
  if (conflict === undefined) return reserved.length > 0 ? [...reserved, settings] : []
  const { version, schema } = conflict.version
  return [
    ...reserved,
    ...conflict.differences.slice(0, differencesMax).map((each) => messageOf(candidate.type, each)),
    `{oldSchemaVersion: ${version}}`,
    schema.length <= repeatedLengthMax
      ? `{oldSchema: '${schema}'}`
      : `{oldSchema: <truncated> '${schema.slice(0, repeatedLengthMax)}...'}`,
    settings,
  ]
}
