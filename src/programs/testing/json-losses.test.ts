import assert from "node:assert/strict"
import { test } from "node:test"
import { json, string, topic } from "../../client/index.js"
import { topology } from "../../streams/index.js"
import { createBroker } from "./index.js"

const plain = (name: string) => topic(name, { key: string, value: json<unknown>() })
const committed = { isolationLevel: "read_committed", timeout: "1m" } as const

function recorded() {
  const lines: string[] = []
  const warn = (line: string): void => void (line.startsWith("json()") && lines.push(line.split(". ")[0]!))
  return { lines, logger: { warn } }
}

test("json() stores a value with a loss, and the client warns once for each topic", async () => {
  await using broker = await createBroker({ topics: { a: 1, b: 1 } })
  const { lines, logger } = recorded()
  const client = broker.client({ logger })
  for (const value of [{ rate: 1 }, { rate: 0 / 0 }, [new Set([1])]])
    await plain("a").send(client.producer(), { value })
  await client
    .producer({ transactionalId: "t" })
    .transaction((transaction) => plain("b").send(transaction, { value: 1 / 0 }))
  const stored = (await broker.records("a")).map(({ value }) => String(value))
  assert.deepEqual(stored, ['{"rate":1}', '{"rate":null}', "[{}]"])
  assert.deepEqual(lines, [
    "json() loses content in the topic a: at /rate: JSON has no NaN",
    "json() loses content in the topic b: JSON has no Infinity",
  ])
})

test("a stream application goes on after a loss, and warns once for each topic and store", async () => {
  await using broker = await createBroker({ clock: "manual", topics: { in: 2, out: 1 } })
  const app = topology()
  const input = app.stream(plain("in"))
  input.groupByKey().aggregate<unknown>(
    () => 0,
    () => ({ rate: 0 / 0 }),
    { store: "rates", value: json() },
  )
  input.mapValues(() => ({ rate: 1 / 0 })).to(plain("out"))
  const { lines, logger } = recorded()
  await broker.streams(app, { group: "g", logger })
  await broker.produce("in", ...[0, 1, 0, 1].map((partition) => ({ partition, key: `${partition}`, value: "1" })))
  await broker.until.records("out", 4, committed)
  const stored = (await broker.records("out")).map(({ value }) => String(value))
  assert.deepEqual(stored, Array(4).fill('{"rate":null}'))
  assert.deepEqual(lines.sort(), [
    "json() loses content in the store rates: at /rate: JSON has no NaN",
    "json() loses content in the topic out: at /rate: JSON has no Infinity",
  ])
})
