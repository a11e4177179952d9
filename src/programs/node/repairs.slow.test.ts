import assert from "node:assert/strict"
import { trustedMs } from "../../broker/storage/damage/segment-checks.js"
import { readHealth } from "../../client/admin/placement/read-state.js"
import { exposition } from "../../core/observe/exposition.js"
import { checksOften, count, file, story, values } from "./fixtures/damaged-site.js"
import { ids, isWhole, states } from "./fixtures/loaded-cluster.js"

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
  assert.match(exposition(await t.of(1).node!.metrics()).toString(), /^ottla_topic_damaged_offset\{.*0\.log.*\} 5$/m)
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
