import assert from "node:assert/strict"
import { test } from "node:test"
import { inServiceWorld } from "./service/fixtures/service-world.js"

const day = 86_400_000

test("a result is kept as long as its source record, also if a column has an older time", () =>
  inServiceWorld(async (t) => {
    const retentionOf = async (name: string, source: string, configs: Record<string, string>, properties = "") => {
      await t.admin.createTopics([{ name: source, partitions: 1, configs }])
      await using producer = t.clients.admin.producer()
      const at = t.broker.clients.env.clock.wallMs() - 60 * day
      await producer.send({ topic: source, key: "k", value: JSON.stringify({ at }) })
      await t.sql(`CREATE STREAM ${source} WITH (KAFKA_TOPIC = '${source}'${properties});
        CREATE STREAM ${name} AS SELECT at FROM ${source}`)
      const [described] = await t.admin.describeConfigs([{ type: "topic", name, keys: ["retention.ms"] }])
      assert.ifError(described!.error)
      return Number(described!.configs[0]!.value)
    }
    assert.equal(await retentionOf("A", "imported", {}, ", TIMESTAMP = 'at'"), 67 * day)
    assert.equal(await retentionOf("B", "endless", { "retention.ms": "-1" }), -1)
    assert.equal(await retentionOf("D", "compacted", { "cleanup.policy": "compact" }), -1)
    assert.equal(await retentionOf("C", "short", { "retention.ms": "3600000" }), 7 * day)
  }))
