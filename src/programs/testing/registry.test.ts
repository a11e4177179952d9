import assert from "node:assert/strict"
import { test } from "node:test"
import { schema, string, topic } from "../../client/index.js"
import { type Broker, createBroker, simulate } from "./index.js"

const topics = { counts: { partitions: 1, configs: { "confluent.value.schema.validation": "true" } } }

async function useSchemas(broker: Broker): Promise<void> {
  const counts = topic("counts", { key: string, value: schema({ registry: broker.registry, avro: "int" }) })
  const producer = broker.client().producer()
  await counts.send(producer, { value: 7 })
  await assert.rejects(producer.send({ topic: "counts", value: "text" }), /no schema id/)
  const [record] = await broker.records("counts")
  assert.equal((await counts.decode(record!)).value, 7)
  const breaking = { schemaType: "AVRO", schema: '"string"' } as const
  await assert.rejects(broker.registry.register("counts-value", breaking), { code: "INCOMPATIBLE_SCHEMA" })
}

for (const options of [{}, { clock: "manual" }, { brokers: 3 }] as const)
  test(`the registry in memory has the rules of a server: ${JSON.stringify(options)}`, async () => {
    await using broker = await createBroker({ ...options, registry: true, topics })
    await useSchemas(broker)
  })

test("a simulation has a registry", async () => {
  await simulate({ seeds: 3, registry: true, topics }, ({ broker }) => useSchemas(broker))
})

test("the registry in memory and that of the HTTP API have the same schemas, also after a crash and in a fork", async () => {
  await using broker = await createBroker({ registry: true, http: true })
  await broker.registry.register("s", { schemaType: "AVRO", schema: '"int"' })
  await broker.crash({ power: true })
  await broker.restart()
  await using fork = await broker.fork()
  assert.equal(await fork.registry.register("t", { schemaType: "AVRO", schema: '"long"' }), 2)
  assert.deepEqual(await (await fetch(`${broker.httpUrl}/subjects`)).json(), ["s"])
})

test("a broker without the option names it", async () => {
  await using broker = await createBroker()
  assert.throws(() => broker.registry, /registry: true/)
})
