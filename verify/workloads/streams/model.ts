/**
 * Draws the input of the streams workload, and computes its results with plain code.
 *
 * The results do not depend on the order in which a task reads its topics: operators that close windows read one topic,
 * the join of two topics has a grace that is longer than the run, and of tables only the last rows count.
 */
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { Part } from "./options.js"

export const windowMs = 1_000
export const graceMs = 300
export const joinMs = 500

export interface Event {
  readonly id: number
  readonly user: string
  readonly page: string
  /** "late": its time is so far back that its window may be closed. "last": it closes all windows. */
  readonly kind: "view" | "buy" | "late" | "last"
  readonly timeMs: number
}

export interface Input {
  readonly topic: "events" | "clicks" | "orders" | "customers" | "addresses"
  readonly key: string
  readonly value: string | null
  readonly timestamp: number
  readonly partition?: number
}

/** The expected value of each key. */
export type Results = Map<string, string>

export class Model {
  readonly #events: Event[] = []
  readonly #clicks: Event[] = []
  readonly #orders = new Map<string, string>()
  readonly #customers = new Map<string, string>()
  readonly #addresses = new Map<string, string>()
  #ids = 0

  constructor(
    private readonly random: SeededRandom,
    private readonly partitions: number,
    private timeMs: number,
  ) {}

  partitionOf(user: string): number {
    return Number(user.slice(1)) % this.partitions
  }

  next(): Input {
    const { random } = this
    const id = ++this.#ids
    this.timeMs += random.int(150)
    const topic = random.pick([
      "events",
      "events",
      "events",
      "clicks",
      "orders",
      "orders",
      "customers",
      "addresses",
    ] as const)
    if (topic === "events" || topic === "clicks") {
      const kind = random.pick(["view", "view", "view", "buy", "buy", "late"] as const)
      const timeMs = this.timeMs - random.int(kind === "late" ? 3 * windowMs : graceMs)
      return this.#add(topic, { id, user: `u${random.int(4)}`, page: `p${random.int(5)}`, kind, timeMs })
    }
    const customer = `c${random.int(4)}`
    const [rows, key, row] =
      topic === "orders"
        ? [this.#orders, `o${random.int(8)}`, `${customer}/${id}`]
        : [topic === "customers" ? this.#customers : this.#addresses, customer, `${id}`]
    const value = random.chance(0.2) ? null : row
    if (value === null) rows.delete(key)
    else rows.set(key, value)
    return { topic, key, value, timestamp: this.timeMs }
  }

  /** One event for each partition, after which all earlier windows are closed. */
  last(): Input[] {
    const timeMs = this.timeMs + 3 * windowMs
    return Array.from({ length: this.partitions }, (_, partition) =>
      this.#add("events", { id: ++this.#ids, user: `z${partition}`, page: "end", kind: "last", timeMs }),
    )
  }

  #add(topic: "events" | "clicks", event: Event): Input {
    const events = topic === "events" ? this.#events : this.#clicks
    events.push(event)
    const { user: key, timeMs: timestamp } = event
    return { topic, key, value: JSON.stringify(event), timestamp, partition: this.partitionOf(key) }
  }

  results(part: Part): Results {
    const events = this.#events
    const isNear = (one: Event, other: Event) =>
      one.user === other.user && Math.abs(one.timeMs - other.timeMs) <= joinMs
    switch (part) {
      case "copies":
        return new Map(events.map(({ id, user }) => [`${id}`, user]))
      case "unique":
        return new Map(events.toReversed().map(({ id, user, page }) => [`${user}/${page}`, `${id}`]))
      case "counts":
        return counted(events.map(({ page }) => page))
      case "windows":
        return this.#windows()
      case "pairs":
        return new Map(
          events
            .filter(({ kind }) => kind === "view")
            .flatMap((view) => {
              const buys = events.filter((each) => each.kind === "buy" && isNear(view, each)).map(({ id }) => id)
              return (buys.length > 0 ? buys : ["none"]).map((buy) => [`${view.id}+${buy}`, view.user] as const)
            }),
        )
      case "matches":
        return new Map(
          events.flatMap((event) =>
            this.#clicks.filter((click) => isNear(event, click)).map(({ id }) => [`${event.id}+${id}`, event.user]),
          ),
        )
      case "orders":
        return new Map(
          [...this.#orders].flatMap(([key, order]) => {
            const customer = this.#customers.get(customerOf(order))
            return customer === undefined ? [] : [[key, `${order} of ${customer}`]]
          }),
        )
      case "customers":
        return counted([...this.#orders.values()].map(customerOf))
      case "addresses": {
        const keys = [...this.#customers.keys()].filter((key) => this.#addresses.has(key))
        const rows = keys.map((key) => [key, `${this.#customers.get(key)} at ${this.#addresses.get(key)}`] as const)
        return new Map([...rows, ...counted(keys.map(() => "all"))])
      }
    }
  }

  #windows(): Results {
    const results: Results = new Map()
    const streamTimes = new Map<number, number>()
    for (const { id, user, kind, timeMs } of this.#events) {
      const streamTimeMs = Math.max(timeMs, streamTimes.get(this.partitionOf(user)) ?? 0)
      streamTimes.set(this.partitionOf(user), streamTimeMs)
      const startMs = timeMs - (timeMs % windowMs)
      if (kind === "last" || startMs + windowMs + graceMs <= streamTimeMs) continue
      const key = `${user}@${startMs}`
      results.set(key, `${results.get(key) ?? ""}${id},`)
    }
    return results
  }
}

export const customerOf = (order: string): string => order.split("/")[0]!

function counted(keys: readonly string[]): Results {
  return new Map(keys.map((key) => [key, String(keys.filter((each) => each === key).length)]))
}
