/**
 * Reads and writes the topic that lists the translated mirrors of a cluster: their definitions, the orders of commands,
 * the topics that each has claimed, and the settings that these get at their stop.
 *
 * Each order is a record of its own, so commands on several machines do not overwrite each other. Its offset is its
 * number. Compaction removes only orders that a later equal one has made ineffective.
 */
import type { ComparisonRequest } from "../../../client/admin/mirror-gate.js"
import type { MirrorComparison } from "../../../client/admin/mirror-types.js"
import { matching, type NameFilter, topicFilter } from "../../../client/admin/mirror-rules.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { ClientError } from "../../../client/errors.js"
import type { Side } from "./side.js"

export const registryTopic = "__ottla-mirrors"
const registryPartition = { topic: registryTopic, partition: 0 }
const version = 1

export interface Definition {
  readonly kind: "definition"
  readonly name: string
  /** Differs from that of a deleted mirror with the same name. */
  readonly id: string
  readonly settings: Readonly<Record<string, string>>
  /** Names of the settings that are not stored. */
  readonly secrets: readonly string[]
}

export type Action = "start" | "pause" | "resume" | "promote" | "stop" | "recover"

export interface Order {
  readonly kind: "order"
  readonly id: string
  readonly action: Action
  readonly topics: readonly string[]
  /** The promotion waits until the command has seen the comparison. */
  readonly isHeld?: boolean
}

/** A command asks for a comparison. The runner writes the entry again with its answer, and the command removes it. */
export interface Question {
  readonly kind: "question"
  readonly id: string
  /** A random name. This field and the next give the question a key like that of an order. */
  readonly action: string
  readonly topics?: undefined
  readonly request: ComparisonRequest
  readonly quietMs: number
  /** `growth`: why a promotion has failed. */
  readonly answer?: { readonly comparison: MirrorComparison } | { readonly growth: string } | undefined
}

export interface Claim {
  readonly kind: "claim"
  readonly id: string
  readonly topic: string
  readonly sourceTopic: string
  /** Ids of the clusters that the records come from. */
  readonly upstream: readonly string[]
}

/** See `record-settings.ts`. */
export interface FinalSettings {
  readonly kind: "settings"
  readonly id: string
  readonly topic: string
  readonly sourceTopic: string
  readonly values: Readonly<Record<string, string>>
}

export type Entry = Definition | Order | Claim | Question | FinalSettings
type Stored<E extends Entry> = E & { readonly offset: number }

/** What the orders say about one topic of the source. The numbers are those of the latest orders, or -1. */
export interface Wanted {
  readonly state: "none" | "mirroring" | "paused" | "promoting" | "stopped"
  readonly started: number
  readonly stopped: number
  readonly recovered: number
}

const stateAfter = { pause: "paused", resume: "mirroring", promote: "promoting", stop: "stopped" } as const

function keyOf(entry: Entry): string {
  if (entry.kind === "definition") return JSON.stringify([entry.kind, entry.name])
  return JSON.stringify([entry.kind, entry.id, ...("action" in entry ? [entry.action, entry.topics] : [entry.topic])])
}

export const isActive = ({ state }: Wanted): boolean => state !== "none" && state !== "stopped"

export class Registry {
  readonly #entries = new Map<string, Stored<Entry>>()
  /** By id of the mirror, in their order. */
  readonly #orders = new Map<string, readonly (Stored<Order> & { readonly selects: NameFilter })[]>()
  #next = 0
  #exists = false

  constructor(private readonly side: Side) {}

  /** All orders with lower numbers are known. */
  get end(): number {
    return this.#next
  }

