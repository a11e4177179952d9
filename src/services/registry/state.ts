/**
 * The content of the registry in memory, with its indexes. Only `apply` changes it, with the records of the topic in
 * their order.
 *
 * Invariant: in a context, an id belongs to one text, and `highestId` never decreases.
 */
import { guidOf } from "./content.js"
import type { Config, Entry, Mode, Registration, StoredRecord } from "./records.js"
import { besideSubject, contextOf, defaultContext, isInScope, splitSubject } from "./subjects.js"

export interface Version extends Registration {
  readonly guid: string
  /** Timestamp of its record. */
  readonly ts: number
  /** The keys of its records. */
  readonly keys: readonly string[]
  deleted: boolean
}

export interface Stored<T> {
  readonly value: T
  readonly keys: readonly string[]
}

export const latest = -1

const none: readonly never[] = []

class Index {
  readonly #sets = new Map<string, Set<Version>>()

  get(first: string, second: string | number): Iterable<Version> {
    return this.#sets.get(`${second} ${first}`) ?? none
  }

  update(first: string, second: string | number, version: Version, isPresent: boolean): void {
    const key = `${second} ${first}`
    const set = this.#sets.get(key) ?? new Set()
    if (isPresent) this.#sets.set(key, set.add(version))
    else if (set.delete(version) && set.size === 0) this.#sets.delete(key)
  }
}

const withKey = (keys: readonly string[] = none, key: string): readonly string[] =>
  keys.includes(key) ? keys : [...keys, key]

function put<T>(map: Map<string, Stored<T>>, name: string, key: string, value: T | undefined): void {
  if (value === undefined) map.delete(name)
  else map.set(name, { value, keys: withKey(map.get(name)?.keys, key) })
}

/** The index of the first version that is not below `number`. */
function placeOf(versions: readonly Version[], number: number): number {
  let low = 0
  for (let high = versions.length; low < high;) {
    const middle = (low + high) >>> 1
    if (versions[middle]!.version < number) low = middle + 1
    else high = middle
  }
  return low
}

export class RegistryState {
  /** By subject, or by context for its common settings. */
  readonly configs = new Map<string, Stored<Config>>()
  readonly modes = new Map<string, Stored<Mode>>()
  /** Without the default context. One without keys has schemas but no record of its own. */
  readonly contexts = new Map<string, Stored<true>>()
  /** Increases when a version is removed or replaced. */
  removals = 0
  /** The offset at which reading began. Earlier records were deleted, or were compacted before a mirror copied them. */
  startOffset = 0
  /** The number of offsets in batches that could not be read. */
  damagedOffsets = 0
  /** The end offsets of those batches that no import has made up for. */
  readonly openDamage = new Set<number>()
  readonly #subjects = new Map<string, Version[]>()
  readonly #byId = new Index()
  readonly #byGuid = new Index()
  readonly #referrers = new Index()
  readonly #highestIds = new Map<string, number>()
  /** By subject, the highest version whose record cannot be read. */
  readonly #unreadVersions = new Map<string, number>()

  /** Includes those whose versions are all soft-deleted. */
  get subjects(): Iterable<string> {
    return this.#subjects.keys()
  }

  /** The default context first. */
  get allContexts(): string[] {
    return [defaultContext, ...[...this.contexts.keys()].sort()]
  }

  /** The oldest first. */
  versions(subject: string, withDeleted: boolean): readonly Version[] {
    const all = this.#subjects.get(subject) ?? none
    return withDeleted ? all : all.filter(({ deleted }) => !deleted)
  }

  /** `latest` is the newest version that is not deleted. */
  version(subject: string, number: number, withDeleted: boolean): Version | undefined {
    const all = this.versions(subject, true)
    if (number === latest) return all.findLast(({ deleted }) => !deleted)
    const found = all[placeOf(all, number)]
    return found?.version === number && (withDeleted || !found.deleted) ? found : undefined
  }

  withId(context: string, id: number): Iterable<Version> {
    return this.#byId.get(context, id)
  }

