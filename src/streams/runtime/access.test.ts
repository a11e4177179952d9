import assert from "node:assert/strict"
import { test } from "node:test"
import type { NewAcl } from "../../client/admin/acls.js"
import { type AppWorld, inAppWorld, protocols } from "./fixtures/app-world.js"
import { joined, windowedCount, wordCount } from "./fixtures/topologies.js"

const story = {
  topics: { lines: 2, counts: 1, left: 1, right: 1, copies: 1 },
  settings: {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
  },
}

/** Everything else stays allowed, except Create on the cluster. */
async function deny(t: AppWorld, operation: NewAcl["operation"], prefix: string): Promise<void> {
  const acl = { principal: "User:*", resourceType: "topic" } as const
  const results = await t.admin.createAcls([
    { ...acl, operation: "all", resourceName: "*" },
    { ...acl, operation: "all", resourceType: "cluster" },
    { ...acl, operation: "create", resourceType: "cluster", permission: "deny" },
    { ...acl, operation, resourceName: prefix, patternType: "prefixed", permission: "deny" },
  ])
  for (const { error } of results) assert.ifError(error)
}

for (const [prefix, named, built] of [
  ["lines", "lines", wordCount],
  ["counts", "counts", wordCount],
  ["right", "right", () => joined("globalTable")],
  ["app-", "app-totals-repartition, app-totals-changelog", wordCount],
] as const)
  test(`hidden topics are named with the rights that they need: ${prefix}`, () =>
    inAppWorld(story, async (t) => {
      await deny(t, "all", prefix)
      await assert.rejects(t.start("a", built()), {
        code: "TOPIC_AUTHORIZATION_FAILED",
        message: new RegExp(`not authorized for the topics ${named}, which may also be missing.*Delete on app-\\*`),
      })
    }))

for (const groupProtocol of protocols)
  test(`${groupProtocol}: a missing right to create topics is reported at once`, () =>
    inAppWorld({ ...story, options: { groupProtocol } }, async (t) => {
      await deny(t, "create", "app-")
      const { app, warnings } = t.create("a", wordCount())
      const refused = assert.rejects(app.start(), { code: "MISSING_INTERNAL_TOPICS", message: /right to create/ })
      await t.until("it is reported", () => app.state === "failed" || /CREATE/.test(warnings.join()), 2_000)
      await refused
      assert.equal(warnings.length, groupProtocol === "streams" ? 1 : 0)
    }))

test("a missing right to delete processed records causes one warning", () =>
  inAppWorld(story, async (t) => {
    await deny(t, "delete", "app-")
    const { warnings } = await t.start("a", wordCount())
    await t.sendLines(5)
    await t.broker.passTime(100_000)
    assert.equal(warnings.length, 1)
    assert.match(warnings[0]!, /app-totals-repartition.*grow.*Delete on app-\*/)
  }))

test("an application restarts without the rights for settings, and warns if it cannot raise one", () =>
  inAppWorld(story, async (t) => {
    await (await t.start("a", windowedCount("1h"))).app.close()
    await t.broker.alterTopic("app-totals-changelog", { "retention.ms": "90000000" })
    await deny(t, "alterConfigs", "app-")
    const { app, warnings } = await t.start("a", windowedCount("30d"))
    assert.match(warnings.join(), /retention.ms of the topic app-totals-changelog is 90000000.*Set it to -1/)
    await app.close()
    await deny(t, "describeConfigs", "app-")
    assert.deepEqual((await t.start("a", windowedCount("30d"))).warnings, [])
  }))

test("an application whose topics exist runs without the right to create the record of its codecs", () =>
  inAppWorld(story, async (t) => {
    await (await t.start("a", wordCount())).app.close()
    await t.admin.deleteTopics(["app-ottla-codecs"])
    await deny(t, "create", "app-")
    const { warnings } = await t.start("a", wordCount())
    await t.sendLines(5)
    await t.counted()
    assert.match(warnings.join(), /cannot be recorded.*Create the topic app-ottla-codecs/)
  }))

test("a new changelog of windows needs no right for settings to outlast the wall clock", () =>
  inAppWorld(story, async (t) => {
    await deny(t, "alterConfigs", "app-")
    await (await t.start("a", windowedCount("1h"))).app.close()
    assert.deepEqual((await t.start("a", windowedCount("1h"))).warnings, [])
  }))

for (const operation of ["create", "write", "all"] as const)
  test(`an application runs with one warning if it may not copy its offsets: ${operation}`, () =>
    inAppWorld(story, async (t) => {
      await deny(t, operation, "app-ottla-offsets")
      const { warnings } = await t.start("a", wordCount())
      await t.sendLines(5)
      await t.counted()
      assert.equal(warnings.length, 1)
      assert.match(warnings[0]!, /cannot be copied.*Create the topic app-ottla-offsets/)
    }))

test("the start warns if the changelog of windows will grow for lack of the right to delete", () =>
  inAppWorld(story, async (t) => {
    await deny(t, "delete", "app-")
    const { warnings } = await t.start("a", windowedCount("1h"))
    assert.match(warnings.join(), /app-totals-changelog.*grows without limit.*Delete on app-\*/)
  }))

test("a changelog with large segments runs without the right to alter them, and the warning has the value", () =>
  inAppWorld(story, async (t) => {
    await t.broker.createTopic("app-totals-changelog", 2, { "cleanup.policy": "compact" })
    await deny(t, "alterConfigs", "app-")
    const { warnings } = await t.start("a", windowedCount())
    assert.match(warnings.join(), /segment.bytes of the topic app-totals-changelog is 1073741824.*Set it to 4194304/)
  }))
