import assert from "node:assert/strict"
import { createBroker } from "ottla/testing"
import { consume, produce } from "./http-scripts.js"
import { test } from "./test-runner.js"

const consumer = { topic: "numbers", group: "reports", name: "nightly" }

test("a script that has crashed continues at once after its last commit, and ends when everything is read", async () => {
  await using broker = await createBroker({ http: true, topics: { numbers: 3 } })
  const api = broker.httpUrl
  const lag = async () => ((await (await fetch(`${api}/groups/reports/lag`)).json()) as { total_lag: number }).total_lag
  const numbers = Array.from({ length: 2_500 }, (_, index) => index)
  await produce(api, "numbers", numbers)

  const seen: unknown[] = []
  const crashing = consume(api, consumer, (values) => {
    if (seen.length > 0) throw new Error("the script crashes")
    seen.push(...values)
  })
  await assert.rejects(crashing, /the script crashes/)
  const unread = numbers.length - seen.length
  assert.equal(await lag(), unread)

  assert.equal(await consume(api, consumer, (values) => void seen.push(...values)), unread)
  assert.deepEqual(
    (seen as number[]).sort((a, b) => a - b),
    numbers,
  )
  assert.equal(await lag(), 0)
})

test("a batch that cannot be stored ends the script with the reason", async () => {
  await using broker = await createBroker({ http: true, topics: { numbers: 1 } })
  await assert.rejects(produce(broker.httpUrl, "numbers", ["x".repeat(2 << 20)]), /status 413: .*"stored":"no"/)
})
