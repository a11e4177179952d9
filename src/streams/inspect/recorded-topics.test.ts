import assert from "node:assert/strict"
import { test } from "node:test"
import { string } from "../../client/typed/codecs.js"
import { keyValueStore } from "../dsl/stores.js"
import { type Topology, topology } from "../dsl/topology.js"
import { session, tumbling } from "../dsl/windows.js"
import { type AppWorld, inAppWorld } from "../runtime/fixtures/app-world.js"
import { copy, texts } from "../runtime/fixtures/topologies.js"
import { describeGroups, topicsOf } from "./applications.js"
import { unprovenTopics } from "./recorded-topics.js"

const usersTopic = "app-prices-changelog"
const story = {
  topics: { lines: 1, left: 1, right: 1, others: 1, copies: 1, [usersTopic]: 1 },
  options: { groupProtocol: "classic" },
} as const

async function unrecorded(t: AppWorld): Promise<readonly string[]> {
  const [group] = await describeGroups(t.admin, ["app"])
  const { internal } = await topicsOf(t.admin, "app", group)
  const names = internal.map(({ name }) => name)
  return (await unprovenTopics(t.client, "app", group, names)).unrecorded
}

function withEachKindOfTopic(): Topology {
  const built = topology()
  const lines = built.stream(texts("lines"))
  lines
    .groupBy(String)
    .windowedBy(tumbling("1h", { grace: 0 }))
    .count()
    .suppress("close")
  lines
    .groupByKey()
    .windowedBy(session("1h", { grace: 0 }))
    .count()
  lines.outerJoin(built.stream(texts("others")), String, { within: "1h", grace: 0 })
  lines.deduplicate("1h")
  lines.debounce("1h")
  lines.process(() => ({ process() {} }), { stores: [keyValueStore("own", { key: string, value: string })] })
  built.table(texts("left")).join(built.table(texts("right")), String, { on: String })
  return built
}

for (const [kind, built] of [
  ["with all kinds of state", withEachKindOfTopic()],
  ["without state", copy(String)],
] as const)
  test(`an application ${kind} has no record of a user's topic with its prefix, also after its group is gone`, () =>
    inAppWorld(story, async (t) => {
      await (await t.start("a", built)).app.close()
      await t.admin.deleteGroups(["app"])
      assert.deepEqual(await unrecorded(t), [usersTopic])
    }))

test("an application that keeps no records, such as one in Java, has its topics by Kafka's names", () =>
  inAppWorld(story, async (t) => assert.deepEqual(await unrecorded(t), [])))
