import assert from "node:assert/strict"
import { test } from "node:test"
import { inTwoClusters, type Site, sourceNode, type TwoClusters } from "./fixtures/two-clusters.js"

const file = { "log.retention.check.interval.ms": "2000", "log.cleaner.backoff.ms": "2000" }
const keptMs = 70_000

const alter = async ({ admin }: Site, settings: Record<string, string>): Promise<void> => {
  const changes = Object.entries(settings).map(([name, value]) => ({ name, value }))
  assert.ifError((await admin.incrementalAlterConfigs([{ type: "topic", name: "t", changes }]))[0]!.error)
}

/** Mirrors a topic whose three segments have one record each, all with the same key. */
async function mirrorThree(
  { t, source, copy, mirrors }: TwoClusters,
  settings: Record<string, string>,
  topic = "t",
): Promise<void> {
  await source.createTopic(topic, 1, { ...settings, "segment.ms": "1", "min.cleanable.dirty.ratio": "0" })
  await mirrors.start("m")
  for (const value of ["a", "b", "c"]) {
    await source.client.producer().send({ topic, key: "k", value })
    await t.passTime(200)
  }
  assert.equal(await copy.endOf(topic), 3)
}

async function valuesIn({ client }: Site, topic = "t"): Promise<string> {
  let values = ""
  for await (const { value } of client.consumer({ topics: [topic], from: "earliest", until: "latest" })) values += value
  return values
}

test("while the source is away, retention and compaction remove nothing in a copy, until the settings are read again", () =>
  inTwoClusters(
    async (clusters) => {
      const { t, source, copy } = clusters
      await mirrorThree(clusters, { "retention.ms": String(keptMs) })
      await mirrorThree(clusters, { "cleanup.policy": "compact", "min.compaction.lag.ms": String(keptMs) }, "c")
      t.crash(sourceNode, "power")
      await t.passTime(keptMs + 3000)
      assert.deepEqual([await valuesIn(copy), await valuesIn(copy, "c")], ["abc", "abc"])
      assert.equal(t.logLines.filter((line) => /cleanup waits in the copies/.test(line)).length, 1)
      await t.start(sourceNode, { ...source.settings, "log.retention.check.interval.ms": "3600000" })
      await t.passTime(25_000)
      assert.deepEqual([await valuesIn(copy), await valuesIn(copy, "c")], ["", "bc"])
    },
    { file },
  ))

test("a paused copy keeps what the source keeps after its retention was raised, also when it is resumed", () =>
  inTwoClusters(
    async (clusters) => {
      const { t, source, copy, mirrors, interval } = clusters
      await mirrorThree(clusters, { "retention.ms": "10000" })
      await mirrors.pause("m", { topics: ["t"] })
      await alter(source, { "retention.ms": "-1" })
      await t.passTime(15_000)
      await mirrors.resume("m", { topics: ["t"] })
      await interval()
      assert.equal(await valuesIn(copy), "abc")
    },
    { file },
  ))

test("a read from before a pause allows no cleanup after it", () =>
  inTwoClusters(
    async (clusters) => {
      const { t, source, copy, mirrors } = clusters
      await mirrorThree(clusters, { "retention.ms": "5000" })
      await mirrors.pause("m")
      await alter(source, { "retention.ms": "-1" })
      t.crash(sourceNode, "power")
      await t.passTime(5000)
      await mirrors.resume("m")
      await t.passTime(3000)
      assert.equal(await valuesIn(copy), "abc")
    },
    { file },
  ))

test("the own retention of a copy deletes records during a pause", () =>
  inTwoClusters(
    async (clusters) => {
      const { t, copy, mirrors } = clusters
      await mirrors.alter("m", { "mirror.topic.properties.exclude": "retention.ms" })
      await mirrorThree(clusters, {})
      await mirrors.pause("m")
      await alter(copy, { "retention.ms": "1000" })
      await t.passTime(5000)
      assert.equal(await valuesIn(copy), "")
    },
    { file },
  ))
