import assert from "node:assert/strict"
import { test } from "node:test"
import { type Broker, createBroker } from "../../programs/testing/index.js"
import type { TransactionalProducer } from "./transactional-producer.js"

async function brokerWith(level: number): Promise<Broker> {
  const broker = await createBroker({ topics: { t: 1 } })
  const admin = broker.client().admin()
  if (level < 2) await admin.updateFeatures([{ name: "transaction.version", level, type: "safe-downgrade" }])
  return broker
}

const producerOf = (broker: Broker) => broker.client({ logger: {} }).producer({ transactionalId: "id" })
const record = { topic: "t", value: "v" }
const commit = (producer: TransactionalProducer) => producer.transaction((open) => open.send(record))
const final = { nextStep: "new producer" }

for (const version of [2, 0]) {
  const title = `(transaction.version ${version})`
  test(`an idle producer keeps its id, and the idle one that it has replaced stays fenced ${title}`, async () => {
    await using broker = await brokerWith(version)
    const zombie = producerOf(broker)
    await commit(zombie)
    const successor = producerOf(broker)
    await commit(successor)
    await broker.clock.advance("40 days")
    await assert.rejects(commit(zombie), final)
    await commit(successor)
  })

  test(`a replaced producer neither keeps nor takes the id of a closed successor ${title}`, async () => {
    await using broker = await brokerWith(version)
    const zombie = producerOf(broker)
    await commit(zombie)
    const successor = producerOf(broker)
    await commit(successor)
    await successor.close()
    await broker.clock.advance("8 days")
    await assert.rejects(commit(zombie), { ...final, code: "INVALID_PRODUCER_ID_MAPPING" })
  })

  test(`a producer continues after the responses to its renewals were lost ${title}`, async () => {
    await using broker = await brokerWith(version)
    const producer = producerOf(broker)
    await commit(producer)
    let lost = 0
    broker.faults.on({ api: version === 2 ? "EndTxn" : "InitProducerId", where: () => ++lost > 0 }, { drop: "answer" })
    await broker.clock.advance("3 h")
    broker.faults.clear()
    await broker.clock.advance("2 min")
    assert.ok(lost > 0)
    await commit(producer)
  })
}

test("a loop that always has an empty transaction open keeps its id", async () => {
  await using broker = await brokerWith(2)
  const producer = producerOf(broker)
  for (const _ of [1, 2]) await producer.transaction(() => broker.clock.advance("4 days"))
  await commit(producer)
})
