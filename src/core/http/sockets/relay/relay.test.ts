import assert from "node:assert/strict"
import { randomBytes } from "node:crypto"
import { EventEmitter, once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import { type AddressInfo, connect } from "node:net"
import { text } from "node:stream/consumers"
import { type TestContext, test } from "node:test"
import { setImmediate } from "node:timers/promises"
import type { HttpApi } from "../../api.js"
import { movable } from "../../body-bytes.js"
import { httpListener } from "../listener.js"
import { recordedErrors } from "../../../observe/fixtures/recorded-errors.js"
import { Outbox, type ToReceiver, type ToSender, unreadBodyBytesMax } from "./messages.js"
import { RelayReceiver } from "./receiver.js"
import { backlogBytesMax, RelaySender } from "./sender.js"
import { RelayedResponse } from "./streams.js"

/** Both ends are in this thread. With `held`, messages wait there. */
async function relayed(t: TestContext, fetch: HttpApi["fetch"], held?: ToReceiver[]) {
  const listener = httpListener({ fetch, answerPlain: () => undefined })
  const receiver = new RelayReceiver(listener, (messages, transfer) =>
    sender.receive(structuredClone(messages, { transfer })),
  )
  const sender: RelaySender = new RelaySender(recordedErrors().internalErrors, (messages, transfer) =>
    held === undefined ? receiver.receive(structuredClone(messages, { transfer })) : held.push(...messages),
  )
  const server = createServer((incoming, outgoing) => sender.relay(incoming, outgoing))
  await once(server.listen(0, "127.0.0.1"), "listening")
  t.after(() => server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  const send = (bytes: string) => {
    const socket = connect(port, "127.0.0.1").on("error", () => {})
    socket.write(bytes)
    return socket
  }
  return { url: `http://127.0.0.1:${port}`, server, sender, receiver, send }
}

const posted = (bytes: number): string =>
  `POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${bytes}\r\n\r\n${"x".repeat(bytes)}`

test("bodies of any size, headers and the address of the client arrive unchanged", async (t) => {
  const { url } = await relayed(
    t,
    async ({ body, headers }, socket) =>
      new Response(body, { headers: { seen: `${headers.get("name")} ${socket?.remoteAddress}` } }),
  )
  for (const bytes of [0, 1, 4096, 4097, 3 << 20]) {
    const body = randomBytes(bytes)
    const response = await fetch(url, { method: "POST", body, headers: { name: "value" } })
    assert.equal(response.headers.get("seen"), "value 127.0.0.1")
    assert.ok(body.equals(Buffer.from(await response.arrayBuffer())))
  }
})

test("only a body that is marked as movable leaves the thread of its handler", async (t) => {
  let body = Buffer.alloc(0)
  const { url } = await relayed(
    t,
    async ({ url }) => new Response(body, { headers: { "cache-control": url.split("/").at(-1)! } }),
  )
  for (const caching of ["no-store", "private"])
    for (const isMarked of [false, true]) {
      body = Buffer.alloc(20_000, "x")
      if (isMarked) movable(body)
      assert.equal(await (await fetch(`${url}/${caching}`)).text(), "x".repeat(20_000))
      assert.equal(body.length, isMarked ? 0 : 20_000)
    }
})

test("a body is read only as fast as its handler takes it", async (t) => {
  const events = new EventEmitter()
  const { url, server } = await relayed(t, async (request) => {
    await once(events, "read")
    return new Response(String((await request.arrayBuffer()).byteLength))
  })
  const paused = new Promise<IncomingMessage>((resolve) =>
    server.on("request", (incoming) => incoming.on("pause", () => resolve(incoming))),
  )
  const response = fetch(url, { method: "POST", body: Buffer.alloc(8_000_000) })
  const { socket } = await paused
  for (let turn = 0; turn < 100; turn++) await setImmediate()
  assert.ok(socket.bytesRead < 4 * unreadBodyBytesMax, `${socket.bytesRead}`)
  events.emit("read")
  assert.equal(await (await response).text(), "8000000")
})

test("a response continues only when the socket has taken its last write", () => {
  const kinds: string[] = []
  const outbox = new Outbox<ToSender>((messages) => kinds.push(...messages.map(([kind]) => kind)))
  const response = new RelayedResponse(0, outbox).writeHead(200)
  assert.equal(response.write(Buffer.alloc(1 << 20)), false)
  response.write("next")
  outbox.flush()
  assert.deepEqual(kinds, ["head", "write"])
  response.written()
  outbox.flush()
  assert.deepEqual(kinds, ["head", "write", "write"])
})

test("a response that no cache may store aborts its request only if the socket has not taken it", async (t) => {
  const signals: AbortSignal[] = []
  const { url, send } = await relayed(t, async ({ signal, method }) => {
    signals.push(signal)
    return new Response("x".repeat(method === "GET" ? 10 : 32 << 20), { headers: { "cache-control": "no-store" } })
  })
  await (await fetch(url, { headers: { connection: "close" } })).text()
  const socket = send(posted(0))
  await once(socket, "data")
  socket.destroy()
  await once(signals[1]!, "abort")
  assert.equal(signals[0]!.aborted, false)
})

test("the end of a connection aborts its request and cancels its response", async (t) => {
  const events = new EventEmitter()
  const { send } = await relayed(t, async ({ signal }) => {
    signal.addEventListener("abort", () => events.emit("aborted"))
    return new Response(new ReadableStream({ cancel: () => void events.emit("cancelled") }))
  })
  const socket = send(posted(0))
  await once(socket, "data")
  socket.destroy()
  await Promise.all([once(events, "aborted"), once(events, "cancelled")])
})

test("an incomplete body is an error for its handler", async (t) => {
  const events = new EventEmitter()
  const { send } = await relayed(t, async (request) => {
    socket.destroy()
    events.emit("read", await request.text().catch(() => "failed"))
    return new Response()
  })
  const socket = send(posted(10).slice(0, -1))
  assert.deepEqual(await once(events, "read"), ["failed"])
})

test("a body that is not read does not block the next request of its connection", async (t) => {
  const { send } = await relayed(t, async ({ method }) => new Response(method))
  const socket = send(`${posted(3 * unreadBodyBytesMax)}GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n`)
  assert.match(await text(socket), /POST.*GET$/s)
})

test("a busy thread has no room above its backlog, until it has received the messages", async (t) => {
  const held: ToReceiver[] = []
  const { send, sender, receiver } = await relayed(t, async () => new Response(), held)
  send(posted(1 << 16).repeat(backlogBytesMax >> 16))
  while (sender.hasRoom) await setImmediate()
  receiver.receive(held)
  await setImmediate()
  assert.ok(sender.hasRoom)
})
