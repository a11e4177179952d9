/** Makes the changes that users and faults can make to one cluster. Each value begins with the cluster's name. */
import type { Acl } from "../../../src/client/admin/acls.js"
import type { TopicPartition } from "../../../src/client/cluster/routing.js"
import type { ProducerRecord } from "../../../src/client/producer-record.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { loseAnyFile } from "../lost-file.js"
import { consumerGroups, type Settings, type Site, shareGroup, succeeded } from "./site.js"

/** Each is a method of `Changes`. */
export const changeKinds = [
  "transaction",
  "trim",
  "retention",
  "partitions",
  "createTopic",
  "deleteTopic",
  "settings",
  "policy",
  "schema",
  "commit",
  "member",
  "queue",
  "groupSettings",
  "acl",
  "crash",
  "loseFile",
] as const
export type ChangeKind = (typeof changeKinds)[number] | "write" | "idle"

/** Cleaning, retention and tiering run this often. */
export const backgroundMs = 500
const small: Settings = {
  "internal.segment.bytes": "300",
  "segment.ms": "400",
  "min.cleanable.dirty.ratio": "0",
  "retention.ms": "-1",
}
export const topicKinds: Readonly<Record<string, Settings>> = {
  plain: small,
  table: { ...small, "cleanup.policy": "compact" },
  forgetful: { ...small, "cleanup.policy": "compact", "delete.retention.ms": "500" },
  tiered: { ...small, "remote.storage.enable": "true", "local.retention.ms": "300" },
}

export class Changes {
  /** The machines of the consumers that have joined a group. */
  readonly members = new Map<string, SimulatedNode>()
  /** Ends the transactions that are open. */
  readonly #endings: (() => Promise<void>)[] = []
  #count = 0

  /** `flipped`: the topics whose cleanup policy one of the clusters has changed. `common`: neither deletes it. */
  constructor(
    private readonly site: Site,
    private readonly random: SeededRandom,
    private readonly flipped: Set<string>,
    private readonly common: string,
  ) {}

