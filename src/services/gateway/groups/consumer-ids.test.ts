import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../../core/sim/random.js"
import { ConsumerIds } from "./consumer-ids.js"

const ids = new ConsumerIds(new SeededRandom("ids"), "")
const options = { from: "latest", leaseMs: 1000 } as const

test("an id has the options of its consumer", () => {
  for (const isolation of ["read_committed", "read_uncommitted"] as const)
    assert.deepEqual(ids.read("g", ids.create("g", undefined, { ...options, isolation }, 5))!.options, {
      ...options,
      isolation,
    })
})

test("an id of 0.7 has its isolation, also a default one", () => {
  const [byDefault, chosen] = [
    "inpj-YqPQ5yIlpADNV3mMU9TzaEBAAAAA-gKAZQYWqah5g",
    "a6YkF_rsT62CJLceURaTlU9TzaEBAAAAA-gKAGWDhBEdKQ",
  ]
  assert.deepEqual(ids.read("g", byDefault)!.options, { ...options, isolation: "read_committed" })
  assert.deepEqual(ids.read("g", chosen)!.options, { ...options, isolation: "read_uncommitted" })
})
