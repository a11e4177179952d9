import assert from "node:assert/strict"
import { test } from "node:test"
import { pino } from "pino"
import { copy } from "../../streams/runtime/fixtures/topologies.js"
import { createBroker } from "./index.js"

test("the lines of a stream application keep their fields with pino", async () => {
  const lines: Record<string, unknown>[] = []
  const logger = pino({}, { write: (line) => void lines.push(JSON.parse(line)) })
  const onStateChange = (): never => {
    throw new Error("a defect")
  }
  await using broker = await createBroker({ topics: { lines: 1, copies: 1 } })
  await broker.streams(copy(String), { group: "app", logger, onStateChange })
  assert.equal(lines.find(({ msg }) => msg === "the function onStateChange has failed")?.error, "Error: a defect")
})
