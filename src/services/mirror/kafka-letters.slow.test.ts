import assert from "node:assert/strict"
import { test } from "node:test"
import type { ComparingMirrors } from "../../client/admin/mirror-types.js"
import { kafkaLetterReasons, kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import { bothKinds, ownSettings, setSettings } from "./fixtures/both-kinds.js"
import { withTwoClusters } from "./translated/fixtures/two-clusters.js"
import { all } from "./translated/side.js"

const { topic, copiesRecord, isEnabled, prefix } = kafkaLetterSettings

for (const { kind, start } of bothKinds)
  test(`${kind} copies the settings of Kafka's letters, and compare names a broker setting that prevents them`, () =>
    withTwoClusters(
      async (a, b, world) => {
        await Promise.all([a.create("t"), a.create("dead", 1, { [isEnabled]: "true" })])
        await setSettings(a, "broker", "", { [prefix]: "" })
        const group = { [topic]: "dead", [copiesRecord]: "true" }
        await setSettings(a, "group", "g", group)
        await a.admin.alterShareGroupOffsets("g", [{ topic: "t", partition: 0, offset: 0n }])
        const { mirrors } = await start(a, b)
        await world.sleep(5000)
        assert.deepEqual(await ownSettings(b, "group", "g"), group)
        assert.equal((await ownSettings(b, "topic", "dead"))[isEnabled], "true")
        assert.equal((await ownSettings(b, "topic", "t"))[isEnabled], undefined)
        const differences = async (): Promise<string> =>
          (await (mirrors as ComparingMirrors).compare("m", { quietMs: 0 })).differences
            .flatMap(({ kind, text }) => (kind.endsWith("setting") ? text : []))
            .join()
        assert.match(await differences(), /^it would get no dead letters here: the name dead does not begin[^,]*$/)
        await setSettings(b, "broker", "", { [prefix]: "" })
        assert.equal(await differences(), "")
        await setSettings(a, "topic", "dead", { [isEnabled]: null })
        await world.sleep(5000)
        assert.equal((await ownSettings(b, "topic", "dead"))[isEnabled], undefined)
      },
      { settings: { "share.coordinator.state.topic.num.partitions": "1" } },
    ))

for (const guarantee of ["exactly_once", "at_least_once"])
  test(`after a translated mirror with ${guarantee}, a letter without a copy does not send another record back`, () =>
    withTwoClusters(async (a, b) => {
      await Promise.all([a.create("t"), a.create("dlq.g")])
      await a.send("t", ["deleted", "failed", "finished"])
      all(await a.admin.deleteRecords([{ topic: "t", partition: 0, before: 1n }]))
      const facts = { topic: "t", partition: "0", offset: "1", group: "g", message: kafkaLetterReasons.rejected }
      const headers = Object.entries(facts).map(([name, value]) => ({ key: `__dlq.errors.${name}`, value }))
      await a.producer.send({ topic: "dlq.g", value: null, headers })
      await b.mirror("m", a, { "mirror.guarantee": guarantee })
      await Promise.all([b.has("t", ["failed", "finished"]), b.has("dlq.g", ["null"])])
      const result = await b.client.deadLetters({ group: "g", deadLetterTopic: "dlq.g" }).redrive()
      assert.deepEqual([result, await b.values("t")], [{ sent: 0, unreadable: 1 }, ["failed", "finished"]])
    }))
