import assert from "node:assert/strict"
import { test } from "node:test"
import type { Admin } from "../../client/admin/admin.js"
import { readState } from "../../client/admin/placement/read-state.js"
import { ClientCore } from "../../client/core.js"
import { reassign } from "../cli/cluster/change.js"
import { moving } from "../cli/cluster/fixtures/operating.js"
import { health } from "../cli/cluster/queries.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"
import { loadBalancer } from "./parts/balancer.js"
import { alterConfigs } from "../../core/protocol/messages/alter-configs.js"

await loadBalancer()

const minimum = "min.insync.replicas"
const quick = {
  "ottla.balancer.delay.ms": "2000",
  "ottla.balancer.broker.absence.ms": "10000",
  "log.retention.check.interval.ms": "1000",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
}

/** Node 1 is the only controller. */
class Site {
  readonly client: ClientCore
  readonly admin: Admin

  constructor(readonly t: ClusterWorld) {
    this.client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    this.admin = this.client.admin()
  }

  start(ids: number[], settings = {}) {
    const common = { ...quick, "controller.quorum.bootstrap.servers": this.t.servers([1]), ...settings }
    return Promise.all(ids.map((id) => this.t.start(id, { ...common, ...(id > 1 && { "process.roles": "broker" }) })))
  }

  async restart(id: number, settings = {}) {
    await this.t.stop(id)
    await this.start([id], settings)
  }

  async setting(type: "topic" | "broker", name: string, key: string) {
    const [found] = await this.admin.describeConfigs([{ type, name, keys: [key] }])
    return found!.error ?? found!.configs[0]!.value
  }

  /** "replicas/minimum" of each topic. */
  async topics(): Promise<Record<string, string>> {
    const { partitions } = await readState(this.admin)
    return Object.fromEntries(partitions.map((each) => [each.topic, `${each.replicas.length}/${each.wantedMinIsr}`]))
  }

  async counts(): Promise<string> {
    const all = (await readState(this.admin)).partitions.flatMap(({ replicas }) => replicas)
    return [1, 2, 3, 4, 5].map((id) => all.filter((each) => each === id).length).join()
  }

  async becomes<T>(read: () => Promise<T>, wanted: T) {
    for (let turn = 0; turn < 60 && JSON.stringify(await read()) !== JSON.stringify(wanted); turn++)
      await this.t.passTime(1000)
    assert.deepEqual(await read(), wanted)
  }

  get session() {
    return { admin: this.admin, env: this.t.clients.env, say() {} }
  }

  async health(): Promise<string> {
    return (await health(this.session)).text.join("\n")
  }

  async stored(topic: string): Promise<number> {
    let count = 0
    for await (const _ of this.client.consumer({ topics: [topic], until: "latest" })) count++
    return count
  }
}

const rule = (name: string, story: (site: Site, t: ClusterWorld) => Promise<void>) =>
  test(name, () =>
    inClusterWorld([1, 2, 3, 4, 5], async (t) => {
      const site = new Site(t)
      await story(site, t)
      await site.client.close()
      for (const { fatal } of t.nodes.values()) assert.deepEqual(fatal, [])
    }),
  )

rule("topics get a replica on each machine that joins, unless somebody has chosen their number", async (site, t) => {
  await site.start([1])
  await site.admin.createTopics([{ name: "chosen", replicationFactor: 1 }, { name: "lowered" }, { name: "t" }])
  const producer = site.client.producer({ transactionalId: "x" })
  const send = () => producer.transaction((open) => open.send({ topic: "t", value: "v" }))
  await send()
  const all = (own: string, lowered = own) => ({ __transaction_state: own, chosen: "1/1", lowered, t: own })
  assert.deepEqual(await site.topics(), all("1/1"))
  await site.start([2])
  await site.becomes(() => site.topics(), all("2/1"))
  await t.passTime(2000)
  await reassign(site.session, { ...moving, topic: "lowered", replicationFactor: 1, cancel: false, list: false })
  await t.stop(2)
  await send()
  await site.start([2, 3])
  await site.becomes(() => site.topics(), all("3/2", "1/1"))
  assert.equal(await site.setting("broker", "1", "default.replication.factor"), "3")
  assert.doesNotMatch(await site.health(), /fewer than/)
  assert.equal(await site.stored("t"), 2)
})

rule("a machine that is down gets its replica, and one replica alone acknowledges nothing", async (site, t) => {
  await site.start([1, 2, 3])
  await t.stop(3)
  const producer = site.client.producer({ deliveryTimeout: 5000 })
  await producer.send({ topic: "t", value: "v" })
  await site.becomes(() => site.topics(), { t: "3/2" })
  await t.stop(2)
  await assert.rejects(producer.send({ topic: "t", value: "v" }), /in-sync|min.isr/)
  await site.admin.incrementalAlterConfigs([{ type: "broker", name: "", changes: [{ name: minimum, value: "1" }] }])
  await producer.send({ topic: "t", value: "v" })
})

