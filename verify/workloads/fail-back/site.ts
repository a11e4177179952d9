/** One cluster of the fail-back workload with its clients, and everything that these clients see of it. */
import type { Admin } from "../../../src/client/admin/admin.js"
import type { Result } from "../../../src/client/cluster/routing.js"
import { ClientCore } from "../../../src/client/core.js"
import { type Isolation, Lookup } from "../../../src/client/cluster/lookup.js"
import { parseBootstrap } from "../../../src/client/options/options.js"
import type { RegistryClient } from "../../../src/client/schema/registry-client.js"
import type { Env } from "../../../src/core/env/env.js"
import { MirrorSite } from "../../../src/programs/node/fixtures/mirror-site.js"
import { clientOf } from "../../../src/services/registry/in-process.js"
import { LazyStore, RegistryMount } from "../../../src/services/registry/mount.js"
import type { World } from "../../../src/core/sim/world.js"
import type { Entry } from "../mirror/model.js"

export type Settings = Readonly<Record<string, string>>

export interface SeenLog {
  readonly start: number
  readonly end: number
  readonly all: readonly Entry[]
  readonly committed: readonly Entry[]
}

export interface SeenOffset {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

export interface SeenTopic {
  readonly topicId: string
  /** With defaults. */
  readonly settings: Settings
  readonly logs: readonly SeenLog[]
}

export interface View {
  readonly topics: ReadonlyMap<string, SeenTopic>
  /** The settings that a resource itself sets, by its type and name. */
  readonly ownSettings: ReadonlyMap<string, Settings>
  readonly offsets: readonly SeenOffset[]
  readonly acls: Awaited<ReturnType<Admin["describeAcls"]>>
  readonly schemas: readonly string[]
}

export const consumerGroups: readonly string[] = ["g1", "g2"]
export const shareGroup = "queue"
const requestTimeoutMs = 5000

export function succeeded<Item, R>(results: readonly Result<Item, R>[]): (Item & R)[] {
  for (const { error } of results) if (error !== undefined) throw error
  return results as (Item & R)[]
}

export class Site extends MirrorSite {
  readonly client: ClientCore
  readonly admin: Admin
  /** It runs through the whole story, so it keeps its state. */
  readonly registry: RegistryClient
  readonly #env: Env

  constructor(world: World, name: string, brokers: number, settings: Settings) {
    super(world, name, brokers, settings)
    this.#env = world.addNode(`${name}-users`).env
    this.client = this.clientOn(this.#env)
    this.admin = this.client.admin()
    const store = new LazyStore(this.#env, { bootstrap: this.bootstrap })
    this.registry = clientOf(new RegistryMount(this.#env, { store, caller: undefined, version: "", isAlone: true }))
  }

  clientOn(env: Env = this.#env): ClientCore {
    return new ClientCore(env, {
      bootstrap: this.bootstrap,
      requestTimeout: requestTimeoutMs,
      allowAutoTopicCreation: false,
    })
  }

  /** Resolves when all replicas are in sync, and all nodes know it. */
  async healed(): Promise<void> {
    await this.until("all replicas are in sync", () => {
      const { topics, offset } = this.image
      const partitions = [...topics.values()].flatMap((topic) => topic.partitions)
      const isKnown = [...this.nodes.values()].every(({ image }) => image.offset === offset)
      return isKnown && partitions.every(({ leader, isr, replicas }) => leader >= 0 && isr.length === replicas.length)
    })
  }

  async view(): Promise<View> {
    const { admin } = this
    const lookup = new Lookup(this.#env, parseBootstrap(this.bootstrap), requestTimeoutMs)
    const groups = await admin.listGroups()
    const listed = (await lookup.metadata(null)).topics.filter(({ name }) => !name!.startsWith("__"))
    const described = succeeded(
      await admin.describeConfigs([
        ...listed.map(({ name }) => ({ type: "topic" as const, name: name! })),
        ...[...consumerGroups, shareGroup].map((name) => ({ type: "group" as const, name })),
      ]),
    )
    // Mirrors do not copy the definition of a queue. Its workers make it in each cluster, with their permissions.
    const valuesOf = (configs: (typeof described)[number]["configs"]): Settings =>
      Object.fromEntries(
        configs
          .filter(({ name }) => !/^ottla\.(queue\.|keeps\.jobs)/.test(name))
          .map(({ name, value }) => [name, value ?? ""]),
      )
    const topics = new Map<string, SeenTopic>()
    for (const { name } of listed) lookup.known(name!)
    for (const [index, { name, topicId, partitions }] of listed.entries()) {
      const logs = await Promise.all(partitions.map((_, partition) => this.#log(lookup, name!, partition)))
      topics.set(name!, { topicId, settings: valuesOf(described[index]!.configs), logs })
    }
    lookup.close()
    const offsets: SeenOffset[] = []
    for (const { groupId, type } of groups)
      for (const { topic, partition, offset } of await (type === "share"
        ? admin.listShareGroupOffsets(groupId)
        : admin.listGroupOffsets(groupId)))
        if (offset >= 0n) offsets.push({ groupId, topic, partition, offset: Number(offset) })
    const ownSettings = new Map(
      described.map(({ type, name, configs }) => [
        `${type} ${name}`,
        valuesOf(configs.filter(({ source }) => source === type)),
      ]),
    )
    const schemas: string[] = []
    for (const subject of topics.has("_schemas") ? await this.registry.subjects() : [])
      schemas.push(JSON.stringify(await this.registry.version(subject)))
    return { topics, ownSettings, offsets, acls: await admin.describeAcls(), schemas }
  }

  #log(lookup: Lookup, topic: string, partition: number): Promise<SeenLog> {
    const read = async (from: number, isolation: Isolation): Promise<{ entries: Entry[]; end: number } | undefined> => {
      const entries: Entry[] = []
      for (let next = from; ;) {
        const page = await lookup.read(topic, partition, next, { limit: 10_000, maxBytes: 1 << 20, isolation })
        if (page.isOutOfRange) return undefined
        for (const { offset, key, value } of page.records)
          entries.push({ offset: Number(offset), key: String(key), value: value && String(value) })
        const end = isolation === "read_committed" ? page.lastStableOffset : page.highWatermark
        if (page.nextOffset >= end) return { entries, end }
        if (page.nextOffset === next) return undefined
        next = page.nextOffset
      }
    }
    return this.until(`${topic}-${partition} is readable`, async () => {
      const start = await lookup.offsetAt(topic, partition, -2)
      const [all, committed] = await Promise.all([read(start, "read_uncommitted"), read(start, "read_committed")])
      return all && committed && { start, end: all.end, all: all.entries, committed: committed.entries }
    })
  }
}
