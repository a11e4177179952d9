import assert from "node:assert/strict"
import { test } from "node:test"
import { until } from "../../../verify/harness/until.js"
import { type Broker, createBroker } from "./index.js"

interface Answer {
  readonly status: number
  readonly messages: readonly { readonly valueText: string }[]
}

const topics = { t: { partitions: 1, configs: { "retention.ms": -1 } } }

async function call(broker: Broker, path: string, body?: object, key?: string): Promise<Answer> {
  const headers = { "content-type": "application/json", ...(key && { "idempotency-key": key }) }
  const response = await fetch(broker.httpUrl + path, body && { method: "POST", headers, body: JSON.stringify(body) })
  return { ...((await response.json()) as Answer), status: response.status }
}

async function store(broker: Broker, valueText: string): Promise<void> {
  const batch = { atomic: true, messages: [{ valueText }] }
  for (const _ of [1, 2]) assert.equal((await call(broker, "/topics/t/messages/batch", batch, "key")).status, 200)
}

async function consume(broker: Broker): Promise<string> {
  await call(broker, "/consumers/g/subscribe", { topics: ["t"], hold: false })
  const messages = await until("a poll returns records", async () => {
    const polled = await call(broker, "/consumers/g/poll?value=text&timeout_ms=30000")
    return polled.messages.length > 0 && polled.messages
  })
  assert.equal((await call(broker, "/consumers/g/offsets", {})).status, 200)
  return messages.map(({ valueText }) => valueText).join()
}

// A caller without requests is the same to the brokers, whether it is idle or stopped.
for (const days of [2, 8, 40])
  test(`after ${days} days without requests, a key is free, a lease is over, and offsets stay`, async () => {
    await using broker = await createBroker({ http: true, topics })
    await store(broker, "a")
    assert.equal(await consume(broker), "a")
    await broker.clock.advance(`${days} days`)
    await store(broker, "b")
    assert.equal((await call(broker, "/consumers/g/poll")).status, 404)
    assert.equal(await consume(broker), "b")
  })
