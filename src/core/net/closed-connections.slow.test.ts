import assert from "node:assert/strict"
import { once } from "node:events"
import { type TestContext, test } from "node:test"
import { until } from "../../../verify/harness/until.js"
import { invariant } from "../base/assert.js"
import { createNodeEnv } from "../env/node/index.js"
import { nodeTls } from "../env/node/tls.js"
import { recordedErrors } from "../observe/fixtures/recorded-errors.js"
import { apiVersions } from "../protocol/messages/api-versions.js"
import { produce } from "../protocol/messages/produce.js"
import { encodeResponse } from "../protocol/request-header.js"
import {
  ca,
  certificate,
  host,
  type RawEnd,
  rawClient,
  rawServer,
  type Transport,
  transports,
} from "./fixtures/real-sockets.js"
import { BufferPool } from "../base/buffer-pool.js"
import { SharedReceiveBuffer } from "./frame-reader.js"
import { OpenConnection } from "./open-connection.js"
import { RequestMemory } from "./request-memory.js"
import type { HandledRequest, Reply, ServerConnection } from "./server-connection.js"
import { Server, type ServerHooks } from "./server.js"

const env = createNodeEnv()
const quickly = { everyMs: 0 }

function frameOf(bytes: number, start: number): Buffer {
  const frame = Buffer.alloc(4 + bytes)
  frame.writeInt32BE(bytes)
  frame.writeInt32BE(start, 4)
  return frame
}

/** Each position of a small frame, and those of a large one around the point from which it is read into own memory. */
const cuts = [
  ...Array.from({ length: 20 }, (_, at) => [16, at] as const),
  ...[4, 16_383, 16_384, 65_537, 100_003].map((at) => [100_000, at] as const),
]

/** Produce requests get pooled memory. */
const request = (bytes = 8): Buffer => frameOf(bytes, produce.key << 16)
const answer: Reply = { payloads: [Buffer.from("ok")] }

async function served(t: TestContext, transport: Transport, handle: () => HandledRequest, hooks: ServerHooks = {}) {
  const errors = recordedErrors()
  const memory = new RequestMemory(1 << 20)
  const context = await nodeTls.context(certificate, true)
  const limits = {
    ...{ idleMs: -1, frameMs: Infinity, frameBytesMax: 1 << 20 },
    ...{ pipelinedRequestsMax: 10, inFlightBytesMax: 1 << 20, queuedReplyBytesMax: 1 << 20 },
  }
  const encrypt: ServerHooks["encrypt"] = (plain) => (transport === "TLS" ? context.accept(plain, "none") : undefined)
  const pool = new BufferPool(1 << 20)
  const server = new Server(env, pool, memory, limits, handle, { encrypt, ...hooks }, errors.internalErrors)
  const { port } = await server.listen({ host, port: 0 })
  t.after(() => server.close())
  return { ...errors, server, memory, connect: () => rawClient(transport, port) }
}

interface Closing {
  readonly connection: ServerConnection
  readonly peer: RawEnd
  reply(reply: Reply | Promise<Reply>): void
}

const serverClosings: Record<string, (closing: Closing) => void> = {
  "a refused request": ({ reply }) => reply("close"),
  "a last response": ({ reply }) => reply({ ...answer, isLast: true }),
  "a handler that fails": ({ reply }) => reply(Promise.reject(new TypeError("the handler"))),
  "a time limit": ({ connection }) => connection.destroy(),
  "a lack of memory": ({ connection }) => connection.evict(),
  "the client's end": ({ peer }) => peer.socket.end(),
  "the client's reset": ({ peer }) => peer.reset(),
}

for (const transport of transports)
  for (const [cause, close] of Object.entries(serverClosings))
    test(`a ${transport} server survives a close by ${cause} at each position of a request`, async (t) => {
      const replies: Closing["reply"][] = []
      const { server, memory, connect, logged } = await served(t, transport, () => ({
        accepted: true,
        reply: new Promise((resolve) => replies.push(resolve)),
      }))
      for (const [bytes, at] of cuts) {
        const peer = await connect()
        const next = request(bytes)
        peer.socket.resume()
        await peer.write(Buffer.concat([request(), next.subarray(0, at)]))
        await until("the first request has arrived", () => replies.length > 0, quickly)
        const [connection] = server.connections
        await until("the part has arrived", () => (connection!.awaitedFrame?.receivedBytes ?? 0) === at, quickly)
        close({ connection: connection!, peer, reply: replies.shift()! })
        await peer.ended
        if (peer.socket.writable) peer.socket.end(Buffer.concat([next.subarray(at), request()]))
        await peer.closed
        await until("the server has forgotten the connection", () => server.connectionCount === 0, quickly)
        assert.deepEqual([replies.length, memory.used], [0, 0], `at byte ${at} of ${bytes}`)
      }
      assert.deepEqual(
        logged.map((stack) => stack.split("\n")[0]),
        cause === "a handler that fails" ? cuts.map(() => "TypeError: the handler") : [],
      )
    })

const clientClosings: Record<string, (connection: OpenConnection, peer: RawEnd) => void> = {
  "the program": (connection) => connection.close(),
  "a time limit": (connection) => connection.end("timed out", "did not respond"),
  "the server's end": (_, peer) => peer.socket.end(),
  "the server's reset": (_, peer) => peer.reset(),
}

