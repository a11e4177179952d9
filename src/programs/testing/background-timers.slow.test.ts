import assert from "node:assert/strict"
import { test } from "node:test"
import { NodeTimers } from "../../core/env/node/timers.js"
import { createBroker } from "./create-broker.js"
import { createRealWorld, type RealWorld } from "./real-world.js"

test("a timer of a client can leave the process free to end", () => {
  const before = process.getActiveResourcesInfo().length
  const timer = new NodeTimers(true).after(60_000, () => {}, { keepsAlive: false })
  const added = process.getActiveResourcesInfo().length - before
  timer.cancel()
  assert.equal(added, 0)
})

test("an idle transactional producer does not keep the process of a test alive", async () => {
  const real = createRealWorld()
  let armed = (_keepsAlive: boolean): void => {}
  const after: RealWorld["after"] = (delayMs, run, keepsAlive) => {
    armed(keepsAlive)
    return real.after(delayMs, run, true)
  }
  await using broker = await createBroker({}, { ...real, after })
  await broker
    .client()
    .producer({ transactionalId: "id" })
    .transaction(() => {})
  await broker.clock.advance("20 min")
  assert.equal(await new Promise<boolean>((resolve) => (armed = resolve)), false)
})
