import assert from "node:assert/strict"
import type { AddressInfo } from "node:net"
import { createBroker } from "ottla/testing"
import { test } from "./test-runner.js"
import { receiveWebhooks } from "./webhook-receiver.js"

test("a webhook gets its response when it is stored, and is asked to try again later if it cannot be stored", async () => {
  await using broker = await createBroker({ topics: { hooks: 3 } })
  const server = await receiveWebhooks(broker.client(), "hooks")
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  const post = (body: string, headers: Record<string, string> = { "webhook-id": "e1" }) =>
    fetch(url, { method: "POST", body, headers })
  try {
    const stored = await post("paid")
    const [record] = await broker.records("hooks")
    assert.deepEqual([stored.status, await stored.text()], [202, `${record!.partition}/${record!.offset}\n`])
    assert.deepEqual([String(record!.key), String(record!.value)], ["e1", "paid"])
    assert.equal((await post("paid", {})).status, 400)
    assert.equal((await post("x".repeat((1 << 20) + 1))).status, 413)

    const fault = broker.faults.on({ api: "Produce" }, { error: "NOT_ENOUGH_REPLICAS" })
    const refused = post("later")
    await broker.until.is("the broker refuses", () => fault.count > 0, { timeout: "3m" })
    await broker.clock.advance("15 s")
    const answer = await refused
    assert.deepEqual([answer.status, answer.headers.get("retry-after")], [503, "5"])
    assert.deepEqual(
      (await broker.records("hooks")).map(({ value }) => String(value)),
      ["paid"],
    )
  } finally {
    await new Promise((resolve) => {
      server.close(resolve)
      server.closeAllConnections()
    })
  }
})
