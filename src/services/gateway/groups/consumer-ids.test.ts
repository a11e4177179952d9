import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { SeededRandom } from "../../../core/sim/random.js"
import { writeToken } from "../tokens.js"
import { ConsumerIds } from "./consumer-ids.js"

/** The last field and the digest. */
const endBytes = 7

test("an id has its isolation, and the fields of 0.6 have only a chosen one", () => {
  const ids = new ConsumerIds(new SeededRandom("ids"), "")
  for (const [isolation, isChosen, withoutLastField] of [
    ["read_committed", false, "read_uncommitted"],
    ["read_committed", true, "read_committed"],
    ["read_uncommitted", true, "read_uncommitted"],
  ] as const) {
    const options = { from: "latest", leaseMs: 1000, subscribedMs: 5, isolation } as const
    const id = ids.create("g", undefined, options, isChosen)
    assert.deepEqual(ids.read("g", id)!.options, options)
    const shorter = writeToken(["consumer 1", "", "g"], (writer) => {
      for (const byte of Buffer.from(id, "base64url").subarray(0, -endBytes)) writer.int8((byte << 24) >> 24)
    })
    assert.equal(ids.read("g", shorter)!.options.isolation, withoutLastField)
  }
})
