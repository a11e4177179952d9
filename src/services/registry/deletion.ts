/** Decides about the deletion of versions, subjects and contexts. A permanent deletion must follow a soft one. */
import { errors } from "./errors.js"
import { records, type StoredRecord } from "./records.js"
import { refuseIfReferenced, removalOf } from "./removal.js"
import { refuseIfReadOnly } from "./settings.js"
import { type Change, latest, type RegistryState, type Version } from "./state.js"
import { contextOf, inContext } from "./subjects.js"

/** The settings of a subject end with its last version. */
function permanently(state: RegistryState, subject: string, versions: readonly Version[]): StoredRecord[] {
  const isLast = versions.length === state.versions(subject, true).length && subject !== inContext(contextOf(subject))
  const settings = isLast ? [state.modes.get(subject), state.configs.get(subject)] : []
  return [...removalOf(state, versions), ...settings.flatMap(records.removal)]
}

export function deleteVersion(
  state: RegistryState,
  subject: string,
  number: number,
  isPermanent: boolean,
): Change<number> {
  const all = state.versions(subject, true)
  if (all.length === 0) throw errors.noSubject(subject)
  const found = state.version(subject, number, true)
  if (found === undefined) throw errors.noVersion(number)
  if (found.deleted && !isPermanent) throw errors.softDeleted(subject, number)
  refuseIfReadOnly(state, subject)
  refuseIfReferenced(state, [found], isPermanent)
  if (!found.deleted && isPermanent) throw errors.notSoftDeleted(subject, found.version)
  return {
    records: isPermanent ? permanently(state, subject, [found]) : [records.schema({ ...found, deleted: true })],
    result: found.version,
  }
}

export function deleteSubject(state: RegistryState, subject: string, isPermanent: boolean): Change<number[]> {
  const all = state.versions(subject, true)
  if (all.length === 0) throw errors.noSubject(subject)
  const isLive = state.version(subject, latest, false) !== undefined
  if (!isLive && !isPermanent) throw errors.softDeleted(subject)
  refuseIfReadOnly(state, subject)
  const versions = state.versions(subject, isPermanent)
  refuseIfReferenced(state, versions, isPermanent)
  if (isLive && isPermanent) throw errors.notSoftDeleted(subject)
  return {
    // Compaction keeps only the last record of this kind, so it must include the versions that earlier ones deleted.
    records: isPermanent ? permanently(state, subject, all) : [records.deletedSubject(subject, all.at(-1)!.version)],
    result: versions.map(({ version }) => version),
  }
}

export function deleteContext(state: RegistryState, context: string): Change<undefined> {
  if ([...state.subjects].some((subject) => contextOf(subject) === context))
    throw errors.contextNotEmpty(inContext(context))
  const stored = state.contexts.get(context)
  const keys = stored && [...new Set([...stored.keys, records.context(context).key])]
  return { records: records.removal(keys && { keys }), result: undefined }
}
