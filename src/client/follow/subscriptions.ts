/** The subscriptions of a shared reader, by the key that they follow. */
import type { ConsumerRecord } from "../record.js"
import type { Run, Subscription } from "./subscription.js"

export class Subscriptions {
  readonly #byKey = new Map<string | undefined, Set<Subscription>>()

  get isEmpty(): boolean {
    return this.#byKey.size === 0
  }

  all(): Subscription[] {
    return [...this.#byKey.values()].flatMap((each) => [...each])
  }

  add(subscription: Subscription): void {
    const { key } = subscription.options
    this.#byKey.set(key, (this.#byKey.get(key) ?? new Set()).add(subscription))
  }

  delete(subscription: Subscription): void {
    const { key } = subscription.options
    const others = this.#byKey.get(key)
    if (others?.delete(subscription) && others.size === 0) this.#byKey.delete(key)
  }

  /** Calls `take` once for each subscription that wants some of these records of one partition. */
  match(records: Run, take: (subscription: Subscription, wanted: Run) => void): void {
    if (records.length === 0) return
    const ofAll = this.#byKey.get(undefined)
    for (const subscription of ofAll ?? []) take(subscription, records)
    if (ofAll !== undefined && this.#byKey.size === 1) return
    const followed = new Map<Set<Subscription>, ConsumerRecord[]>()
    for (const record of records) {
      const ofKey = record.key === null ? undefined : this.#byKey.get(record.key.toString("latin1"))
      if (ofKey !== undefined && followed.get(ofKey)?.push(record) === undefined) followed.set(ofKey, [record])
    }
    for (const [ofKey, wanted] of followed) for (const subscription of ofKey) take(subscription, wanted)
  }
}
