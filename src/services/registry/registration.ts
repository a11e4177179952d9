/**
 * Decides about the registration of a schema, and finds a registered one by its text.
 *
 * Invariant: the compatibility check and the new id are based on the state that the records are appended to.
 */
import {
  type Candidate,
  candidateOf,
  conflictMessages,
  contentOf,
  findVersion,
  isEmptyText,
  isEquivalent,
  type SchemaRequest,
  SearchBudget,
  sameContents,
  withContract,
} from "./candidates.js"
import { numberMax } from "./content.js"
import { versionProperty, withVersion } from "./contracts.js"
import { errors } from "./errors.js"
import { checkFieldNames } from "./field-checks.js"
import { parsedVersion } from "./parsing.js"
import { type Registration, records } from "./records.js"
import { configInScope, modeInScope, refuseIfReadOnly, wrongMode } from "./settings.js"
import { type Change, latest, type RegistryState, type Version } from "./state.js"
import { contextOf, defaultContext, inContext } from "./subjects.js"
import { type SchemaTags, tagsOf, withTags } from "./tags.js"

interface TagChanges {
  readonly schemaTagsToAdd: readonly SchemaTags[]
  readonly schemaTagsToRemove: readonly SchemaTags[]
  /** The schema also gets the inline tags of the latest version. */
  readonly propagateSchemaTags?: boolean
}

export const changesTags = ({ schemaTagsToAdd, schemaTagsToRemove }: TagChanges): boolean =>
  schemaTagsToAdd.length + schemaTagsToRemove.length > 0

export interface RegisterRequest extends SchemaRequest, TagChanges {
  /** 0: the next one. `latest`: the same, and it is also written to the metadata. */
  readonly version: number
  /** -1: the registry assigns it. */
  readonly id: number
}

export interface RegisterOptions {
  readonly normalize: boolean
  /** Skips the compatibility check. */
  readonly isForced: boolean
}

const isImporting = (state: RegistryState, subject: string): boolean =>
  ["IMPORT", "FORWARD"].includes(modeInScope(state, subject))

function prepare(state: RegistryState, subject: string, request: SchemaRequest, isNew: boolean, wish: boolean) {
  const config = configInScope(state, subject)
  const normalize = (wish || config.normalize === true) && !isImporting(state, subject)
  const options = { isNew: isNew && config.validateNewSchemas !== false, normalize }
  const candidate = candidateOf(state, subject, contentOf(request), options)
  if (config.validateFields && !isImporting(state, subject)) checkFieldNames(candidate)
  return candidate
}

function findWithContract(
  state: RegistryState,
  subject: string,
  candidate: Candidate,
  withDeleted: boolean,
  budget = new SearchBudget(),
): Version | undefined {
  const found = findVersion(state, subject, candidate, withDeleted, budget)
  const completed = withContract(state, subject, candidate)
  if (found !== undefined || (completed.metadata ?? completed.ruleSet) === undefined) return found
  return findVersion(state, subject, completed, withDeleted, budget)
}

/** Errors: RegistryError for an invalid schema. */
export function lookUp(
  state: RegistryState,
  subject: string,
  request: SchemaRequest,
  { normalize, withDeleted }: { readonly normalize: boolean; readonly withDeleted: boolean },
  budget: SearchBudget,
): Version | undefined {
  const candidate = prepare(state, subject, request, false, normalize)
  const found = findWithContract(state, subject, candidate, withDeleted, budget)
  budget.length += candidate.length
  return found
}

/** The messages of `conflictMessages`. Errors: RegistryError for an invalid schema. */
export function checkCompatibility(
  state: RegistryState,
  subject: string,
  request: SchemaRequest,
  versions: readonly Version[],
  normalize: boolean,
): string[] {
  const candidate = withContract(state, subject, prepare(state, subject, request, true, normalize))
  return conflictMessages(state, configInScope(state, subject), candidate, versions)
}

/** The version that makes the request unnecessary. Clients register at each start, so this works in all modes. */
function existing(state: RegistryState, subject: string, request: RegisterRequest, normalize: boolean) {
  if (isEmptyText(request) || state.version(subject, latest, false) === undefined) return undefined
  const { defaultMetadata, overrideMetadata, defaultRuleSet, overrideRuleSet } = configInScope(state, subject)
  const given = prepare(state, subject, request, false, normalize)
  const hasContract = (defaultMetadata ?? overrideMetadata ?? defaultRuleSet ?? overrideRuleSet) !== undefined
  const candidate = hasContract && request.id < 0 ? withContract(state, subject, given) : given
  const named = request.version === 0 ? undefined : state.version(subject, request.version, false)
  const found =
    request.version === 0
      ? findWithContract(state, subject, candidate, false)
      : named && isEquivalent(state, candidate, named) && named
  return found && (request.id < 0 || request.id === found.id) ? found : undefined
}

