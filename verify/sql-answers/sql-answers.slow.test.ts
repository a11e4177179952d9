import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../harness/series.js"
import { startPostgres } from "./postgres.js"
import { generateScenario } from "./scenario.js"
import { failuresOf, failureText } from "./seed.js"
import { allTraits, type Trait } from "./traits.js"

/** Each has the first seed with this shape and these traits, so that few seeds cover the main causes. */
const wanted: [shape: string, traits: Trait[]][] = [
  ["stream and table", ["rekeying", "disorder", "placement", "restarts"]],
  ["stream and derived table", ["derived", "digits"]],
  ["stream, windows", ["days", "texts"]],
]

function firstScenario([shape, traits]: (typeof wanted)[number]) {
  for (let seed = 1; ; seed++) {
    const scenario = generateScenario(seed, allTraits)
    if (scenario.query.shape === shape && traits.every((trait) => scenario.traits.has(trait))) return scenario
  }
}

test("a saved, a push and a pull query have the answer of PostgreSQL", async () => {
  const further = Array.from({ length: byTier(0, 100) }, (_, index) => generateScenario(index + 1, allTraits))
  const db = await startPostgres()
  const texts: string[] = []
  for (const scenario of [...wanted.map(firstScenario), ...further]) {
    const failures = await failuresOf(db, scenario)
    if (failures.length > 0) texts.push(failureText(scenario, failures, allTraits))
  }
  await db.close()
  assert.ok(texts.length === 0, texts.join("\n"))
})
