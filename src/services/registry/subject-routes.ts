/** Routes for subjects and their versions: register, look up, check, read and delete. */
import * as v from "valibot"
import type { SchemaReference } from "../../core/schema/format.js"
import { type Call, on, RawText, type RegistryRoute, type RegistryServices } from "./call.js"
import { SearchBudget } from "./candidates.js"
import { checkRules, mergedRules, metadataSchema, ruleSetSchema, withoutRules } from "./contracts.js"
import { deleteSubject, deleteVersion } from "./deletion.js"
import { errors, invalidSchemaCode, RegistryError } from "./errors.js"
import { integerFrom } from "./records.js"
import { changesTags, checkCompatibility, lookUp, type RegisterRequest, register } from "./registration.js"
import type { SubjectOperation } from "./rights.js"
import { latest, type RegistryState, type Version } from "./state.js"
import {
  besideSubject,
  contextOf,
  defaultContext,
  everyContext,
  hasPrefix,
  inContext,
  isValidSubject,
} from "./subjects.js"
import { schemaTagsList } from "./tags.js"
import { auditedChange } from "./audited-change.js"

const schemaRequest = v.object({
  schema: v.nullish(v.string()),
  schemaType: v.nullish(v.string()),
  references: v.nullish(v.array(v.object({ name: v.string(), subject: v.string(), version: integerFrom(-1) }))),
  metadata: v.nullish(metadataSchema),
  ruleSet: v.nullish(ruleSetSchema),
  version: v.nullish(integerFrom(-1)),
  id: v.nullish(integerFrom(-1), -1),
  schemaTagsToAdd: schemaTagsList,
  schemaTagsToRemove: schemaTagsList,
  propagateSchemaTags: v.nullish(v.boolean(), false),
})

const tagsRequest = v.object({
  newVersion: v.nullish(integerFrom(-1), latest),
  tagsToAdd: schemaTagsList,
  tagsToRemove: schemaTagsList,
  metadata: v.nullish(metadataSchema),
  ruleSet: v.nullish(ruleSetSchema),
  rulesToMerge: v.nullish(ruleSetSchema),
  rulesToRemove: v.nullish(v.array(v.string())),
})

export function withAlias(state: RegistryState, subject: string): string {
  const alias = state.configs.get(subject)?.value.alias
  return alias ? besideSubject(subject, alias) : subject
}

/** The subject of the path after its alias, if the caller may use it and read the subjects of `references`. */
async function subjectFor(
  operation: SubjectOperation,
  call: Call,
  { store, rights }: RegistryServices,
  references?: readonly SchemaReference[] | null,
): Promise<string> {
  const subject = await store.read((state) => withAlias(state, call.scope))
  await rights.need(operation, subject)
  for (const each of references ?? []) await rights.need("read", besideSubject(subject, each.subject))
  return subject
}

/** A subject without a context is also searched in the other contexts. `missing` is for a subject that exists. */
function search(
  state: RegistryState,
  subject: string,
  withDeleted: boolean,
  find: (subject: string) => Version | undefined,
  missing: () => Error,
): Version {
  const contexts = contextOf(subject) === defaultContext ? state.allContexts : [defaultContext]
  for (const each of contexts.map((context) => inContext(context, subject))) {
    const found = state.versions(each, withDeleted).length > 0 ? find(each) : undefined
    if (found !== undefined) return found
  }
  throw state.versions(subject, withDeleted).length > 0 ? missing() : errors.noSubject(subject)
}

const versionIn = (state: RegistryState, subject: string, number: number, withDeleted: boolean): Version =>
  search(
    state,
    subject,
    withDeleted,
    (each) => state.version(each, number, withDeleted),
    () => errors.noVersion(number),
  )

/** Finds a version that the caller may read, and returns what `view` makes of it. */
async function readVersion<T>(
  call: Call,
  services: RegistryServices,
  find: (state: RegistryState, subject: string) => Version,
  view: (state: RegistryState, found: Version) => T,
  references?: readonly SchemaReference[] | null,
): Promise<T> {
  const subject = await subjectFor("read", call, services, references)
  const [owner, result] = await services.store.read((state) => {
    const found = find(state, subject)
    return [found.subject, view(state, found)] as const
  })
  await services.rights.need("read", owner)
  return result
}

