import assert from "node:assert/strict"
import { test } from "node:test"
import { defer } from "./deferred.js"

test("deferred work runs after the current code and before the next event, in the order of the calls", async () => {
  const ran: string[] = []
  const work = (name: string, then = () => {}) => ({
    runDeferred() {
      ran.push(name)
      then()
    },
  })
  const nextEvent = new Promise((resolve) => setImmediate(() => resolve([...ran])))
  defer(work("first", () => defer(work("third"))))
  defer(work("second"))
  assert.deepEqual(ran, [])
  assert.deepEqual(await nextEvent, ["first", "second", "third"])
})
