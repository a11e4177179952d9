import assert from "node:assert/strict"
import { test } from "node:test"
import { trustedMs } from "../../broker/storage/damage/segment-checks.js"
import { readHealth } from "../../client/admin/placement/read-state.js"
import { ClientCore } from "../../client/core.js"
import { exposition } from "../../core/observe/exposition.js"
import { type ClusterWorld, clientPort, inClusterWorld } from "./fixtures/cluster-world.js"
import { ids, isWhole, settings, states } from "./fixtures/loaded-cluster.js"

const count = 30
const values = Array.from({ length: count }, (_, index) => `order ${index} pays 100`)
const file = `/data/t-0/${"0".repeat(20)}.log`
const checksOften = { "ottla.log.check.bytes.per.second": "6000000000" }

/** The topic "t" has one partition, which node 1 leads, and a batch for each value. */
class Site {
  readonly client: ClientCore
  written!: Buffer

  constructor(
    readonly t: ClusterWorld,
    readonly settings: Record<string, string>,
  ) {
    this.client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:${clientPort}` })
  }

  stored(id: number): Buffer {
    return Buffer.from(this.t.of(id).machine.disk.peek(file) ?? [])
  }

  damage(id: number, index: number): void {
    this.t.of(id).machine.disk.flipBit(file, this.written.indexOf(values[index]!) + 13, 3)
  }

  async read(): Promise<string[]> {
    const read: string[] = []
    for await (const { value } of this.client.consumer({ topics: ["t"], until: "latest" })) read.push(String(value))
    return read
  }

  async repaired(): Promise<void> {
    await this.t.until("all are intact", () => ids.every((id) => this.stored(id).equals(this.written)) || undefined)
    await this.t.until("all are in sync", isWhole(this.t, 1))
  }

  async problems(): Promise<string> {
    return (await readHealth(this.client.admin())).problems.map(({ text }) => text).join("\n")
  }
}

function story(
  name: string,
  { more = {}, configs = {} }: { more?: Record<string, string>; configs?: Record<string, string> },
  run: (site: Site, t: ClusterWorld) => Promise<void>,
): void {
  test(name, () =>
    inClusterWorld(ids, async (t) => {
      const site = new Site(t, { ...settings(t), "ottla.hot.cache.bytes": "0", ...more })
      await t.startAll(site.settings)
      const topic = { name: "t", assignments: [ids], configs: { "index.interval.bytes": "200", ...configs } }
      await site.client.admin().createTopics([topic])
      const producer = site.client.producer()
      for (const value of values) await producer.send({ topic: "t", key: value, value })
      await t.passTime(trustedMs + 10_000)
      site.written = site.stored(1)
      await run(site, t)
      await site.client.close()
      for (const id of ids) assert.deepEqual(t.of(id).fatal, [])
    }),
  )
}

story("a damaged leader is repaired for its reader, keeps leading, and is named by health", {}, async (site, t) => {
  const before = await states(t, 1)
  site.damage(1, 5)
  const beganMs = t.world.nowMs
  assert.deepEqual(await site.read(), values)
  assert.ok(t.world.nowMs - beganMs < 2000)
  await site.repaired()
  assert.deepEqual(await states(t, 1), before)
  const { problems, warnings } = await readHealth(site.client.admin())
  assert.deepEqual(problems, [])
  assert.match(warnings.map(({ text }) => text).join(), /node 1: 1 damaged place repaired .* t-0 .* offset 5 .*0\.log/)
})

story("no job becomes a dead letter for damage, even in bytes that were just checked", {}, async (site, t) => {
  await site.read()
  site.damage(1, 5)
  const done = new Set<string>()
  const queue = site.client.queue({ group: "g", topics: ["t"], from: "earliest" })
  const running = queue.run(({ value }) => void done.add(String(value)))
  await t.until("all jobs are done", () => done.size === count || undefined)
  await queue.close()
  await running
  assert.deepEqual([...done].sort(), [...values].sort())
})

story("replicas that are damaged at different places repair each other", { more: checksOften }, async (site, t) => {
  for (const id of ids) for (const other of ids) if (other !== id) site.damage(id, 4 + other)
  await site.repaired()
  assert.deepEqual(await site.read(), values)
  const { dataChecks } = await readHealth(site.client.admin())
  assert.deepEqual(
    dataChecks.map(({ node, ageMs }) => [node, ageMs! < 10_000]),
    ids.map((id) => [id, true]),
  )
  assert.match(exposition(await t.of(2).node!.metrics()).toString(), /^ottla_log_repairs_total\{.*\} 2$/m)
})

story("replicas whose last batches change while they are stopped repair each other", {}, async (site, t) => {
  for (const id of ids) await t.stop(id)
  for (const id of ids) site.damage(id, id === 1 ? count - 2 : count - 1)
  await t.startAll({ ...site.settings, ...checksOften })
  await site.repaired()
  assert.deepEqual(await site.read(), values)
})

story("readers wait while the only intact copy is on a broker that is down", {}, async (site, t) => {
  await t.stop(3)
  for (const id of [1, 2]) site.damage(id, 5)
  const reading = site.read()
  await t.passTime(5000)
  assert.match(await site.problems(), /node 1: t-0 is damaged at offset 5 .* wait for a copy from broker 3/)
  await t.start(3, site.settings)
  assert.deepEqual(await reading, values)
  await site.repaired()
})

story("a batch that is damaged on all replicas is reported as lost, and can be skipped", {}, async (site, t) => {
  for (const id of ids) site.damage(id, 5)
  await assert.rejects(site.read(), { name: "UnreadableError", offset: 5n })
  assert.match(await site.problems(), /node 1: t-0 is damaged at offset 5 .* no replica has an intact copy.* offset 6/)
  assert.match(exposition(await t.of(1).node!.metrics()).toString(), /^ottla_log_damaged_offset\{.*0\.log.*\} 5$/m)
  assert.equal(await isWhole(t, 1)(), true)
})

story("a follower that gets a damaged batch makes its leader check bytes that it trusts", {}, async (site, t) => {
  await t.stop(3)
  await site.read()
  site.damage(1, 5)
  t.of(3).machine.restart()
  await t.of(3).machine.env.disk.removeDirectory("/data/t-0")
  const beganMs = t.world.nowMs
  await t.start(3, site.settings)
  await site.repaired()
  assert.ok(t.world.nowMs - beganMs < trustedMs / 2)
})

story(
  "a compacted replica whose damage no copy fits is copied again, but only from a replica that is intact",
  { more: checksOften, configs: { "cleanup.policy": "compact" } },
  async (site, t) => {
    await t.stop(3)
    t.of(1).machine.disk.zero(file, 300, 600)
    t.of(2).machine.disk.zero(file, 1500, 1800)
    await t.passTime(10_000)
    assert.ok(!t.hasLogged(/starts again from its leader/))
    await t.start(3, site.settings)
    await site.repaired()
    assert.deepEqual(await site.read(), values)
  },
)