function byNumber(call: Call, withDeleted = call.flag("deleted")): (state: RegistryState, subject: string) => Version {
  const number = call.version
  return (state, subject) => versionIn(state, subject, number, withDeleted)
}

async function registered(
  call: Call,
  { store, rights, audit }: RegistryServices,
  subject: string,
  requestOf: (state: RegistryState) => RegisterRequest,
): Promise<object> {
  if (!isValidSubject(subject)) throw errors.invalidSubject(subject)
  const options = { normalize: call.flag("normalize"), isForced: call.flag("force") }
  if (options.isForced) await rights.need("alterConfigs", subject)
  const result = await auditedChange({ store, audit }, (state) => register(state, subject, requestOf(state), options))
  if (!call.acceptsNewFields) return { id: result.id }
  const state = store.recent
  const stored = state?.version(subject, result.version, true)
  const schema = stored?.id === result.id ? call.textOf(state!, stored) : result.schema
  return { id: result.id, version: result.version, ...call.contentOf({ ...stored, ...result }, schema) }
}

async function compatibility(call: Call, services: RegistryServices): Promise<object> {
  const request = call.body(schemaRequest)
  const number = call.params.version === undefined ? undefined : call.version
  const subject = await subjectFor("read", call, services, request.references)
  const isVerbose = call.flag("verbose")
  const messages = await services.store.read((state) => {
    const named = number === undefined ? undefined : state.version(subject, number, false)
    if (number !== undefined && number !== latest && named === undefined) throw errors.noVersion(number)
    const versions = named === undefined ? state.versions(subject, false) : [named]
    try {
      return checkCompatibility(state, subject, request, versions, call.flag("normalize"))
    } catch (error) {
      if (isVerbose && error instanceof RegistryError && error.code === invalidSchemaCode) return [error.message]
      throw error
    }
  })
  return { is_compatible: messages.length === 0, ...(isVerbose && { messages }) }
}

