import assert from "node:assert/strict"
import { test } from "node:test"
import { createBroker } from "./index.js"

test("the rules of a queue apply to a topic whose name resembles the retry topic of another group", async () => {
  const topic = "mails.redriven.eu"
  await using broker = await createBroker({ clock: "manual", topics: { [topic]: 1 } })
  const client = broker.client({ logger: {} })
  const during = async <T>(work: Promise<T>) => (await Promise.all([work, broker.clock.advance("1s")]))[0]
  const queue = client.queue({
    group: "g",
    topics: [topic],
    from: "earliest",
    unique: "last",
    limit: { concurrency: 5 },
  })
  await during(queue.ready())
  await during(client.producer().sendAll(["old", "new"].map((value) => ({ topic, key: "a", value }))))
  const jobs = await during(queue.receive({ max: 5, wait: 500 }))
  assert.deepEqual(
    jobs.map(({ record }) => String(record.value)),
    ["new"],
  )
})
