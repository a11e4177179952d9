import assert from "node:assert/strict"
import { test } from "node:test"
import type { ComparingMirrors } from "../../client/admin/mirror-types.js"
import { kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import { bothKinds, ownSettings, setSettings } from "./fixtures/both-kinds.js"
import { withTwoClusters } from "./translated/fixtures/two-clusters.js"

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
