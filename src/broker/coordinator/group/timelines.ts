/**
 * Keeps the latest events of each group of a shard, with their reasons.
 *
 * The events are only in memory and are lost when the broker restarts. A query returns at most `eventsPerGroupMax`
 * events per group.
 */
import type { GroupEvent, Now } from "./contract.js"

export const eventsPerGroupMax = 100
/**
 * Number of removed groups whose events are kept in case the group is created again. A conversion to another protocol
 * removes and creates the group in one decision.
 */
export const removedGroupsMax = 100

export interface TimedGroupEvent extends GroupEvent {
  readonly timestampMs: number
}

export class Timelines {
  readonly #groups = new Map<string, TimedGroupEvent[]>()
  readonly #removed = new Set<string>()

  note(groupId: string, event: GroupEvent, { wallMs }: Now): void {
    let events = this.#groups.get(groupId)
    if (events === undefined) this.#groups.set(groupId, (events = []))
    // Half of the list is removed at a time, so that a group with many events does not move the whole list for each
    // event.
    if (events.length >= 2 * eventsPerGroupMax) events.splice(0, eventsPerGroupMax)
    events.push({ ...event, timestampMs: wallMs })
  }

  /** Returns the events, oldest first. */
  of(groupId: string): readonly TimedGroupEvent[] {
    return this.#groups.get(groupId)?.slice(-eventsPerGroupMax) ?? []
  }

  removed(groupId: string): void {
    if (!this.#groups.has(groupId)) return
    this.#removed.add(groupId)
    if (this.#removed.size <= removedGroupsMax) return
    const oldest: string = this.#removed.values().next().value!
    this.#removed.delete(oldest)
    this.#groups.delete(oldest)
  }

  added(groupId: string): void {
    this.#removed.delete(groupId)
  }
}