  get #topics(): string[] {
    return [...this.site.image.topics.keys()].filter((name) => !name.startsWith("_")).sort()
  }

  #place(): TopicPartition {
    const topic = this.random.pick(this.#topics)
    return { topic, partition: this.random.int(this.site.image.topics.get(topic)!.partitions.length) }
  }

  async #anyOffset(place: TopicPartition): Promise<bigint> {
    const [start, end] = succeeded(
      await this.site.admin.listOffsets([{ ...place, at: "earliest" }, place], { readCommitted: true }),
    )
    const last = Math.max(Number(start!.offset), Number(end!.offset))
    return BigInt(this.random.chance(0.4) ? last : this.random.between(Number(start!.offset), last))
  }

  #records(tombstoneChance: number): ProducerRecord[] {
    return Array.from({ length: this.random.between(1, 6) }, () => ({
      ...this.#place(),
      key: `k${this.random.int(4)}`,
      value: this.random.chance(tombstoneChance) ? null : `${this.site.name}${this.#count++}`,
    }))
  }

  async #set(type: "topic" | "group", name: string, key: string, value: string | undefined): Promise<void> {
    const changes = [value === undefined ? { name: key, operation: "delete" as const } : { name: key, value }]
    succeeded(await this.site.admin.incrementalAlterConfigs([{ type, name, changes }]))
  }

  async write(tombstoneChance = 0.2): Promise<void> {
    const client = this.site.clientOn()
    await client.producer({ linger: 0 }).sendAll(this.#records(tombstoneChance))
    await client.close()
  }

  idle(): Promise<void> {
    return this.site.world.sleep(2 * backgroundMs + 100)
  }

  /** Ends the open transaction, or begins one. */
  async transaction(): Promise<void> {
    if (this.#endings.length > 0) return this.endTransactions()
    const client = this.site.clientOn()
    const transaction = await client
      .producer({ transactionalId: "writer", linger: 0, transactionTimeout: 900_000 })
      .begin()
    await transaction.sendAll(this.#records(0.2))
    this.#endings.push(async () => {
      await (this.random.chance(0.6) ? transaction.commit() : transaction.abort())
      await client.close()
    })
    if (this.random.chance(0.4)) await this.endTransactions()
  }

  async endTransactions(): Promise<void> {
    for (const end of this.#endings.splice(0)) await end()
  }

  /** A compacted topic refuses it. */
  async trim(): Promise<void> {
    const place = this.#place()
    await this.site.admin.deleteRecords([{ ...place, before: await this.#anyOffset(place) }])
  }

  /** The retention is short for a moment, so that nothing expires while the clusters are compared. */
  async retention(): Promise<void> {
    const { topic } = this.#place()
    const name = this.random.pick(["retention.ms", "retention.bytes"])
    await this.#set("topic", topic, name, "400")
    await this.idle()
    await this.#set("topic", topic, name, this.random.pick(["-1", "8000000", "9000000"]))
  }

  async partitions(): Promise<void> {
    const { topic: name } = this.#place()
    const count = this.site.image.topics.get(name)!.partitions.length + 1
    if (count <= 3) succeeded(await this.site.admin.createPartitions([{ name, count }]))
  }

  async createTopic(name: string = this.random.pick(["plain", "table", `of-${this.site.name}`])): Promise<void> {
    if (this.#topics.includes(name)) return
    succeeded(await this.site.admin.createTopics([{ name, partitions: 1, configs: topicKinds[name] ?? small }]))
  }

  async deleteTopic(): Promise<void> {
    const others = this.#topics.filter((name) => name !== this.common)
    if (others.length > 0) succeeded(await this.site.admin.deleteTopics([this.random.pick(others)]))
  }

  settings(): Promise<void> {
    const name = this.random.pick(["max.message.bytes", "max.compaction.lag.ms", "message.timestamp.after.max.ms"])
    return this.#set("topic", this.#place().topic, name, this.random.pick([undefined, "7000000", "8000000"]))
  }

  async policy(): Promise<void> {
    const { topic } = this.#place()
    if (topic === "tiered" || this.flipped.has(topic)) return
    this.flipped.add(topic)
    await this.#set("topic", topic, "cleanup.policy", topicKinds[topic]?.["cleanup.policy"] ? "delete" : "compact")
  }

  async schema(): Promise<void> {
    const { registry, name } = this.site
    const subjects = await registry.subjects()
    const own = `${name}${this.#count++}`
    if (subjects.length > 1 && this.random.chance(0.3)) await registry.deleteSubject(this.random.pick(subjects))
    else
      await registry.register(own, {
        schemaType: "AVRO",
        schema: JSON.stringify({ type: "fixed", name: own, size: 1 }),
      })
  }

  async commit(
    groupId: string = this.random.pick(consumerGroups),
    place: TopicPartition = this.#place(),
  ): Promise<void> {
    if (this.members.has(groupId)) return
    succeeded(await this.site.admin.alterGroupOffsets(groupId, [{ ...place, offset: await this.#anyOffset(place) }]))
  }

  async member(): Promise<void> {
    const { site } = this
    const [groupId, place] = [this.random.pick(consumerGroups), this.#place()]
    if (this.members.has(groupId)) return
    await this.commit(groupId, place)
    const machine = site.world.addNode(`${site.name}-${groupId}`)
    this.members.set(groupId, machine)
    const options = {
      group: groupId,
      topics: [place.topic],
      autoCommit: false,
      sessionTimeout: 6000,
      heartbeatInterval: 2000,
    }
    await site
      .clientOn(machine.env)
      .consumer({ ...options, groupProtocol: "classic", from: "earliest" })
      .poll({ timeout: 300 })
  }

  /** A worker finishes some records, so there are finished ones beyond the start offset. */
  async queue(): Promise<void> {
    await this.work(this.#place().topic, () => this.random.chance(0.8))
  }

  /** Returns the partition and offset of each record that a worker gets. */
  async work(topic: string, finishes: () => boolean): Promise<Set<string>> {
    const client = this.site.clientOn()
    const queue = client.queue({ group: shareGroup, topics: [topic], from: "earliest" })
    await queue.ready()
    const received = new Set<string>()
    const receive = () => queue.receive({ max: 500, wait: 700 })
    for (let some = await receive(); some.length > 0; some = await receive()) {
      for (const { record } of some) received.add(`${record.partition} ${record.offset}`)
      await Promise.all(some.filter(finishes).map((delivery) => delivery.accept()))
    }
    await client.close()
    return received
  }

  groupSettings(): Promise<void> {
    const groupId = this.random.pick([...consumerGroups, shareGroup])
    const name = `${groupId === shareGroup ? "share" : "consumer"}.session.timeout.ms`
    return this.#set("group", groupId, name, this.random.pick([undefined, "50000", "55000"]))
  }

  async acl(): Promise<void> {
    const {
      site: { admin },
      random,
    } = this
    const present = await admin.describeAcls()
    const resource = random.pick<Pick<Acl, "resourceType" | "resourceName" | "patternType">>([
      ...this.#topics.map((resourceName) => ({ resourceType: "topic", resourceName, patternType: "literal" }) as const),
      { resourceType: random.pick(["group", "topic"] as const), resourceName: "*", patternType: "literal" },
    ])
    const principal = `User:${this.site.name}${this.#count++}x`
    if (present.length > 0 && random.chance(0.5)) succeeded(await admin.deleteAcls([random.pick(present)]))
    else
      succeeded(
        await admin.createAcls([
          { ...resource, principal, operation: "read", permission: random.pick(["allow", "deny"] as const) },
        ]),
      )
  }

  async crash(): Promise<void> {
    const id = this.random.pick([...this.site.machines.keys()])
    this.site.crash(id, this.random.pick(["kill", "power"] as const))
    await this.site.start(id)
  }

  async loseFile(): Promise<void> {
    await loseAnyFile(this.site, this.random.pick([...this.site.machines.keys()]), this.random)
  }
}
