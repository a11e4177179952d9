import assert from "node:assert/strict"
import { test } from "node:test"
import { copy } from "../../streams/runtime/fixtures/topologies.js"
import { createBroker } from "./index.js"

const kept = { partitions: 1, configs: { "retention.ms": -1 } }

test("an application that was idle for 8 days starts over when it is closed and its group is deleted", async () => {
  await using broker = await createBroker({ clock: "manual", topics: { lines: kept, copies: kept } })
  await broker.produce("lines", "a")
  const warnings: string[] = []
  const streams = await broker.streams(copy(String), { group: "app", logger: { warn: (line) => warnings.push(line) } })
  for (const time of ["2s", "8 days"] as const) await broker.clock.advance(time)
  await streams.app.close()
  assert.deepEqual(warnings, [])
  assert.ifError((await broker.client().admin().deleteGroups(["app"]))[0]!.error)
  await streams.restart()
  await broker.clock.advance("2s")
  assert.equal((await broker.records("copies")).length, 2)
})