  /** Reads the new records. Creates no topic. */
  async read(end?: number): Promise<void> {
    this.#exists ||= await this.side.exists(registryTopic)
    if (!this.#exists) return
    const next = await this.side.scan(registryPartition, this.#next, (record) => this.#take(record), end)
    this.#next = Math.max(this.#next, next)
  }

  #take({ key, value, offset: at }: ConsumerRecord): void {
    const offset = Number(at)
    if (offset < this.#next) return
    const entry = value === null ? null : (JSON.parse(String(value)) as Entry & { readonly version: number })
    if (entry !== null && entry.version !== version)
      throw new ClientError("UNSUPPORTED_VERSION", `${registryTopic} was written by a newer version of Ottla`, false)
    this.#entries.delete(String(key))
    if (entry !== null) this.#entries.set(String(key), { ...entry, offset })
    if (entry?.kind !== "claim" && entry?.kind !== "settings") this.#orders.clear()
    this.#next = offset + 1
  }

  /** Resolves with the offset of the last record, when it has been read. */
  async write(entries: readonly Entry[], removed: readonly Entry[] = []): Promise<number> {
    const offset = await this.side.send([
      ...entries.map((entry) => ({
        ...registryPartition,
        key: keyOf(entry),
        value: JSON.stringify({ ...entry, offset: undefined, version }),
      })),
      ...removed.map((entry) => ({ ...registryPartition, key: keyOf(entry), value: null })),
    ])
    this.#exists = true
    await this.read(offset + 1)
    return offset
  }

  get definitions(): Stored<Definition>[] {
    return [...this.#entries.values()].filter((entry) => entry.kind === "definition")
  }

  /** Errors: MIRROR_NOT_FOUND. */
  definition(name: string): Stored<Definition> {
    const found = this.#entries.get(JSON.stringify(["definition", name]))
    if (found?.kind === "definition") return found
    throw new ClientError("MIRROR_NOT_FOUND", `there is no translated mirror ${name}`, false)
  }

  finalSettings(id: string, topic: string): FinalSettings | undefined {
    const found = this.#entries.get(JSON.stringify(["settings", id, topic]))
    return found?.kind === "settings" ? found : undefined
  }

  /** Undefined: it was removed. */
  current(question: Question): Question | undefined {
    return this.#entries.get(keyOf(question)) as Question | undefined
  }

  /** Whether the latest promotion of the topic may stop it now. */
  mayPromote(id: string, sourceTopic: string): boolean {
    const order = this.#ordersOf(id).findLast(({ action, selects }) => action === "promote" && selects(sourceTopic))
    return order !== undefined && order.isHeld !== true
  }

  entriesOf(id: string): Stored<Entry>[] {
    return [...this.#entries.values()].filter((entry) => entry.id === id)
  }

  wanted(id: string, sourceTopic: string): Wanted {
    let state: Wanted["state"] = "none"
    const latest = { start: -1, pause: -1, resume: -1, promote: -1, stop: -1, recover: -1 }
    for (const { action, offset, selects } of this.#ordersOf(id)) {
      if (!selects(sourceTopic)) continue
      latest[action] = offset
      if (action === "start") state = "mirroring"
      else if (action !== "recover" && state !== "none" && state !== "stopped") state = stateAfter[action]
    }
    return { state, started: latest.start, stopped: latest.stop, recovered: latest.recover }
  }

  #ordersOf(id: string) {
    const orders =
      this.#orders.get(id) ??
      this.entriesOf(id)
        .filter((entry) => entry.kind === "order")
        .map((order) => ({ ...order, selects: (order.action === "start" ? topicFilter : matching)(order.topics) }))
    this.#orders.set(id, orders)
    return orders
  }

  /** By topic of this cluster: the first claim that no `stop` has ended, with the name of its mirror. */
  owners(): Map<string, Claim & { readonly name: string }> {
    const names = new Map(this.definitions.map(({ id, name }) => [id, name]))
    const owners = new Map<string, Claim & { readonly name: string }>()
    for (const claim of this.#entries.values()) {
      if (claim.kind !== "claim" || owners.has(claim.topic) || !names.has(claim.id)) continue
      if (claim.offset > this.wanted(claim.id, claim.sourceTopic).stopped)
        owners.set(claim.topic, { ...claim, name: names.get(claim.id)! })
    }
    return owners
  }
}
