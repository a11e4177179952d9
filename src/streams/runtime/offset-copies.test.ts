import assert from "node:assert/strict"
import { test } from "node:test"
import { inAppWorld } from "./fixtures/app-world.js"
import { copy } from "./fixtures/topologies.js"

test("the start that creates the topic of the copies says that a pattern can match it", () =>
  inAppWorld({ topics: { lines: 1, copies: 1 } }, async (t) => {
    const lines: string[] = []
    const logger = { info: (line: string) => void lines.push(line) }
    for (const _ of [1, 2]) await (await t.start("a", copy(String), { logger })).app.close()
    assert.equal(lines.filter((line) => /app-ottla-offsets.*pattern/.test(line)).length, 1)
  }))
