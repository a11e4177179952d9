/** Routes that find schemas by id or guid, and list them. A caller sees a schema if it may read one of its subjects. */
import { schemaTypes } from "../../core/schema/format.js"
import { type Call, on, RawText, type RegistryRoute, type RegistryServices } from "./call.js"
import { numberMax } from "./content.js"
import { rulesOf } from "./contracts.js"
import { errors, RegistryError } from "./errors.js"
import type { RegistryState, Version } from "./state.js"
import { withAlias } from "./subject-routes.js"
import { contextOf, defaultContext, hasPrefix, inContext, splitSubject } from "./subjects.js"

/** Schemas in one response, and characters of their texts. */
const listedSchemasMax = 1000
const listedLengthMax = 32 << 20

interface Found {
  readonly state: RegistryState
  /** At least one. The first has the subject of the query, if there is one. */
  readonly versions: readonly Version[]
}

/** The subject selects the context. One without a context is also searched in the other contexts. */
function withId(state: RegistryState, id: number, given: string): Version[] {
  const { context, name } = splitSubject(withAlias(state, given))
  const own = [...state.withId(context, id)]
  if (name === "") return own
  for (const each of context === defaultContext ? state.allContexts : [context]) {
    const all = each === context ? own : [...state.withId(each, id)]
    const named = all.findLast(({ subject }) => subject === inContext(each, name))
    if (named !== undefined) return [named, ...all.filter((version) => version !== named)]
  }
  return context === defaultContext ? own : []
}

async function find(
  { store, rights }: RegistryServices,
  name: number | string,
  search: (state: RegistryState) => Version[],
  mayBeOld: boolean,
): Promise<Found> {
  const attempt = (state: RegistryState): Found => ({ state, versions: search(state) })
  const recent = mayBeOld ? store.recent : undefined
  let found = recent && attempt(recent)
  if (!found?.versions.length)
    found = await store.read((state) => {
      const now = attempt(state)
      if (now.versions.length === 0) throw errors.noSchema(name)
      return now
    })
  const versions = await rights.filter("read", found.versions, ({ subject }) => subject)
  if (versions.length === 0)
    throw await rights.refuse("read", found.versions[0]!.subject, `the subjects of schema ${name}`)
  return { state: found.state, versions }
}

function byId(call: Call, services: RegistryServices, mayBeOld: boolean): Promise<Found> {
  const id = /^-?\d+$/.test(call.params.id!) ? Number(call.params.id) : Number.NaN
  if (!(Math.abs(id) <= numberMax)) throw new RegistryError(404, "HTTP 404 Not Found")
  const subject = call.inContext(call.query.get("subject") ?? "")
  // With a subject, a newer record can select another context. An old result counts only if it has this subject.
  const search = (state: RegistryState) => withId(state, id, subject)
  const recent = mayBeOld ? services.store.recent : undefined
  const isSettled =
    recent !== undefined && (splitSubject(subject).name === "" || search(recent)[0]?.subject === subject)
  return find(services, id, search, isSettled)
}

const byGuid = ({ params }: Call, services: RegistryServices, mayBeOld: boolean): Promise<Found> =>
  find(
    services,
    params.guid!,
    (state) => state.allContexts.flatMap((context) => [...state.withGuid(context, params.guid!.toLowerCase())]),
    mayBeOld,
  )

async function usersOf(call: Call, services: RegistryServices): Promise<Version[]> {
  const { versions } = await byId(call, services, false)
  return versions.filter(({ deleted }) => !deleted || call.flag("deleted")).sort(bySubject)
}

const bySubject = (a: Version, b: Version): number =>
  a.subject === b.subject ? a.version - b.version : a.subject < b.subject ? -1 : 1

function listed(call: Call, state: RegistryState): { versions: Version[]; aliases: Map<string, string[]> } {
  const given = call.query.get("subjectPrefix") ?? ""
  const prefix = given.startsWith(":") ? given : inContext(call.context, given)
  const aliases = new Map<string, string[]>()
  for (const name of call.flag("aliases") ? state.configs.keys() : []) {
    const target = withAlias(state, name)
    if (target !== name && hasPrefix(name, prefix)) aliases.set(target, [...(aliases.get(target) ?? []), name])
  }
  const ruleType = call.query.get("ruleType")
  const versions = [...state.subjects]
    .filter((subject) => hasPrefix(subject, prefix) || aliases.has(subject))
    .flatMap((subject) => state.versions(subject, call.flag("deleted")).slice(call.flag("latestOnly") ? -1 : 0))
    .filter(({ ruleSet }) => !ruleType || rulesOf(ruleSet).some(({ type }) => type === ruleType))
  return { versions: versions.sort(bySubject), aliases }
}

export const schemaRoutes: readonly RegistryRoute[] = [
  on("GET /schemas/ids/{id}", async (call, services) => {
    const { state, versions } = await byId(call, services, !call.flag("fetchMaxId"))
    const [found] = versions as [Version]
    return {
      ...(call.acceptsNewFields && call.query.get("subject") && { subject: found.subject, version: found.version }),
      ...call.contentOf(found, call.textOf(state, found)),
      ...call.foundTags(state, found),
      ...(call.flag("fetchMaxId") && { maxId: state.highestId(contextOf(found.subject)) }),
    }
  }),
  on("GET /schemas/ids/{id}/schema", async (call, services) => {
    const { state, versions } = await byId(call, services, true)
    return new RawText(call.textOf(state, versions[0]!))
  }),
  on("GET /schemas/ids/{id}/subjects", async (call, services) =>
    call.page([...new Set((await usersOf(call, services)).map(({ subject }) => subject))]),
  ),
  on("GET /schemas/ids/{id}/versions", async (call, services) =>
    call.page((await usersOf(call, services)).map(({ subject, version }) => ({ subject, version }))),
  ),
  on("GET /schemas/guids/{guid}", async (call, services) => {
    const { state, versions } = await byGuid(call, services, true)
    return call.contentOf(versions[0]!, call.textOf(state, versions[0]!))
  }),
  on("GET /schemas/guids/{guid}/ids", async (call, services) => {
    const found = await byGuid(call, services, false).catch((error: unknown) => {
      if (!(error instanceof RegistryError) || error.status !== 404) throw error
    })
    const ids = new Map(found?.versions.map(({ subject, id }) => [contextOf(subject), id]))
    return [...ids].map(([context, id]) => ({ context, id }))
  }),
  on("GET /schemas/types", () => schemaTypes),
  on("GET /schemas", async (call, { store, rights }) => {
    const { versions, aliases } = await store.read((state) => listed(call, state))
    const visible = await rights.filter("read", versions, ({ subject }) => subject)
    const page = call.page(visible, listedSchemasMax)
    if (page.reduce((sum, { schema }) => sum + schema.length, 0) > listedLengthMax)
      throw new RegistryError(422, `The schemas have more than ${listedLengthMax} characters; use offset and limit`)
    return page.map((each) => {
      const { subject, version, id, schema } = each
      return { subject, version, id, ...call.contentOf(each, schema), aliases: aliases.get(subject) }
    })
  }),
]
