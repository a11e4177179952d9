/** Builds the records that remove versions permanently, and protects versions that other schemas reference. */
import { errors } from "./errors.js"
import { records, type StoredRecord } from "./records.js"
import type { RegistryState, Version } from "./state.js"
import { contextOf } from "./subjects.js"

/** References among `versions` do not count. Those of soft-deleted schemas count only if `isPermanent`. */
export function refuseIfReferenced(state: RegistryState, versions: readonly Version[], isPermanent: boolean): void {
  const own = new Set(versions)
  for (const each of versions)
    if (state.referrersOf(each).some((referrer) => !own.has(referrer) && (isPermanent || !referrer.deleted)))
      throw errors.referenced(each.subject, each.version)
}

/** The highest id is stored first, so that no id of a removed version is given again. */
export function removalOf(state: RegistryState, versions: readonly Version[]): StoredRecord[] {
  const contexts = new Set(versions.map(({ subject }) => contextOf(subject)))
  return [
    ...[...contexts].map((context) => records.highestId(context, state.highestId(context))),
    ...versions.toReversed().flatMap(records.removal),
  ]
}
