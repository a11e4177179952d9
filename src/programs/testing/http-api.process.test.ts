import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { type Broker, createBroker } from "./index.js"

const post = (broker: Broker, topic: string, valueText: string, headers = {}): Promise<Response> =>
  fetch(`${broker.httpUrl}/topics/${topic}/messages`, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body: JSON.stringify({ valueText }),
  })
const statusOf = async (answer: Promise<Response>): Promise<number> => {
  await (await answer).arrayBuffer()
  return (await answer).status
}
const valuesOf = async (broker: Broker): Promise<string[]> => (await broker.records("t")).map(({ value }) => `${value}`)

for (const options of [
  { http: true },
  { http: 0, port: 0 },
  { http: true, brokers: 3 },
  { settings: { "ottla.http.listeners": "http://127.0.0.1:0" } },
] as const)
  test(`the HTTP API keeps its address over a crash, and ends with close: ${JSON.stringify(options)}`, async () => {
    await using broker = await createBroker({ ...options, topics: { t: 1 } })
    assert.match(broker.httpUrl, /^http:\/\/127\.0\.0\.1:[1-9]\d*$/)
    assert.equal(await statusOf(fetch(`${broker.httpUrl}/readyz`)), 200)
    assert.match(await (await fetch(`${broker.httpUrl}/metrics`)).text(), /ottla_connections\{node="1"/)
    assert.equal(await statusOf(post(broker, "t", "before")), 200)
    await broker.crash()
    const whileDown = post(broker, "t", "after")
    await broker.restart()
    assert.equal(await statusOf(whileDown), 200)
    assert.deepEqual(await valuesOf(broker), ["before", "after"])
    await broker.close()
    await assert.rejects(fetch(`${broker.httpUrl}/healthz`))
  })

test("callers of the HTTP API log in as users, and ACLs apply", async () => {
  await using broker = await createBroker({
    http: true,
    topics: { t: 1, other: 1 },
    users: { shop: "secret" },
    acls: [{ principal: "User:shop", operation: "write", resourceType: "topic", resourceName: "t" }],
  })
  const as = (login: string) => ({ authorization: `Basic ${btoa(login)}` })
  assert.equal(await statusOf(post(broker, "t", "a", as("shop:secret"))), 200)
  assert.equal(await statusOf(post(broker, "other", "b", as("shop:secret"))), 403)
  assert.equal(await statusOf(post(broker, "t", "c")), 401)
  assert.equal(await statusOf(post(broker, "t", "d", as("shop:wrong"))), 401)
  assert.deepEqual(await valuesOf(broker), ["a"])
})

test("faults and the settings ottla.http.* apply to the HTTP API, and a fork has its own port", async () => {
  await using first = await createBroker({
    http: true,
    topics: { t: 1 },
    settings: { "ottla.http.body.bytes.max": 2048 },
  })
  await using broker = await first.fork()
  const fault = broker.faults.on({ api: "Produce", nth: 1 }, { close: "answer" })
  assert.equal(await statusOf(post(broker, "t", "once")), 200)
  assert.equal(await statusOf(post(broker, "t", "x".repeat(3000))), 413)
  assert.deepEqual([fault.count, await valuesOf(broker), await valuesOf(first)], [1, ["once"], []])
})

test("a number chooses the port, and a port in use is an error", async () => {
  await using first = await createBroker({ http: true })
  const http = Number(new URL(first.httpUrl).port)
  await assert.rejects(createBroker({ http }), { name: "NetworkError", code: "EADDRINUSE" })
  await first.close()
  await using second = await createBroker({ http })
  assert.equal(second.httpUrl, first.httpUrl)
})

test("the HTTP API is loaded only on request, keeps the globals of the test, and lets the process end", () => {
  const program = `
    const { createBroker } = await import("./dist/testing.mjs")
    const isLoaded = () => process.moduleLoadList.includes("NativeModule http2")
    const { Request: request, Response: response } = globalThis
    const wasLoaded = isLoaded()
    await (await createBroker()).close()
    const without = isLoaded() === wasLoaded
    const broker = await createBroker({ http: true, topics: { t: 1 } })
    const stream = await fetch(broker.httpUrl + "/topics/t/stream")
    await broker.crash()
    await broker.close()
    console.log(without, stream.status, request === Request, response === Response)`
  const output = execFileSync(process.execPath, ["--input-type=module", "-e", program], { timeout: hangMs })
  assert.equal(String(output), "true 200 true true\n")
})
