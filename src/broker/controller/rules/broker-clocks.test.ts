import assert from "node:assert/strict"
import { test } from "node:test"
import { BrokerClocks, clockKnownForMs } from "./broker-clocks.js"
import { clockSkewMsMax } from "../../../core/base/thresholds.js"

const startMs = 1_700_000_000_000
const skewMs = 2 * clockSkewMsMax

test("a broker whose clock differs from most others receives the difference", () => {
  const clocks = new BrokerClocks()
  assert.equal(clocks.reported(1, startMs, 0), 0)
  assert.equal(clocks.reported(2, startMs + 10, 10), 0)
  assert.equal(clocks.reported(3, startMs + 20 + skewMs, 20), skewMs)
  assert.equal(clocks.reported(1, startMs + 30, 30), 0)
  assert.equal(clocks.reported(3, startMs + 40 - skewMs, 40), -skewMs)
  assert.equal(clocks.reported(3, startMs + 50 + clockSkewMsMax, 50), 0)
})

test("of two brokers, the one that is ahead receives the difference, and stopped brokers do not count", () => {
  const clocks = new BrokerClocks()
  assert.equal(clocks.reported(1, startMs + skewMs, 0), 0)
  assert.equal(clocks.reported(2, startMs, 0), 0)
  assert.equal(clocks.reported(1, startMs + skewMs, 0), skewMs)
  assert.equal(clocks.reported(1, startMs + skewMs + clockKnownForMs + 1, clockKnownForMs + 1), 0)
})

test("a machine has one vote, however many brokers it has", () => {
  const clocks = new BrokerClocks()
  for (const id of [2, 3]) clocks.reported(id, startMs, 0, `machine-${id}`)
  for (const id of [1, 1001, 2001]) assert.equal(clocks.reported(id, startMs + skewMs, 0, "machine-1"), skewMs)
})