rule("a number of replicas and a minimum in a file win, also in a later one", async (site) => {
  await site.start([1, 2, 3], { "default.replication.factor": "2" })
  await site.admin.createTopics([{ name: "t" }])
  await site.becomes(() => site.topics(), { t: "2/1" })
  await site.restart(3, { [minimum]: "2" })
  await site.becomes(() => site.topics(), { t: "2/2" })
})

rule("a lost machine is replaced and gets its share back, and a new one gets nothing", async (site, t) => {
  await site.start([1, 2, 3, 4])
  await site.admin.createTopics([{ name: "t", partitions: 4 }])
  t.crash(4)
  await site.becomes(() => site.counts(), "4,4,4,0,0")
  await site.start([4])
  await site.becomes(() => site.counts(), "3,3,3,3,0")
  await site.start([5])
  await t.passTime(15_000)
  assert.equal(await site.counts(), "3,3,3,3,0")
  assert.equal(await site.setting("broker", "1", "ottla.balancer.replaced.brokers").catch(() => "none"), "none")
})

rule(
  "a warning names the topics that get no more replicas by themselves, and one command raises them",
  async (site, t) => {
    const off = { "ottla.balancer.enable": "false" }
    await site.start([1], off)
    await site.admin.createTopics([{ name: "t", partitions: 2 }])
    await site.admin.incrementalAlterConfigs([{ type: "broker", name: "", changes: [{ name: minimum, value: "1" }] }])
    await site.start([2, 3], off)
    await t.passTime(10_000)
    assert.match(await site.health(), /fewer than 3 replicas: t\b.*reassign --all --replication-factor 3.*\nhealthy$/s)
    await reassign(site.session, { ...moving, all: true, replicationFactor: 3, cancel: false, list: false })
    await site.becomes(() => site.topics(), { t: "3/2" })
    await t.passTime(10_000)
    assert.doesNotMatch(await site.health(), /fewer than/)
  },
)

rule("a node without the line for retention keeps records as long as any node was told to", async (site) => {
  await site.start([1], { "log.retention.hours": "-1" })
  await site.start([2], { "log.retention.minutes": "14400" })
  await site.restart(1)
  await site.start([3])
  const retentions = () => Promise.all([1, 2, 3].map((id) => site.setting("broker", `${id}`, "log.retention.ms")))
  assert.deepEqual(await retentions(), ["-1", null, "-1"])
  await site.restart(1, { "log.retention.hours": "168" })
  await site.becomes(retentions, [null, null, "864000000"])
})

rule("a restart without a line deletes nothing, and a shorter retention is not remembered", async (site, t) => {
  await site.start([1], { "log.retention.hours": "-1", "log.cleaner.delete.retention.ms": "1000" })
  await site.client
    .producer()
    .send({ topic: "t", value: "v", timestamp: t.clients.env.clock.wallMs() - 30 * 86_400_000 })
  const resources = [{ resourceType: 4, resourceName: "", configs: [{ name: minimum, value: "1" }] }]
  assert.equal((await t.ask(1, alterConfigs, { resources, validateOnly: false })).responses[0]!.errorCode, 0)
  const changes = [{ name: "ottla.remembered.1:log.retention.ms", operation: "delete" }] as const
  const [forgotten] = await site.admin.incrementalAlterConfigs([{ type: "broker", name: "", changes }])
  assert.equal(forgotten!.error?.code, "INVALID_REQUEST")
  await site.restart(1)
  await t.passTime(40_000)
  assert.deepEqual([await site.stored("t"), await site.setting("topic", "t", "delete.retention.ms")], [1, "86400000"])
  await site.restart(1, { "log.retention.hours": "168" })
  await t.passTime(40_000)
  assert.equal(await site.stored("t"), 0)
})

rule("a default of one replica also holds for topics from before that line", async (site, t) => {
  await site.start([1])
  await site.admin.createTopics([{ name: "t" }])
  await site.admin.alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 0n }])
  await t.stop(1)
  await site.start([1, 2, 3], { "default.replication.factor": "1" })
  await site.becomes(() => site.topics(), { __consumer_offsets: "3/2", t: "1/1" })
})

rule("a node takes compaction only from its own earlier file, and otherwise removes nothing", async (site) => {
  await site.start([1])
  await site.start([2], { "log.cleanup.policy": "compact" })
  await site.restart(2)
  const policies = () => Promise.all([1, 2].map((id) => site.setting("broker", `${id}`, "log.cleanup.policy")))
  await site.becomes(policies, ["", "compact"])
  await site.admin.createTopics([{ name: "t", assignments: [[1]] }])
  await site.client.producer().send({ topic: "t", value: "without a key" })
})
