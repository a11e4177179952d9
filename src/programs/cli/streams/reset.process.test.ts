import assert from "node:assert/strict"
import { test } from "node:test"
import { Client } from "../../../client/index.js"
import { RunningBroker } from "../fixtures/command.js"

test("a reset refuses to delete a topic that only has the name of a changelog", async (t) => {
  const broker = new RunningBroker()
  await broker.start("ottla.http.listeners=", "offsets.topic.num.partitions=1")
  t.after(() => broker.stop())
  await using client = new Client({ bootstrap: broker.bootstrap })
  const names = ["shop-ottla-codecs", "shop-prices-changelog", "shop-sums-changelog"]
  await client.admin().createTopics(names.map((name) => ({ name, partitions: 1 })))
  await client.producer().send({ topic: "shop-ottla-codecs", key: "shop-sums-changelog value", value: "{}" })

  const refused = await broker.run(["streams", "reset", "shop", "--yes"])
  assert.deepEqual([refused.code, /--keep shop-prices-changelog\./.test(refused.err)], [1, true])
  const done = await broker.run(["streams", "reset", "shop", "--yes", "--keep", "shop-prices-changelog"])
  assert.equal(done.out.trim(), "topic shop-sums-changelog was deleted")
})
