/**
 * Finds the ACLs of a resource and a sender in a time that does not depend on the number of ACLs.
 *
 * The index is mutable. `update` moves it to the ACLs of any other image, and visits only the differences.
 */
import { Operation, PatternType, Permission, ResourceType } from "../../core/security/acl.js"
import { fullAddress } from "../../core/security/ip-address.js"
import { emptyImage, type MetadataImage } from "./image.js"
import type { ValueOf } from "./records.js"

export type StoredAcl = ValueOf<"AccessControlEntryRecord">
export type Acl = Omit<StoredAcl, "id">

/** The ACLs of one resource pattern, by `senderKey`. Never empty. */
export type PatternAcls = ReadonlyMap<string, readonly StoredAcl[]>

/** As a literal resource name or as a host: all of them. */
export const wildcard = "*"

export const senderKey = (principal: string, host: string): string =>
  [principal.length, principal, fullAddress(host)].join(" ")

const tableKey = (resourceType: number, patternType: number): number => resourceType * 256 + patternType

const allowsTopicWrite = ({ resourceType, permissionType, operation }: Acl): boolean =>
  resourceType === ResourceType.topic &&
  permissionType === Permission.allow &&
  (operation === Operation.write || operation === Operation.all)

function entryOf<K, V>(map: Map<K, V>, key: K, create: () => NoInfer<V>): V {
  if (!map.has(key)) map.set(key, create())
  return map.get(key)!
}

export class AclIndex {
  #acls = emptyImage.acls
  /** By `tableKey` and resource name. */
  readonly #tables = new Map<number, Map<string, Map<string, StoredAcl[]>>>()
  /** The number of prefixed ACLs for each length of a prefix. */
  readonly #prefixLengths = new Map<number, number>()
  /** By `senderKey`. */
  readonly #topicWrites = new Map<string, Set<StoredAcl>>()

  update(acls: MetadataImage["acls"]): this {
    if (acls === this.#acls) return this
    for (const id of acls.changedKeys(this.#acls)) {
      const [before, after] = [this.#acls.get(id), acls.get(id)]
      if (before !== undefined) this.#remove(before)
      if (after !== undefined) this.#add(after)
    }
    this.#acls = acls
    return this
  }

  ofPattern(resourceType: number, patternType: number, name: string): PatternAcls | undefined {
    return this.#tables.get(tableKey(resourceType, patternType))?.get(name)
  }

  /** The patterns that apply to a resource: its name, its prefixes and the wildcard. */
  ofResource(resourceType: number, name: string): PatternAcls[] {
    const found = this.ofPrefix(resourceType, name)
    const literal = name === wildcard ? undefined : this.ofPattern(resourceType, PatternType.literal, name)
    if (literal !== undefined) found.push(literal)
    return found
  }

  /** The patterns that apply to all resources with this prefix. */
  ofPrefix(resourceType: number, prefix: string): PatternAcls[] {
    const all = this.ofPattern(resourceType, PatternType.literal, wildcard)
    const found = all === undefined ? [] : [all]
    const prefixed = this.#tables.get(tableKey(resourceType, PatternType.prefixed))
    if (prefixed === undefined) return found
    for (const length of this.#prefixLengths.keys()) {
      const acls = length > prefix.length ? undefined : prefixed.get(prefix.slice(0, length))
      if (acls !== undefined) found.push(acls)
    }
    return found
  }

  /** The ACLs that allow the sender to write to topics. */
  topicWritesOf(sender: string): Iterable<StoredAcl> {
    return this.#topicWrites.get(sender) ?? []
  }

  #add(acl: StoredAcl): void {
    const sender = senderKey(acl.principal, acl.host)
    const table = entryOf(this.#tables, tableKey(acl.resourceType, acl.patternType), () => new Map())
    const pattern = entryOf(table, acl.resourceName, () => new Map())
    pattern.set(sender, pattern.get(sender)?.concat(acl) ?? [acl])
    this.#countPrefix(acl, 1)
    if (allowsTopicWrite(acl)) entryOf(this.#topicWrites, sender, () => new Set()).add(acl)
  }

  #remove(acl: StoredAcl): void {
    const sender = senderKey(acl.principal, acl.host)
    const table = this.#tables.get(tableKey(acl.resourceType, acl.patternType))!
    const pattern = table.get(acl.resourceName)!
    const others = pattern.get(sender)!.filter((other) => other !== acl)
    if (others.length > 0) pattern.set(sender, others)
    else pattern.delete(sender)
    if (pattern.size === 0) table.delete(acl.resourceName)
    this.#countPrefix(acl, -1)
    const writes = this.#topicWrites.get(sender)
    if (writes?.delete(acl) && writes.size === 0) this.#topicWrites.delete(sender)
  }

  #countPrefix({ patternType, resourceName: { length } }: Acl, change: number): void {
    if (patternType !== PatternType.prefixed) return
    const count = (this.#prefixLengths.get(length) ?? 0) + change
    if (count > 0) this.#prefixLengths.set(length, count)
    else this.#prefixLengths.delete(length)
  }
}
