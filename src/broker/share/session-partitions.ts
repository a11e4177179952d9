/**
 * Keeps the partitions of a share session, and knows which of them a fetch must look at.
 *
 * A partition without records for the member rests until its share partition wakes it. So a fetch costs what has
 * changed, not what is assigned.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { SharePartition, Waiter } from "./share-partition.js"

/** All partitions are looked at again after this time, so that no job depends on a single notification. */
const restMsMax = 5000

export class SessionPartition implements Waiter {
  /** The next response names it even if it has no records: it is new, or had an error. */
  mustReport = true
  #restsAt: SharePartition | undefined

  constructor(
    private readonly all: SessionPartitions,
    readonly topicId: Uuid,
    readonly partition: number,
  ) {}

  rest(shared: SharePartition): void {
    this.forget()
    this.#restsAt = shared
    shared.resting.add(this)
  }

  wake(): void {
    const shared = this.#restsAt
    if (shared === undefined) return
    this.forget()
    this.all.awake.add(this)
    this.all.onWoken?.(this, shared)
  }

  forget(): void {
    this.all.awake.delete(this)
    this.#restsAt?.resting.delete(this)
    this.#restsAt = undefined
  }
}

export const partitionKey = (topicId: Uuid, partition: number): string => `${topicId}:${partition}`

export class SessionPartitions {
  readonly awake = new Set<SessionPartition>()
  /** Set by the fetch in progress. */
  onWoken: ((entry: SessionPartition, shared: SharePartition) => void) | undefined
  readonly #entries = new Map<string, SessionPartition>()
  #checked: { readonly acls: object; readonly identity: object; readonly atMs: number } | undefined

  get size(): number {
    return this.#entries.size
  }

  has(topicId: Uuid, partition: number): boolean {
    return this.#entries.has(partitionKey(topicId, partition))
  }

  add(topicId: Uuid, partition: number): void {
    const entry = new SessionPartition(this, topicId, partition)
    this.#entries.set(partitionKey(topicId, partition), entry)
    this.awake.add(entry)
  }

  delete(topicId: Uuid, partition: number): boolean {
    const key = partitionKey(topicId, partition)
    this.#entries.get(key)?.forget()
    return this.#entries.delete(key)
  }

  /** Call it before each fetch. With other ACLs or another sender, the permissions must be checked again. */
  wakeIfOutdated(acls: object, identity: object, nowMs: number): void {
    const last = this.#checked
    if (last?.acls === acls && last.identity === identity && nowMs - last.atMs < restMsMax) return
    this.#checked = { acls, identity, atMs: nowMs }
    for (const entry of this.#entries.values()) entry.wake()
  }

  end(): void {
    for (const entry of this.#entries.values()) entry.forget()
  }
}
