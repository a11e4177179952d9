import assert from "node:assert/strict"
import { test } from "node:test"
import type { Admin } from "../../../client/admin/admin.js"
import { inAdminWorld } from "../../../client/admin/fixtures/admin-world.js"
import { ClientCore } from "../../../client/core.js"
import { kafkaLetterSettings } from "../../../core/config/kafka-letters.js"
import type { Env } from "../../../core/env/env.js"
import { exposition } from "../../../core/observe/exposition.js"
import type { BrokerWorld } from "../../node/fixtures/broker-world.js"
import { inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { health } from "./queries.js"

const settings = {
  "log.retention.check.interval.ms": "1000",
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
}

/** The warnings. They never make the cluster unhealthy. */
async function warningsOf(env: Env, admin: Admin): Promise<string> {
  const { text, exitCode } = await health({ admin, env, say: () => {} })
  assert.equal(exitCode, 0, text.join("\n"))
  return text.filter((line) => line.includes("the group")).join("\n")
}

/** The topic "t" keeps records for a minute, and the group "g" has committed its start. */
class Site {
  constructor(
    readonly t: BrokerWorld,
    readonly client: ClientCore,
  ) {}

  async send(count = 1, value = "v"): Promise<void> {
    await using producer = this.client.producer({ compression: "none" })
    await producer.sendAll(Array.from({ length: count }, () => ({ topic: "t", partition: 0, value })))
  }

  commit(offset: bigint, group = "g"): Promise<unknown> {
    return this.client.admin().alterGroupOffsets(group, [{ topic: "t", partition: 0, offset }])
  }

  async after(seconds: number): Promise<string> {
    await this.t.passTime(1000 * seconds)
    return warningsOf(this.t.clients.env, this.client.admin())
  }

  async alerts(): Promise<string[]> {
    const text = exposition(await this.t.broker.metrics()).toString()
    return text.match(/^ottla_(group_)?condition.* [^0]$/gm) ?? []
  }
}

const story = (name: string, configs: Record<string, string>, run: (site: Site) => Promise<void>): void =>
  void test(name, () =>
    inAdminWorld(
      async (t, _, client) => {
        await t.alterTopic("t", { "retention.ms": "60000", ...configs })
        const site = new Site(t, client)
        await site.commit(0n)
        await run(site)
      },
      { settings },
    ),
  )

story("a group is named from half of the retention of its unread records, until it reads them", {}, async (site) => {
  await site.send(3)
  await site.commit(3n, "other")
  assert.equal(await site.after(28), "")
  assert.match(await site.after(4), /^[^\n]*the group g has not read records of t-0 that have used 5\d % [^\n]*$/)
  assert.match((await site.alerts()).join("\n"), /^.*"unread-records"\} 1\n.*group="g",kind="unread-records"\} 1$/)
  await site.commit(3n)
  assert.deepEqual([await site.after(2), await site.alerts()], ["", []])
})

for (const quietSeconds of [0, 100])
  story(
    `an abandoned group is named for one retention period, after ${quietSeconds} quiet seconds`,
    {},
    async (site) => {
      await site.after(quietSeconds)
      await site.send(3)
      assert.match(await site.after(85), /3 records of t-0 were deleted before the group g has read them/)
      await site.send()
      assert.equal(await site.after(10), "")
      assert.equal(await site.after(30), "")
      await site.t.restart(settings)
      assert.equal(await site.after(5), "")
    },
  )

story("a group whose member does not advance is named for as long as that lasts", {}, async (site) => {
  await site.send(3)
  await using consumer = site.client.consumer({ group: "g", topics: ["t"], from: "earliest", autoCommit: false })
  await consumer.poll({ timeout: 5000 })
  assert.match(await site.after(150), /the group g/)
})

story("retention by size counts too", { "retention.ms": "-1", "retention.bytes": "10000" }, async (site) => {
  await site.send(4, "x".repeat(1000))
  assert.equal(await site.after(2), "")
  await site.send(2, "x".repeat(1000))
  assert.match(await site.after(2), /the group g .* 6\d % /)
})

for (const configs of [{ "retention.ms": "-1" }, { "cleanup.policy": "compact" }])
  story(`no group is named for a topic with ${Object.entries(configs)[0]!.join("=")}`, configs, async (site) => {
    await using producer = site.client.producer()
    await producer.send({ topic: "t", partition: 0, key: "k", value: "v", timestamp: 1 })
    assert.equal(await site.after(2), "")
  })

story("a queue is not named, because retention waits for it", {}, async (site) => {
  await site.client.admin().deleteGroups(["g"])
  await using queue = site.client.queue({ group: "q", topics: ["t"], from: "earliest" })
  await queue.ready()
  await site.send()
  await queue.receive({ wait: 1000 })
  assert.equal(await site.after(35), "")
})

test("a group is named once, also if other brokers lead its partitions", () =>
  inClusterWorld([1, 2], async (t) => {
    await t.startAll({ ...settings, "controller.quorum.voters": t.voters([1, 2]) })
    await using client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const admin = client.admin()
    for (const id of [1, 2]) {
      const topic = `t${id}`
      await admin.createTopics([{ name: topic, assignments: [[id]], configs: { "retention.bytes": "100" } }])
      await client.producer().send({ topic, value: "v" })
      for (const group of [`g${id}`, "both"])
        await admin.alterGroupOffsets(group, [{ topic, partition: 0, offset: 0n }])
    }
    await t.passTime(3000)
    const named = (await warningsOf(t.clients.env, admin)).match(/(?<=the group )\w+(?= has)/g)
    assert.deepEqual(named?.sort(), ["both", "g1", "g2"])
  }))

story("a group is named while its dead letters cannot be stored", { "retention.ms": "-1" }, async (site) => {
  const { t, client } = site
  await t.alter(32, "s", { [kafkaLetterSettings.topic]: "dlq.t" })
  await using queue = client.queue({ group: "s", topics: ["t"], from: "earliest" })
  await queue.ready()
  await site.send(2)
  for (const delivery of await queue.receive({ max: 2, wait: 1000 })) await delivery.reject()
  assert.match(await site.after(1), /2 records of t-0 .* the group s: the topic dlq\.t is missing/)
  assert.match((await site.alerts()).join("\n"), /^.*"dead-letters"\} 1\n.*group="s",kind="dead-letters"\} 1$/)
  await t.createTopic("dlq.t", 1, { [kafkaLetterSettings.isEnabled]: "true" })
  assert.equal(await site.after(11), "")
})
