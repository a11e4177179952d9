import assert from "node:assert/strict"
import { test } from "node:test"
import type { MirrorDescription } from "../../../client/admin/mirror-types.js"
import { describeMirrors } from "../../../core/protocol/messages/describe-mirrors.js"
import { inTwoClusters, sourceNode } from "./fixtures/two-clusters.js"

const layout = ({ mirroredTopics }: MirrorDescription) =>
  Object.fromEntries(mirroredTopics.map(({ name, partitions }) => [name, partitions.map(({ state }) => state).join()]))

test("nothing is copied before the start; then new topics and partitions that match are found within seconds", () =>
  inTwoClusters(async ({ source, copy, mirrors, describe, interval }) => {
    await interval()
    assert.deepEqual(await copy.admin.listTopics(), [])
    assert.deepEqual(layout(await mirrors.start("m", { topics: ["orders.*"] })), { orders: "MIRRORING" })
    await source.createTopic("orders-eu")
    await source.createTopic("other")
    await source.admin.createPartitions([{ name: "orders", count: 2 }])
    await interval()
    assert.deepEqual(layout(await describe()), { orders: "MIRRORING,MIRRORING", "orders-eu": "MIRRORING" })
  }))

test("the link overwrites the settings that it owns, and keeps the others", () =>
  inTwoClusters(async ({ source, copy, mirrors, interval }) => {
    await source.createTopic("table", 1, { "cleanup.policy": "compact", "segment.ms": "9000", "flush.ms": "5" })
    await mirrors.start("m")
    const first = await copy.settingsOf("table")
    assert.deepEqual([first["cleanup.policy"], first["segment.ms"], first["flush.ms"]], ["compact", "9000", undefined])
    const table = { type: "topic", name: "table" } as const
    await source.admin.incrementalAlterConfigs([{ ...table, changes: [{ name: "segment.ms", operation: "delete" }] }])
    await mirrors.alter("m", { "mirror.topic.properties.exclude": "retention.bytes" })
    const changes = ["retention.ms", "retention.bytes", "flush.ms"].map((name) => ({ name, value: "777777" }))
    await copy.admin.incrementalAlterConfigs([{ ...table, changes }])
    await interval()
    const { "segment.ms": _, ...kept } = first
    assert.deepEqual(await copy.settingsOf("table"), { ...kept, "retention.bytes": "777777", "flush.ms": "777777" })
  }))

test("a topic that exists here, or that another mirror copies, is reported and not changed", () =>
  inTwoClusters(async ({ source, copy, mirrors }) => {
    await source.createTopic("local")
    await copy.createTopic("local")
    await copy.send("local", 3)
    assert.match((await mirrors.start("m")).skipped[0]!.reason, /another topic with this name/)
    const { reason } = (await mirrors.start("m", { failBack: true })).skipped[0]!
    assert.match(reason, /another topic with the name/)
    assert.doesNotMatch(reason, /^topic local: /)
    assert.equal(await copy.endOf("local"), 3)
    await assert.rejects(mirrors.promote("m"), /the topic local is not copied/)
    await mirrors.create({ name: "second", settings: { "bootstrap.servers": source.bootstrap } })
    assert.match(
      (await mirrors.start("second", { topics: ["orders"] })).skipped[0]!.reason,
      /mirror m copies it already/,
    )
  }))

test("a topic that the source deletes or creates again fails here, and keeps its records and offsets", () =>
  inTwoClusters(async ({ t, source, copy, mirrors, describe, interval }) => {
    await source.commit("g", "orders", 7)
    await mirrors.start("m")
    await interval()
    await source.admin.deleteTopics(["orders"])
    await t.passTime(13_000)
    const problem = async () => (await describe()).mirroredTopics[0]!.partitions[0]!.problem
    assert.match((await problem())!, /was deleted at the source/)
    await source.createTopic("orders")
    await source.commit("g", "orders", 0)
    await interval()
    assert.match((await problem())!, /created again/)
    assert.deepEqual([await copy.endOf("orders"), await copy.offsetOf("g")], [10, 7])
  }))

test("each task reports an unreachable source and its last success, and continues when the source is back", () =>
  inTwoClusters(async ({ t, source, copy, mirrors, describe }) => {
    await mirrors.start("m")
    await t.passTime(1000)
    t.crash(sourceNode, "power")
    await t.passTime(60_000)
    const { tasks, sourceProblem } = await describe()
    assert.deepEqual(
      tasks.map(({ problem, sinceSuccessMs }) => problem !== null && sinceSuccessMs! >= 60_000),
      [true, true, true, true],
    )
    assert.match(sourceProblem!, /has not responded/)
    await t.start(sourceNode, source.settings)
    await source.commit("g", "orders", 4)
    await t.passTime(25_000)
    assert.deepEqual(
      (await describe()).tasks.map(({ problem }) => problem),
      [null, null, null, null],
    )
    assert.equal(await copy.offsetOf("g"), 4)
  }))