  withGuid(context: string, guid: string): Iterable<Version> {
    return this.#byGuid.get(context, guid)
  }

  referrersOf({ subject, version }: Version): Version[] {
    return [...this.#referrers.get(subject, version)]
  }

  highestId(context: string): number {
    return this.#highestIds.get(context) ?? 0
  }

  /** Records are missing, and no other one shows how high their ids were. */
  get hasLostIds(): boolean {
    return this.startOffset > 0 && this.#highestIds.size === 0
  }

  highestVersion(subject: string): number {
    return Math.max(this.versions(subject, true).at(-1)?.version ?? 0, this.#unreadVersions.get(subject) ?? 0)
  }

  /** All versions of a subject, or of all subjects of a context. */
  versionsIn(scope: string): Version[] {
    const isContext = splitSubject(scope).name === ""
    const subjects = isContext ? [...this.subjects].filter((each) => isInScope(scope, each)) : [scope]
    return subjects.flatMap((subject) => this.versions(subject, true))
  }

  /** Throws, without a change, if the record gives an id to a second text. */
  apply(entry: Entry, key: string, timestamp: number): void {
    if (entry.kind === "schema") this.#setVersion(entry, key, timestamp)
    else if (entry.kind === "config") put(this.configs, entry.subject, key, entry.value)
    else if (entry.kind === "mode") put(this.modes, entry.subject, key, entry.value)
    else if (entry.kind === "accepted damage") this.openDamage.delete(entry.endOffset)
    else if (entry.kind === "used id") this.#useId(entry.context, entry.id)
    else if (entry.kind === "used version")
      this.#unreadVersions.set(entry.subject, Math.max(entry.version, this.#unreadVersions.get(entry.subject) ?? 0))
    else if (entry.kind === "context") {
      if (entry.context !== defaultContext) put(this.contexts, entry.context, key, entry.value)
    } else if (entry.kind === "deleted subject") {
      for (const each of this.versions(entry.subject, true)) each.deleted ||= each.version <= entry.upTo
    } else for (const each of this.versionsIn(entry.subject).reverse()) if (each.deleted) this.#index(each, false)
  }

  #useId(context: string, id: number): void {
    if (id > this.highestId(context)) this.#highestIds.set(context, id)
  }

  #setVersion({ subject, version, value }: Entry & { kind: "schema" }, key: string, ts: number): void {
    const context = contextOf(subject)
    const [owner] = value === undefined ? none : this.withId(context, value.id)
    if (owner !== undefined && owner.schema !== value!.schema)
      throw new Error(`the id ${owner.id} belongs to another schema, in the subject ${owner.subject}`)
    const before = this.version(subject, version, true)
    if (before !== undefined) this.#index(before, false)
    if (this.#unreadVersions.get(subject) === version) this.#unreadVersions.delete(subject)
    if (value === undefined) return
    this.#index({ ...value, guid: guidOf(value), ts, keys: withKey(before?.keys, key) }, true)
    this.#useId(context, value.id)
    if (context !== defaultContext && !this.contexts.has(context)) this.contexts.set(context, { value: true, keys: [] })
  }

  #index(version: Version, isPresent: boolean): void {
    const { subject } = version
    const all = this.#subjects.get(subject) ?? []
    if (isPresent) all.splice(placeOf(all, version.version), 0, version)
    else all.splice(placeOf(all, version.version), 1)
    if (all.length > 0) this.#subjects.set(subject, all)
    else this.#subjects.delete(subject)
    if (!isPresent) this.removals++
    const context = contextOf(subject)
    this.#byId.update(context, version.id, version, isPresent)
    this.#byGuid.update(context, version.guid, version, isPresent)
    for (const target of version.references)
      this.#referrers.update(besideSubject(subject, target.subject), target.version, version, isPresent)
  }
}

/** What a request writes, and what it returns when the records are stored. */
export interface Change<T> {
  readonly records: readonly StoredRecord[]
  readonly result: T
}
