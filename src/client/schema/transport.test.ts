import assert from "node:assert/strict"
import { test } from "node:test"
import { NetworkError, type Random, type Timers, type WebRequest } from "../../core/env/env.js"
import { type RegistryOptions, webTransport } from "./transport.js"

/** `answer` returns a status, or undefined for a refused connection. */
function transportWith(options: RegistryOptions, answer: (url: string) => number | undefined) {
  const sent: (WebRequest & { url: string })[] = []
  const pausesMs: number[] = []
  const timers = {
    after: (delayMs: number, run: () => void) => {
      pausesMs.push(delayMs)
      run()
    },
  } as Timers
  const request = async (url: string, rest: WebRequest) => {
    sent.push({ url, ...rest })
    const status = answer(url)
    if (status === undefined) throw new NetworkError("ECONNREFUSED", "nothing listens")
    return { status, body: Buffer.from("{}") }
  }
  const random = { int: (below: number) => below >> 1 } as Random
  return { sent, pausesMs, send: webTransport({ web: { request }, timers, random }, options) }
}

test("408, 429 and 5xx are retried a limited number of times with growing pauses, and other statuses are not", async () => {
  for (const [status, pauses] of Object.entries({ 408: 3, 429: 3, 500: 3, 503: 3, 501: 0, 404: 0, 409: 0, 200: 0 })) {
    const { send, pausesMs } = transportWith({ url: "http://a" }, () => Number(status))
    assert.equal((await send("GET", "/subjects")).status, Number(status))
    assert.deepEqual(pausesMs, [100, 200, 400].slice(0, pauses), status)
  }
})

test("the next address is tried without a pause, and the one that has answered is used from then on", async () => {
  const url = "http://a, http://b/registry/"
  const { send, sent, pausesMs } = transportWith({ url }, (asked) => (asked.startsWith("http://b") ? 200 : undefined))
  await send("GET", "/1")
  await send("GET", "/2")
  assert.deepEqual(
    sent.map((each) => each.url),
    ["http://a/1", "http://b/registry/1", "http://b/registry/2"],
  )
  assert.deepEqual(pausesMs, [])
})

test("the password of an address is sent only to that address, and no error has it", async () => {
  const { send, sent } = transportWith({ url: ["http://ann:s%40cret@a", "http://b"], retries: 0 }, () => undefined)
  await assert.rejects(send("GET", "/"), {
    code: "REGISTRY_UNAVAILABLE",
    retriable: true,
    message: "the schema registry cannot be reached. http://a: nothing listens; http://b: nothing listens",
  })
  assert.deepEqual(
    sent.map(({ headers }) => headers?.authorization),
    [`Basic ${btoa("ann:s@cret")}`, undefined],
  )
  assert.throws(() => transportWith({ url: "ann:secret@a" }, () => 200), /^(?!.*secret).*give an http or https address/)
})

test("a token function is called for each request", async () => {
  let count = 0
  const { send, sent } = transportWith({ url: "http://a", token: async () => `t${++count}` }, () => 200)
  await send("GET", "/")
  await send("GET", "/")
  assert.deepEqual(
    sent.map(({ headers }) => headers?.authorization),
    ["Bearer t1", "Bearer t2"],
  )
})

test("after a page that is not from a registry, the next address is tried", async () => {
  const { send, sent } = transportWith({ url: "http://a,http://b" }, (url) => (url.startsWith("http://b") ? 200 : 404))
  for (const path of ["/1", "/2"]) assert.equal((await send("GET", path)).status, 200)
  assert.deepEqual(
    sent.map((each) => each.url),
    ["http://a/1", "http://b/1", "http://b/2"],
  )
})
