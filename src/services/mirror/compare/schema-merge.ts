/** Decides which schemas of one registry can be added to another with their ids and versions. */
import { records, type StoredRecord } from "../../registry/records.js"
import { modeInScope } from "../../registry/settings.js"
import type { RegistryState, Version } from "../../registry/state.js"
import { contextOf } from "../../registry/subjects.js"

export interface SchemaMerge {
  /** In the order of their ids, so a schema follows those that it refers to. */
  readonly missing: readonly Version[]
  /** With the reason. Nothing is added to a subject that has one. */
  readonly conflicts: ReadonlyMap<Version, string>
  readonly records: readonly StoredRecord[]
}

export const versionsOf = (state: RegistryState): Version[] =>
  [...state.subjects].flatMap((subject) => state.versions(subject, true))

function conflictOf({ subject, version, id, guid }: Version, here: RegistryState): string | undefined {
  const [owner] = here.withId(contextOf(subject), id)
  if (owner !== undefined && owner.guid !== guid)
    return `the id ${id} belongs to another schema here, in ${owner.subject}. Records would be decoded with that one`
  const own = here.version(subject, version, true)
  if (own !== undefined) return own.id === id ? undefined : `it has the id ${own.id} here and ${id} in the source`
  return modeInScope(here, subject).startsWith("READONLY")
    ? "it is missing, and the subject is read-only here"
    : undefined
}

export function mergeSchemas(source: RegistryState, here: RegistryState): SchemaMerge {
  const all = versionsOf(source).sort((a, b) => a.id - b.id)
  const isMissing = ({ subject, version }: Version): boolean => here.version(subject, version, true) === undefined
  const conflicts = new Map<Version, string>()
  for (const version of all) {
    const conflict = conflictOf(version, here)
    if (conflict !== undefined) conflicts.set(version, conflict)
  }
  const closed = new Set<string>()
  // The loop also visits the entries that it adds.
  for (const version of conflicts.keys()) {
    const siblings = closed.has(version.subject) ? [] : source.versions(version.subject, true).filter(isMissing)
    closed.add(version.subject)
    for (const other of [...siblings, ...source.referrersOf(version)])
      if (!conflicts.has(other))
        conflicts.set(other, `it depends on version ${version.version} of ${version.subject}, which has a conflict`)
  }
  const missing = all.filter((version) => isMissing(version) && !conflicts.has(version))
  const isNew = (scope: string): boolean => here.versions(scope, true).length === 0
  const subjects = new Set(missing.map(({ subject }) => subject).filter(isNew))
  // Settings for all subjects would change the rules of those that are here.
  const isEmpty = [...here.subjects].length === 0
  const configs = [...source.configs].filter(([scope]) => !here.configs.has(scope) && (isEmpty || subjects.has(scope)))
  return {
    missing,
    conflicts,
    records: [...configs.map(([scope, { value }]) => records.config(scope, value)), ...missing.map(records.schema)],
  }
}
