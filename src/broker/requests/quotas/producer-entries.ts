/**
 * Limits the entries of idempotent producers in all logs of a broker. A producer has one in each of its partitions.
 *
 * No entry is dropped before it expires, because a retry may need it. Only a batch that would add one is refused. When
 * the budget is nearly used, each client may add as many entries as are still free. So a client that leaks producers
 * stops after half of the rest, and others continue. Entries of followed partitions and of markers count, but are never
 * refused.
 */
import type { Env } from "../../../core/env/env.js"
import { Budget, type BudgetClient, nearShareDefault } from "../../../core/observe/budget.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { LogManager } from "../../storage/log-manager.js"

/** All clients know that such a batch is not stored, and send it again. Kafka uses the code so too (KIP-890). */
export const tooManyProducers = {
  errorCode: Errors.NOT_ENOUGH_REPLICAS,
  errorMessage:
    "The broker has too many idempotent producers (ottla.producer.entries.max). Reuse producers, or lower producer.id.expiration.ms.",
} as const

/** A count visits all logs. */
const countIntervalMs = 100
/** Clients whose new entries are remembered. The one that asked least recently is removed first. */
const clientsMax = 1000
const clientIdLengthMax = 255
const checksPerExpiration = 10
/** Share of the budget that a start may load in addition to the current entries. */
const expiredShareMax = 0.5
const rollsAtOnceMax = 100

/** Libraries put a counter or a random number into the client id of each producer. */
const keyOf = ({ address, principal, clientId }: BudgetClient): string =>
  `${address} ${principal} ${clientId?.replace(/[\da-f]{4,}|\d+/gi, "")}`

export class ProducerEntries {
  readonly budget: Budget
  readonly #added = new Map<string, { readonly client: BudgetClient; entries: number }>()
  #entries = 0
  #countedMs = -Infinity
  #expiredMs = -Infinity
  #expirationMs = 0

  constructor(
    private readonly env: Env,
    private readonly logs: LogManager,
    private readonly entriesMax: number,
  ) {
    this.budget = new Budget(env, {
      name: "producer-entries",
      kind: "producer-entries",
      what: "entries of idempotent producers",
      remedy:
        "make the client reuse its producers, and lower producer.id.expiration.ms, but not below the delivery timeout of producers",
      used: () => this.#count(),
      limit: () => entriesMax,
      largestUser: () => [...this.#added.values()].sort((a, b) => b.entries - a.entries)[0]?.client,
    })
  }

  /** Counts a new entry. False: the batch must be refused. */
  add(sender: BudgetClient): boolean {
    const isAllowed =
      !this.#isNear() || this.#addWithinShare({ ...sender, clientId: sender.clientId?.slice(0, clientIdLengthMax) })
    if (isAllowed) this.#entries++
    return isAllowed
  }

  /** Near the limit, expired entries do not wait for the regular check. */
  expireEarly(): void {
    const nowMs = this.env.clock.monotonicMs()
    const expirationMs = this.logs.options.producerIdExpirationMs()
    const isDue = expirationMs !== this.#expirationMs || nowMs - this.#expiredMs >= expirationMs / checksPerExpiration
    if (!isDue || this.budget.condition() === undefined) return
    this.#expiredMs = nowMs
    this.#expirationMs = expirationMs
    // Not by the timestamps of records: shortly after a start, their producers may still retry.
    for (const log of this.logs.logs()) log.expireProducers(expirationMs, -Infinity)
  }

  /** A start after a crash loads all producers since the last snapshot. A new segment writes one. */
  snapshotAfterExpiry(): void {
    const logs = [...this.logs.logs()].filter((log) => log.producers.expiredSinceSnapshot > 0 && log.takesAppends)
    const expired = logs.reduce((sum, { producers }) => sum + producers.expiredSinceSnapshot, 0)
    if (expired <= this.entriesMax * expiredShareMax) return
    logs.sort((a, b) => b.producers.expiredSinceSnapshot - a.producers.expiredSinceSnapshot)
    for (const log of logs.slice(0, rollsAtOnceMax)) {
      log.roll(this.env.clock.wallMs())
      // An empty segment is not rolled, and must not keep other logs from their turn.
      log.producers.expiredSinceSnapshot = 0
    }
  }

  #addWithinShare(client: BudgetClient): boolean {
    const key = keyOf(client)
    const added = this.#added.get(key) ?? { client, entries: 0 }
    this.#added.delete(key)
    this.#added.set(key, added)
    if (this.#added.size > clientsMax) this.#added.delete(this.#added.keys().next().value!)
    const isAllowed = added.entries < this.entriesMax - this.#entries
    if (isAllowed) added.entries++
    else this.budget.refuse(client)
    return isAllowed
  }

  #isNear(): boolean {
    return this.#count() >= this.entriesMax * nearShareDefault
  }

  #count(): number {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#countedMs < countIntervalMs) return this.#entries
    let entries = 0
    for (const { producers } of this.logs.logs()) entries += producers.size
    if (entries < this.entriesMax * nearShareDefault) this.#added.clear()
    // Entries do not name their client, so all clients lose the same share.
    if (entries < this.#entries) for (const added of this.#added.values()) added.entries *= entries / this.#entries
    this.#countedMs = nowMs
    this.#entries = entries
    return entries
  }
}
