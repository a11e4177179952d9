import assert from "node:assert/strict"
import { test } from "node:test"
import { type Place, withTwoClusters } from "./fixtures/two-clusters.js"
import { all } from "./side.js"

const settings = { "share.coordinator.state.topic.num.partitions": "1" }

async function createQueue(place: Place, topic = "t"): Promise<void> {
  await place.create(topic)
  await place.send(topic, ["trimmed", "finished", "open"])
  all(await place.admin.deleteRecords([{ topic, partition: 0, before: 1n }]))
  all(await place.admin.alterShareGroupOffsets("q", [{ topic, partition: 0, offset: 2n }]))
}

test("a queue continues at its first unfinished job", () =>
  withTwoClusters(
    async (a, b) => {
      await createQueue(a)
      await b.mirror("m", a)
      await b.mirrors.promote("m")
      await using queue = b.client.queue({ group: "q", topics: ["t"] })
      const jobs = await queue.receive({ max: 9, wait: 20_000 })
      assert.deepEqual(
        jobs.map(({ record }) => String(record.value)),
        ["open"],
      )
    },
    { settings },
  ))

const obstacles: Record<string, (destination: Place) => unknown> = {
  "has no share groups": (b) => b.requests.on({ api: "AlterShareGroupOffsets" }, { error: "UNSUPPORTED_VERSION" }),
  "has a consumer group of its name": (b) => b.create("own").then(() => b.commit("q", "own", 0)),
}

for (const [name, prepare] of Object.entries(obstacles))
  test(`a queue is left behind only with consent if the destination ${name}`, () =>
    withTwoClusters(
      async (a, b) => {
        await createQueue(a)
        await prepare(b)
        await b.mirror("m", a)
        await assert.rejects(b.mirrors.promote("m"), /--accept group/)
        await b.mirrors.promote("m", { accept: ["group"] })
      },
      { settings },
    ))

test("a promotion is refused if a retry topic gets a name that no worker reads", () =>
  withTwoClusters(
    async (a, b) => {
      await createQueue(a, "q.redriven.t")
      await b.mirror("m", a, { "mirror.naming": "prefix", "mirror.target.alias": "b" })
      await assert.rejects(b.mirrors.promote("m"), /--accept group/)
    },
    { settings },
  ))
