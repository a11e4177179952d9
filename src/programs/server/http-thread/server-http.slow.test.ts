import assert from "node:assert/strict"
import { once } from "node:events"
import { request } from "node:http"
import { test } from "node:test"
import { setImmediate } from "node:timers/promises"
import { isLong } from "../../../../verify/harness/series.js"
import { freePort } from "../../../../verify/harness/free-port.js"
import { watchedServer } from "../../cli/fixtures/watched-server.js"

const post = (url: string, body: unknown): Promise<Response> =>
  fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) })
const statusOf = async (url: string): Promise<number> => (await fetch(url)).status
const metricsOf = async (url: string): Promise<string> => (await fetch(`${url}/metrics`)).text()
const probes = ["/healthz", "/readyz", "/v1/readyz", "/metrics"]

test("probes start no thread, and schemas are compiled in one that the first other request starts", async (t) => {
  const { url, order } = await watchedServer(t)
  for (const path of probes) assert.equal(await statusOf(url + path), 200, path)
  assert.equal((await order("report")).threads, 0)
  await post(`${url}/topics`, { topic: "t" })
  await post(`${url}/subjects/t-value/versions`, { schemaType: "JSON", schema: '{"type":"object"}' })
  assert.equal((await post(`${url}/topics/t/messages`, { valueJson: {}, schema: true })).status, 200)
  const { threads, scripts } = await order("report")
  assert.equal(threads, 1)
  assert.deepEqual(
    scripts.filter((each) => each.includes("/ajv/")),
    [],
  )
})

if (isLong)
  test("a blocked HTTP thread fails no probe, and the metrics have each series of both threads once", async (t) => {
    const { url, order } = await watchedServer(t)
    await fetch(`${url}/topics`)
    await metricsOf(url)
    await order("block http")
    const waiting = statusOf(`${url}/topics`)
    for (const path of probes) assert.equal(await statusOf(url + path), 200, path)
    const text = await metricsOf(url)
    assert.match(text, /^ottla_http_requests_total\{route="GET \/topics",status="2xx"\} 1$/m)
    assert.match(text, /^ottla_http_requests_total\{route="GET \/readyz",status="2xx"\} 2$/m)
    const series = text.match(/^ottla_.* /gm)!
    assert.equal(new Set(series).size, series.length)
    await order("release")
    assert.equal(await waiting, 200)
  })

if (isLong)
  test("blocked brokers are not reported as ready", async (t) => {
    const controller = `127.0.0.1:${await freePort()}`
    const { url, order } = await watchedServer(
      t,
      "--brokers",
      "2",
      "--set",
      `listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
      "--set",
      `controller.quorum.voters=1@${controller}`,
    )
    assert.equal(await statusOf(`${url}/topics`), 200)
    await order("block brokers")
    assert.equal(await statusOf(`${url}/readyz`), 503)
  })

if (isLong)
  test("when the HTTP thread dies, its streams end, the broker continues and the next request starts a thread", async (t) => {
    const { url, order, stop } = await watchedServer(t)
    await post(`${url}/topics`, { topic: "t" })
    const stream = await fetch(`${url}/topics/t/stream`)
    assert.equal(stream.status, 200)
    await order("end http")
    await assert.rejects(stream.text())
    assert.equal(await statusOf(`${url}/readyz`), 200)
    assert.equal((await post(`${url}/topics/t/messages`, { value: "dg==" })).status, 200)
    assert.equal((await order("report")).threads, 2)
    assert.equal(await stop(), 0)
  })

test("a stop answers the requests that the HTTP thread has accepted", async (t) => {
  const { url, stop } = await watchedServer(t)
  await post(`${url}/topics`, { topic: "t" })
  const headers = { "content-type": "application/json", expect: "100-continue" }
  const sending = request(`${url}/topics/t/messages`, { method: "POST", headers })
  await once(sending, "continue")
  const stopped = stop()
  while ((await statusOf(`${url}/healthz`).catch(() => 0)) === 200) await setImmediate()
  const [response] = await once(sending.end('{"value":"dg=="}'), "response")
  assert.equal(response.resume().statusCode, 200)
  assert.equal(await stopped, 0)
})
