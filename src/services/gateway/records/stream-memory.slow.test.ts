import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"

const limitBytes = 80_000
const recordBytes = 20_000
const small = { gateway: { bodyBytesInAllMax: limitBytes } }
const upTo = (end: number): number[] => Array.from({ length: end }, (_, index) => index)
const streamsOf = (g: GatewayWorld) => g.gateway.usage().gauges.get("ottla_http_streams")!

const send = (g: GatewayWorld, key: string, name: number, bytes = recordBytes) =>
  g.post("/topics/t/messages", { key, valueText: `${name}`.padEnd(bytes) })

async function open(g: GatewayWorld, query: string, id = "") {
  const headers = { "last-event-id": id }
  const response = await g.request("GET", `/topics/t/stream?value=text&${query}`, undefined, { headers })
  const reader = response.body!.getReader()
  let text = ""
  const page = {
    id,
    names: [] as number[],
    /** Returns undefined at the end of the stream. */
    async take(): Promise<Uint8Array | undefined> {
      const { value } = await reader.read()
      const events = (text + Buffer.from(value ?? []).toString()).split("\n\n")
      text = events.pop()!
      for (const event of events) {
        assert.doesNotMatch(event, /^event: (reload|error)/m)
        page.id = /^id: (.*)/.exec(event)?.[1] ?? page.id
        const name = /"valueText":"(\d+)/.exec(event)?.[1]
        if (name !== undefined) page.names.push(Number(name))
      }
      return value
    },
    async readTo(count: number): Promise<void> {
      while (page.names.length < count) assert.ok(await page.take(), "the page was disconnected")
    },
    /** Stops reading at the first large piece, which then stays in its socket. */
    async stall(sockets: Set<Uint8Array>): Promise<void> {
      for (let piece = await page.take(); piece !== undefined; piece = await page.take())
        if (piece.length >= recordBytes) return void sockets.add(piece)
    },
    close: () => reader.cancel(),
  }
  await page.take()
  return page
}

const sizeOf = (pieces: Set<Uint8Array>): number => [...pieces].reduce((sum, { length }) => sum + length, 0)

test("pages that do not read get no more than the memory of all streams, and lose nothing when they return", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const pages = await Promise.all(upTo(30).map((key) => open(g, `key=${key}`)))
    const sockets = new Set<Uint8Array>()
    const stalled = Promise.all(pages.map((page) => page.stall(sockets)))
    for (const key of upTo(30)) await send(g, `${key}`, 0)
    assert.equal(streamsOf(g), 30)
    assert.ok(sizeOf(sockets) <= 1.5 * limitBytes, `the sockets have ${sizeOf(sockets)} bytes`)
    await stalled
    assert.ok(streamsOf(g) <= 6)
    const ended = `ottla_budget_refused_total{budget="stream-memory"} ${30 - streamsOf(g)}\n`
    assert.ok((await g.get("/metrics")).text.includes(ended))
    await send(g, "0", 1, 1)
    const again = await open(g, "key=0", pages[0]!.id)
    await again.readTo(1)
    assert.deepEqual([...pages[0]!.names, ...again.names], [0, 1])
    for (const page of [again, ...pages]) await page.close()
  }, small))

test("pages that need their own bytes for the same records get no more than the memory of all streams", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const name of upTo(30)) await send(g, "a", name, 1)
    await send(g, "a", 30)
    const pages = await Promise.all(upTo(30).map((offset) => open(g, "", `0:${offset}`)))
    const sockets = new Set<Uint8Array>()
    const stalled = pages.map((page) => page.stall(sockets))
    await Promise.race(stalled)
    await g.t.world.sleep(500)
    assert.ok(sizeOf(sockets) <= 1.5 * limitBytes, `the sockets have ${sizeOf(sockets)} bytes`)
    for (const page of pages) await page.close()
  }, small))

for (const query of ["key=prompt", "partition=0"])
  test(`many pages that do not read delay one that reads by a few seconds: ${query}`, () =>
    inGatewayWorld(async (g) => {
      await g.t.createTopic()
      const pages = await Promise.all(upTo(40).map((key) => open(g, `key=${key}`)))
      for (const page of pages) void page.stall(new Set())
      const prompt = await open(g, query)
      const expected = query === "key=prompt" ? [40] : upTo(41)
      const read = prompt.readTo(expected.length)
      const { clock } = g.t.clients.env
      const startMs = clock.monotonicMs()
      for (const key of upTo(40)) await send(g, `${key}`, key)
      await send(g, "prompt", 40)
      await read
      assert.deepEqual(prompt.names, expected)
      assert.ok(clock.monotonicMs() - startMs < 5_000, `it has waited ${clock.monotonicMs() - startMs} ms`)
      for (const page of [prompt, ...pages]) await page.close()
    }, small))

test("pages that read get each record once and stay connected, also if they are behind and the memory is full", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const pages = await Promise.all(upTo(12).map((key) => open(g, `key=${key}`)))
    const round = async (name: number) => {
      for (const key of upTo(12)) await send(g, `${key}`, name)
    }
    const reading = pages.map(async (page, key) => {
      // Half of them begin with a gap.
      await g.t.world.sleep((key % 2) * 1_000)
      while (page.names.length < 8) {
        assert.ok(await page.take(), "the page was disconnected")
        await g.t.world.sleep(200)
      }
      await page.close()
    })
    for (const name of upTo(8)) await round(name)
    await Promise.all(reading)
    for (const page of pages) assert.deepEqual(page.names, upTo(8))
  }, small))