test("one broker runs the link, and another one takes over when it is fenced", () =>
  inTwoClusters(
    async ({ t, source, copy, mirrors, describe }) => {
      await mirrors.start("m")
      const owners = async (ids: readonly number[]) => {
        const answers = await Promise.all(ids.map((id) => t.ask(id, describeMirrors, { mirrors: ["m"], topics: [] })))
        return ids.filter((_, index) => answers[index]!.mirrors[0]!.tasks.length > 0)
      }
      const [owner, ...others] = await owners([1, 2, 3])
      assert.deepEqual(others, [])
      await source.commit("g", "orders", 2)
      await t.passTime(5000)
      t.crash(owner!, "power")
      await source.commit("g", "orders", 6)
      await source.admin.createPartitions([{ name: "orders", count: 2 }])
      await t.passTime(25_000)
      assert.equal((await owners([1, 2, 3].filter((id) => id !== owner))).length, 1)
      assert.deepEqual([await copy.offsetOf("g"), layout(await describe())], [6, { orders: "MIRRORING,MIRRORING" }])
    },
    { nodes: [1, 2, 3] },
  ))

test("between secured clusters the link needs only its documented rights, and removes only ACLs that it has created", () =>
  inTwoClusters(
    async ({ source, copy, mirrors, describe, interval }) => {
      const acl = (principal: string, resourceName = "orders") =>
        ({ principal: `User:${principal}`, operation: "read", resourceType: "topic", resourceName }) as const
      await source.admin.createAcls([acl("link"), acl("alice"), acl("both"), acl("unrelated", "other")])
      await copy.admin.createAcls([acl("both"), acl("local")])
      assert.match((await mirrors.start("m")).skipped[0]!.reason, /its settings cannot be read/)
      await source.admin.createAcls([
        { ...acl("link"), operation: "describeConfigs" },
        { ...acl("link", "*"), resourceType: "group", operation: "describe" },
        { principal: "User:link", resourceType: "cluster", operation: "describe" },
      ])
      await source.commit("g", "orders", 5)
      await interval()
      await interval()
      const readers = async () =>
        (await copy.admin.describeAcls({ operation: "read" })).map(({ principal }) => principal.slice(5)).sort()
      assert.deepEqual(await readers(), ["alice", "both", "link", "local"])
      assert.deepEqual(await copy.admin.describeAcls({ resourceType: "cluster" }), [])
      assert.deepEqual([await copy.endOf("orders"), await copy.offsetOf("g")], [10, 5])
      assert.equal((await describe()).settings["sasl.jaas.config"], "[hidden]")
      await source.admin.deleteAcls([acl("alice"), acl("both")])
      await interval()
      assert.deepEqual(await readers(), ["both", "link", "local"])
      await mirrors.promote("m")
      await source.admin.createAcls([acl("late")])
      await interval()
      assert.deepEqual(await readers(), ["both", "link", "local"])
    },
    { isSecured: true },
  ))

test("a stored password goes to another address only if it is given again", () =>
  inTwoClusters(
    async ({ source, mirrors, describe }) => {
      const moved = { "bootstrap.servers": `${source.bootstrap},${source.bootstrap}` }
      for (const changes of [moved, { "sasl.mechanism": "SCRAM-SHA-256" }, { "ssl.truststore.certificates": "x" }])
        await assert.rejects(mirrors.alter("m", changes), /sasl\.jaas\.config must be given again/)
      await mirrors.alter("m", { "bootstrap.servers": source.bootstrap, "mirror.groups.exclude": "g" })
      await mirrors.alter("m", { ...moved, "sasl.jaas.config": "PlainLoginModule required username=a password=b;" })
      assert.equal((await describe()).source, moved["bootstrap.servers"])
    },
    { isSecured: true },
  ))

test("a promotion that the source does not answer in time is a timeout", () =>
  inTwoClusters(async ({ t, mirrors }) => {
    await mirrors.start("m")
    t.of(sourceNode).machine.pause(60_000)
    await assert.rejects(mirrors.promote("m", { timeout: 3000 }), { name: "TimeoutError" })
  }))