/** Without a text, the request registers the latest one with other metadata or rules. */
function completed(state: RegistryState, subject: string, request: RegisterRequest): RegisterRequest {
  const previous = state.version(subject, latest, false)
  if (!isEmptyText(request) || previous === undefined) return request
  return { ...request, schema: previous.schema, schemaType: previous.schemaType, references: previous.references }
}

/** The tags of `previous` come last, so the request cannot remove them. */
function tagged(state: RegistryState, subject: string, request: RegisterRequest, previous: Version | undefined) {
  const changed = (given: RegisterRequest, added: readonly SchemaTags[], removed: readonly SchemaTags[]) => {
    if (added.length + removed.length === 0) return given
    const schema = candidateOf(state, subject, contentOf(given), { isNew: false, normalize: false })
    return { ...given, schema: withTags(schema, added, removed) }
  }
  const own = completed(state, subject, changed(request, request.schemaTagsToAdd, request.schemaTagsToRemove))
  return changed(own, previous ? tagsOf(parsedVersion(state, previous), false) : [], [])
}

function refuseIfDamaged({ openDamage: [endOffset] }: RegistryState): void {
  if (endOffset === undefined) return
  throw errors.notPermitted(
    `The batch before offset ${endOffset} of the registry's topic is damaged, so a new version or id could be one that it has used. In the mode IMPORT, register the lost schemas with their id and version`,
  )
}

function newId(state: RegistryState, context: string): number {
  if (state.hasLostIds)
    throw errors.notPermitted(
      `The first ${state.startOffset} records of the registry's topic were deleted, so a new id could be one that records still name. In the mode IMPORT, register the lost schemas, or one schema with an id above all earlier ones`,
    )
  // Each missing record may have used one id.
  return Math.max(state.highestId(context), state.startOffset) + state.damagedOffsets + 1
}

function idOf(state: RegistryState, subject: string, candidate: Candidate, wanted: number): number {
  const context = contextOf(subject)
  if (wanted < 0) {
    const id = sameContents(state, subject, candidate).at(-1)?.id ?? newId(state, context)
    if (id > numberMax) throw errors.notPermitted(`The highest id, ${numberMax}, is in use; use another context`)
    return id
  }
  const [owner] = state.withId(context, wanted)
  if (owner === undefined || sameContents(state, subject, candidate).includes(owner)) return wanted
  throw errors.notPermitted(`Overwrite new schema with id ${wanted} in context ${inContext(context)} is not permitted.`)
}

export function register(
  state: RegistryState,
  subject: string,
  request: RegisterRequest,
  { normalize, isForced }: RegisterOptions,
): Change<Registration> {
  const isImport = isImporting(state, subject)
  const tagSource = request.propagateSchemaTags && !isImport ? state.version(subject, latest, false) : undefined
  const isTagged = changesTags(request) || tagSource !== undefined
  const known = isTagged ? undefined : existing(state, subject, request, normalize)
  if (known !== undefined) return { records: [], result: known }
  refuseIfReadOnly(state, subject)
  if (isImport !== request.id >= 0) throw wrongMode(subject, isImport ? "not in read-write" : "not in import")
  if (!isImport || request.version <= 0) refuseIfDamaged(state)

  const all = state.versions(subject, true)
  const next = state.highestVersion(subject) + 1
  const version = request.version > 0 ? request.version : next
  if (version > numberMax) throw errors.invalidVersion(String(version))
  let candidate = prepare(state, subject, tagged(state, subject, request, tagSource), !isImport, normalize)
  if (!isImport) {
    candidate = withContract(state, subject, candidate)
    const isRewritten = isEmptyText(request) || isTagged
    const same = request.version === 0 && isRewritten && findVersion(state, subject, candidate, false)
    if (same) return { records: [], result: same }
    if (request.version !== 0 || candidate.metadata?.properties?.[versionProperty] !== undefined)
      candidate = { ...candidate, metadata: withVersion(candidate.metadata, next) }
    const live = state.versions(subject, false)
    const messages = isForced ? [] : conflictMessages(state, configInScope(state, subject), candidate, live)
    if (messages.length > 0) throw errors.incompatible(subject, messages)
    if (version !== next) throw errors.invalidSchema("Version is not one more than previous version")
  }

  const id = idOf(state, subject, candidate, request.id)
  const replaced = state.version(subject, version, true)
  if (replaced !== undefined && replaced.id !== id && state.referrersOf(replaced).length > 0)
    throw errors.referenced(subject, version)
  const result = { ...candidate, subject, version, id, deleted: false }
  const context = contextOf(subject)
  const isNewContext = context !== defaultContext && !state.contexts.get(context)?.keys.length
  const outdated = all.filter((each) => each.deleted && each.id === id && each.version < version)
  return {
    records: [
      ...(isNewContext ? [records.context(context)] : []),
      ...(replaced === undefined ? [] : [records.highestId(context, state.highestId(context))]),
      records.schema(result),
      ...outdated.filter((each) => state.referrersOf(each).length === 0).flatMap(records.removal),
      ...[...state.openDamage].map(records.acceptedDamage),
    ],
    result,
  }
}
