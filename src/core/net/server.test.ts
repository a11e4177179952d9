import assert from "node:assert/strict"
import { test } from "node:test"
import type { Connection, Env, Receiver } from "../env/env.js"
import { BufferPool } from "../base/buffer-pool.js"
import { RequestMemory } from "./request-memory.js"
import { Server } from "./server.js"

/** A network on which the test opens connections to a listener by the listener's host. */
function wires() {
  const accepting = new Map<string, (connection: Connection) => void>()
  const network = {
    listen: async ({ host, port }: { host: string; port: number }, accept: (connection: Connection) => void) => {
      accepting.set(host, accept)
      return { host, port, close: async () => {} }
    },
  }
  const env = {
    network,
    clock: { monotonicMs: () => 0 },
    timers: { after: () => ({ cancel: () => {} }) },
  } as unknown as Env
  const request = (host: string) => {
    let receiver: Receiver | undefined
    const connection = {
      ...{ remoteAddress: "10.0.0.9", remotePort: 1, localPort: 9092, queuedBytes: 0 },
      receive: (its: Receiver) => {
        receiver = its
      },
      ...{ pause: () => {}, resume: () => {}, send: () => {}, end: () => {}, destroy: () => {} },
    }
    accepting.get(host)!(connection)
    const frame = Buffer.from([0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 0])
    receiver!.buffer().set(frame)
    receiver!.received(frame.length)
  }
  return { env, request }
}

test("a connection has the name of its listener, also if an IPv4 and an IPv6 listener have the same port", async () => {
  const { env, request } = wires()
  const seen: string[] = []
  const limits = {
    ...{ connectionsMax: 10, idleMs: 1000, frameMs: 1000 },
    ...{ frameBytesMax: 100, pipelinedRequestsMax: 10, inFlightBytesMax: 1000, queuedReplyBytesMax: 1000 },
  }
  const server = new Server(env, new BufferPool(0), new RequestMemory(1000), limits, (_frame, { listenerName }) => {
    seen.push(listenerName)
    return { reply: "none" }
  })
  await server.listen({ host: "127.0.0.1", port: 9092 }, "INTERNAL")
  await server.listen({ host: "::1", port: 9092 }, "CONTROLLER")
  request("127.0.0.1")
  request("::1")
  assert.deepEqual(seen, ["INTERNAL", "CONTROLLER"])
  await server.close()
})
