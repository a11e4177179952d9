/** Fills a cluster with the topics of a small shop, and keeps producers and consumers running in it. */
import { setTimeout as pause } from "node:timers/promises"
import { Client, SchemaRegistry, schema, string, topic } from "../../src/client/index.js"

const items = ["tea", "coffee", "cocoa", "sugar", "milk", "honey", "biscuits"]
const everyMs = 100
const fields = [
  { name: "id", type: "long" },
  { name: "item", type: "string" },
  { name: "count", type: "int" },
  { name: "cents", type: "int" },
] as const

/** The group `billing` keeps up. `shipping` reads only its first records. Resolves with a function that stops. */
export async function runShop(bootstrap: string, registry: string): Promise<() => Promise<void>> {
  const client = new Client({ bootstrap, logger: {} })
  await client.admin().createTopics([
    { name: "orders", partitions: 6 },
    { name: "page-views", partitions: 12 },
    { name: "stock", partitions: 3, configs: { "cleanup.policy": "compact" } },
  ])
  const avro = { type: "record", name: "Order", namespace: "shop", fields } as const
  const older = JSON.stringify({ ...avro, fields: [...fields, { name: "coupon", type: "string" }] })
  await new SchemaRegistry(registry).register("orders-value", { schemaType: "AVRO", schema: older })
  const orders = topic("orders", { key: string, value: schema({ registry, avro }) })
  const producer = client.producer()
  let id = 0
  const sendOrder = () => {
    const item = items[++id % items.length]!
    const value = { id, item, count: 1 + (id % 4), cents: 199 + ((id * 7919) % 2000) }
    return Promise.all([
      orders.send(producer, { key: `customer-${(id * 31) % 500}`, value }),
      producer.send({ topic: "stock", key: item, value: String(1000 - (id % 1000)) }),
      producer.sendAll(items.map((page) => ({ topic: "page-views", value: JSON.stringify({ page: `/${page}`, id }) }))),
    ])
  }
  await Promise.all(Array.from({ length: 300 }, sendOrder))
  await client.consumer({ group: "shipping", topics: ["orders"], from: "earliest", until: "latest" }).run(() => {})
  const readers = ["billing", "billing"].map((groupId) =>
    client.consumer({ group: groupId, topics: ["orders"], from: "latest" }),
  )
  readers.push(client.consumer({ group: "analytics", topics: ["page-views"], from: "latest" }))
  const reading = readers.map((reader) => reader.run(() => {}))
  let isOver = false
  const sending = (async () => {
    for (let round = 0; !isOver; round++) {
      const length = Math.round(12 + 6 * Math.sin(round / 110) + 2 * Math.sin(round / 17))
      await Promise.all([pause(everyMs), ...Array.from({ length }, sendOrder)])
    }
  })()
  return async () => {
    isOver = true
    await sending
    await client.close()
    await Promise.allSettled(reading)
  }
}