async function negotiated(t: TestContext, transport: Transport) {
  const errors = recordedErrors()
  const server = await rawServer(transport)
  t.after(() => server.close())
  const context = await nodeTls.context({ ca }, false)
  const options = {
    ...{ env, clientId: "test", shared: new SharedReceiveBuffer(), pool: new BufferPool(1 << 20) },
    internalErrors: errors.internalErrors,
    security: transport === "TLS" ? { encrypt: (plain) => context.connect(plain, { host, verify: "host" }) } : {},
  } as const satisfies Parameters<typeof OpenConnection.open>[1]
  const versions = { errorCode: 0, apiKeys: [{ apiKey: apiVersions.key, minVersion: 0, maxVersion: 0 }] }
  /** Resolves when a request with the correlation id 1 waits for its response. */
  const connect = async () => {
    const [peer, connection] = await Promise.all([
      server.accepted(),
      OpenConnection.open({ host, port: server.port }, options),
    ])
    peer.socket.once("data", () => peer.write(Buffer.concat(encodeResponse(apiVersions, 3, 0, versions) as Buffer[])))
    await connection.negotiate(60_000)
    const result = connection.request(apiVersions, apiVersions.request.create(), 60_000).then(
      () => "answered",
      (error: Error) => error.message,
    )
    await once(peer.socket, "data")
    return { peer, connection, result }
  }
  return { ...errors, connect }
}

for (const transport of transports)
  for (const [cause, close] of Object.entries(clientClosings))
    test(`a ${transport} client survives a close by ${cause} at each position of a response`, async (t) => {
      const { connect, logged } = await negotiated(t, transport)
      for (const [bytes, at] of cuts) {
        const { peer, connection, result } = await connect()
        const response = frameOf(bytes, 1)
        let receivedBytes = 0
        const received = connection.received.bind(connection)
        connection.received = (count) => {
          received(count)
          receivedBytes += count
          // Within the read, Node.js still asks for the memory of the next one.
          if (receivedBytes === at) close(connection, peer)
        }
        if (at === 0) close(connection, peer)
        else await peer.write(response.subarray(0, at))
        await peer.ended
        if (peer.socket.writable) peer.socket.end(response.subarray(at))
        assert.match(await result, /^127\.0\.0\.1:\d+ /, `at byte ${at} of ${bytes}`)
        await peer.closed
      }
      assert.deepEqual(logged, [])
    })

test("a response of fewer bytes than any request is read, and an impossible length names its limit", async (t) => {
  const { connect } = await negotiated(t, "plain")
  const results = []
  for (const bytes of [frameOf(7, 1), Buffer.from([0, 0, 0, 3]), Buffer.from([0x7f, 0, 0, 0])]) {
    const { peer, result } = await connect()
    peer.socket.end(bytes)
    results.push((await result).replace(/^\S+ /, ""))
  }
  assert.match(results[0]!, /^sent an invalid response/)
  assert.deepEqual(results.slice(1), [
    "announced a response of 3 bytes, fewer than 4",
    "announced a response of 2130706432 bytes, more than 536870912",
  ])
})

const defect = (): never => {
  throw new TypeError("a defect")
}

/** Each throws for the second connection of a server. */
const defects: Record<string, { hooks?: ServerHooks; handle?: () => HandledRequest }> = {
  "its admission": { hooks: { admit: defect } },
  "its admission after a wait": { hooks: { admit: async () => defect() } },
  "its start": { hooks: { opened: defect } },
  "its reader": { hooks: { opened: (connection) => void (connection.wantsPooled = defect) } },
  "its identification": { hooks: { opened: (connection) => void (connection.identify = defect) } },
  "its cleanup": {
    hooks: { opened: (connection) => void connection.onClosed(defect) },
    handle: () => ({ reply: "close" }),
  },
  "its handler": { handle: defect },
  "its handler after a wait": { handle: () => ({ reply: Promise.resolve().then(defect) }) },
  "the sending of its response": { handle: () => ({ reply: { payloads: [{ length: 1 } as Buffer] } }) },
  "the release of its response": { handle: () => ({ reply: { ...answer, sent: defect } }) },
}

for (const transport of transports)
  for (const [place, { hooks, handle }] of Object.entries(defects))
    test(`an exception of a ${transport} connection in ${place} closes only that connection`, async (t) => {
      let isBroken = false
      const { server, memory, connect, internalErrors, broken } = await served(
        t,
        transport,
        () => (isBroken && handle !== undefined ? handle() : { reply: answer }),
        {
          admit: (...all) => (isBroken ? (hooks?.admit?.(...all) ?? true) : true),
          opened: (...all) => (isBroken ? hooks?.opened?.(...all) : undefined),
        },
      )
      const healthy = await connect()
      await healthy.write(request())
      await once(healthy.socket, "data")
      isBroken = true
      // A refused connection can end during the handshake.
      const peer = await connect().catch(() => undefined)
      peer?.socket.resume().write(request(100_000).fill(0, 8))
      peer?.socket.write(request())
      await peer?.ended
      peer?.socket.destroy()
      await until("the error is counted", () => internalErrors.count > 0, quickly)
      isBroken = false
      await healthy.write(request())
      assert.equal(String(await once(healthy.socket, "data")), "ok")
      assert.deepEqual([server.connectionCount, server.openByListener.get(""), memory.used, broken], [1, 1, 0, []])
      healthy.socket.destroy()
    })

test("a broken invariant in a connection stops the node", async (t) => {
  const { connect, broken } = await served(t, "plain", () => {
    invariant(false, "the log has a gap")
  })
  const peer = await connect()
  peer.socket.resume().end(request())
  await peer.closed
  assert.deepEqual(broken, ["the log has a gap"])
})

for (const transport of transports)
  test(`an exception of a ${transport} client's connection fails its requests, and is counted`, async (t) => {
    const { connect, logged } = await negotiated(t, transport)
    const { peer, connection, result } = await connect()
    connection.frame = defect
    peer.socket.end(frameOf(10, 1))
    assert.match(await result, /was closed because of an internal error/)
    assert.match(logged.join(), /^TypeError: a defect/)
  })
