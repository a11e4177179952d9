import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { BrokerError } from "../../client/errors.js"
import { Errors } from "../../core/protocol/errors.js"
import type { TableOptions } from "../dsl/options.js"
import { type Topology, topology } from "../dsl/topology.js"
import { type AppWorld, inAppWorld, protocols } from "./fixtures/app-world.js"
import { copy, texts, windowedCount } from "./fixtures/topologies.js"

const story = { topics: { lines: 1, copies: 1 } }
const name = "app-totals-changelog"
const MiB = 1 << 20

function table(options: Pick<TableOptions<string, string>, "topicConfigs" | "versioned"> = {}): Topology {
  const built = topology()
  built.table(texts("lines"), { store: "totals", ...options })
  return built
}

async function setting(t: AppWorld, key = "segment.bytes"): Promise<number> {
  const [result] = await t.admin.describeConfigs([{ type: "topic", name, keys: [key] }])
  return result!.error === undefined ? Number(result!.configs[0]!.value) : assert.fail(result!.error)
}

for (const groupProtocol of protocols)
  test(`${groupProtocol}: a new changelog has small segments, and the topology of the group does not show them`, () =>
    inAppWorld({ ...story, options: { groupProtocol } }, async (t) => {
      await t.start("a", table())
      assert.equal(await setting(t), 4 * MiB)
      assert.doesNotMatch(JSON.stringify(await t.admin.describeStreamsGroups(["app"])), /segment/)
    }))

test("a new store leaves no changelog while the members of another topology run, and then gets small segments", () =>
  inAppWorld({ ...story, options: { groupProtocol: "streams" } }, async (t) => {
    const { app: old } = await t.start("a", copy(String))
    const { app, warnings } = t.create("b", windowedCount())
    const started = app.start()
    await t.until("it waits", () => warnings.length > 0)
    assert.ok(!(await t.admin.listTopics()).some((each) => each.name === name))
    await old.close()
    await started
    assert.equal(await setting(t), 4 * MiB)
  }))

for (const [rule, own, expected] of [
  ["an existing changelog gets small segments at the start", {}, 4 * MiB],
  ["a size that the topic has of its own stays", { "segment.bytes": String(1024 * MiB) }, 1024 * MiB],
] as const)
  test(rule, () =>
    inAppWorld(story, async (t) => {
      await t.broker.createTopic(name, 1, { "cleanup.policy": "compact", ...own })
      const { warnings } = await t.start("a", table())
      assert.deepEqual([await setting(t), warnings], [expected, []])
    }),
  )

for (const [rule, built, options, expected] of [
  ["a size in topicConfigs wins", table({ topicConfigs: { "segment.bytes": String(9 * MiB) } }), {}, 9 * MiB],
  ["the changelog of a versioned table keeps large segments", table({ versioned: "1d" }), {}, 1024 * MiB],
  [
    "the largest batch of the producer fits into a segment",
    table(),
    { producer: { maxRequestBytes: 8 * MiB } },
    16 * MiB,
  ],
] as const)
  test(rule, () =>
    inAppWorld({ ...story, options }, async (t) => {
      await t.start("a", built)
      assert.equal(await setting(t), expected)
    }),
  )

test("a cluster whose policy refuses small segments gets the changelog with its other settings", ({ mock }) =>
  inAppWorld(story, async (t) => {
    const { impatientAdmin: admin } = ClientCore.prototype
    mock.method(
      ClientCore.prototype,
      "impatientAdmin",
      function (this: ClientCore, ...options: Parameters<typeof admin>) {
        const real = admin.apply(this, options)
        const { createTopics } = real
        const withPolicy: typeof createTopics = async (topics, limit) =>
          topics.some(({ configs }) => configs?.["segment.bytes"])
            ? topics.map(({ name }) => ({ name, error: new BrokerError(Errors.POLICY_VIOLATION, name) }))
            : createTopics(topics, limit)
        return Object.assign(real, { createTopics: withPolicy })
      },
    )
    await t.start("a", windowedCount("1h"))
    assert.deepEqual([await setting(t), await setting(t, "retention.ms")], [1024 * MiB, -1])
  }))