export const subjectRoutes: readonly RegistryRoute[] = [
  on("GET /subjects", async (call, { store, rights }) => {
    const prefix = call.query.get("subjectPrefix")
    const isOwn = call.context === defaultContext || prefix?.startsWith(":")
    const wanted = isOwn ? (prefix ?? everyContext) : inContext(call.context, prefix ?? "")
    const [withDeleted, isOnlyDeleted] = [call.flag("deleted"), call.flag("deletedOnly")]
    const names = await store.read((state) =>
      [...state.subjects].filter((subject) => {
        const isDeleted = state.version(subject, latest, false) === undefined
        return hasPrefix(subject, wanted) && (isOnlyDeleted ? isDeleted : withDeleted || !isDeleted)
      }),
    )
    return call.page(await rights.filter("describe", names.sort(), String))
  }),
  on("POST /subjects/{subject}", (call, services) => {
    const request = call.body(schemaRequest)
    const options = { normalize: call.flag("normalize"), withDeleted: call.flag("deleted") }
    const find = (state: RegistryState, subject: string) => {
      const budget = new SearchBudget()
      const inSubject = (each: string): Version | undefined => {
        try {
          return budget.isUsedUp ? undefined : lookUp(state, each, request, options, budget)
        } catch (error) {
          // The references may be missing in another context.
          if (each !== subject && error instanceof RegistryError) return undefined
          throw error
        }
      }
      return search(state, subject, options.withDeleted, inSubject, errors.noSchema)
    }
    return readVersion(call, services, find, (state, found) => call.schemaOf(state, found), request.references)
  }),
  on("DELETE /subjects/{subject}", async (call, services) => {
    const subject = await subjectFor("delete", call, services)
    return auditedChange(services, (state) => deleteSubject(state, subject, call.flag("permanent")))
  }),
  on("GET /subjects/{subject}/metadata", (call, services) => {
    const values = call.query.getAll("value")
    const keys = call.query.getAll("key").slice(0, values.length)
    const fits = ({ metadata }: Version) =>
      metadata && keys.every((key, at) => metadata.properties?.[key] === values[at])
    const withDeleted = call.flag("deleted")
    const find = (state: RegistryState, subject: string) =>
      search(state, subject, withDeleted, (each) => state.versions(each, withDeleted).findLast(fits), errors.noSchema)
    return readVersion(call, services, find, (state, found) => call.schemaOf(state, found))
  }),
  on("GET /subjects/{subject}/versions", async (call, services) => {
    const subject = await subjectFor("describe", call, services)
    const [asNegative, isOnlyDeleted] = [call.flag("deletedAsNegative"), call.flag("deletedOnly")]
    const withDeleted = call.flag("deleted") || isOnlyDeleted
    return services.store.read((state) => {
      if (state.versions(subject, withDeleted).length === 0) throw errors.noSubject(subject)
      const all = state.versions(subject, withDeleted || asNegative)
      const wanted = isOnlyDeleted && !asNegative ? all.filter(({ deleted }) => deleted) : all
      return call.page(wanted.map(({ version, deleted }) => (deleted && asNegative ? -version : version)))
    })
  }),
  on("POST /subjects/{subject}/versions", async (call, services) => {
    const request = call.body(schemaRequest)
    checkRules(request.ruleSet)
    if (request.id >= 0) await services.rights.needForCluster()
    const subject = await subjectFor("write", call, services, request.references)
    const version = request.version ?? (changesTags(request) ? latest : 0)
    return registered(call, services, subject, () => ({ ...request, version }))
  }),
  on("GET /subjects/{subject}/versions/{version}", (call, services) =>
    readVersion(call, services, byNumber(call), (state, found) => ({
      ...call.schemaOf(state, found),
      ...call.foundTags(state, found),
    })),
  ),
  on("GET /subjects/{subject}/versions/{version}/schema", (call, services) =>
    readVersion(call, services, byNumber(call), (state, found) => new RawText(call.textOf(state, found))),
  ),
  on("GET /subjects/{subject}/versions/{version}/referencedby", (call, services) =>
    readVersion(call, services, byNumber(call, true), (state, found) => {
      const referrers = state.referrersOf(found).filter(({ deleted }) => !deleted || call.flag("deleted"))
      return call.page([...new Set(referrers.map(({ id }) => id))].sort((a, b) => a - b))
    }),
  ),
  on("DELETE /subjects/{subject}/versions/{version}", async (call, services) => {
    const number = call.version
    const subject = await subjectFor("delete", call, services)
    return auditedChange(services, (state) => deleteVersion(state, subject, number, call.flag("permanent")))
  }),
  on("POST /subjects/{subject}/versions/{version}/tags", async (call, services) => {
    const { newVersion, tagsToAdd, tagsToRemove, metadata, ruleSet, rulesToMerge, rulesToRemove } =
      call.body(tagsRequest)
    const changesRules = Boolean(rulesToMerge ?? rulesToRemove)
    if (changesRules && ruleSet)
      throw errors.invalidRules("ruleSet should be omitted if specifying rulesToMerge or rulesToRemove")
    checkRules(ruleSet ?? rulesToMerge)
    const number = call.version
    const subject = await subjectFor("write", call, services)
    return registered(call, services, subject, (state) => {
      const found = state.version(subject, number, false)
      const newest = state.version(subject, latest, false)
      if (newest === undefined) throw errors.noSubject(subject)
      if (found === undefined) throw errors.noVersion(number)
      const merged = changesRules ? mergedRules(newest.ruleSet, rulesToMerge ?? undefined) : (ruleSet ?? found.ruleSet)
      const rules = merged && withoutRules(merged, rulesToRemove ?? [])
      const changes = { schemaTagsToAdd: tagsToAdd, schemaTagsToRemove: tagsToRemove, ruleSet: rules }
      return { ...found, ...changes, metadata: metadata ?? found.metadata, version: newVersion || latest, id: -1 }
    })
  }),
  on("POST /compatibility/subjects/{subject}/versions", compatibility),
  on("POST /compatibility/subjects/{subject}/versions/{version}", compatibility),
]
