import assert from "node:assert/strict"
import { test } from "node:test"
import { halves, onBrokerCores, separateCores } from "./cores.js"

test("the broker and the client share no core, and one core cannot be divided", () => {
  assert.deepEqual(halves("0,1"), { broker: "0", client: "1" })
  assert.deepEqual(halves("2-4,7,10"), { broker: "2,3", client: "4,7,10" })
  assert.equal(halves("5"), undefined)
})

const cores = separateCores()!

test("a broker gets all its cores back after a failed load", { skip: cores === undefined }, async () => {
  const load = onBrokerCores(process.pid, cores, async () => {
    assert.deepEqual(separateCores(), halves(cores.broker))
    throw new Error("the load failed")
  })
  await assert.rejects(load, /the load failed/)
  assert.deepEqual(separateCores(), cores)
})
