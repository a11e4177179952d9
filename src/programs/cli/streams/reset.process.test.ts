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

test("without a question, a reset deletes no topic whose name also fits another application", async (t) => {
  const broker = new RunningBroker()
  await broker.start("ottla.http.listeners=", "offsets.topic.num.partitions=1")
  t.after(() => broker.stop())
  await using client = new Client({ bootstrap: broker.bootstrap })
  const own = [
    "a-KSTREAM-REDUCE-STATE-STORE-0000000003-changelog",
    "a-by-key-changelog",
    "a-by-key-repartition",
    "a-sums-changelog",
  ]
  const others = ["a-b-sums-changelog", "a-c-sums-changelog"]
  await client.admin().createTopics([...own, ...others].map((name) => ({ name, partitions: 1 })))
  const asKafkaStreams = { topic: "a-by-key-repartition", partition: 0, offset: 0n, metadata: "AgAAAAAAAAAB" }
  await client.admin().alterGroupOffsets("a", [asKafkaStreams])
  const reset = (line: string) => broker.run(["streams", "reset", ...line.split(" "), "--yes"])

  const [longer, shorter] = await Promise.all([reset("a"), reset("a-b")])
  assert.deepEqual([longer.code, longer.err.match(/(?<=--delete )\S+/g)?.sort()], [1, others])
  assert.deepEqual([shorter.code, /can also belong to an application a\./.test(shorter.err)], [1, true])
  const done = await reset("a --keep a-b-sums-changelog --delete a-c-sums-changelog")
  assert.deepEqual(done.out.match(/\S+(?= was deleted)/g)?.sort(), [...own, "a-c-sums-changelog"].sort())
})
