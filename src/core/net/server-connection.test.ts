import assert from "node:assert/strict"
import { test } from "node:test"
import type { Connection, Payload, Receiver } from "../env/env.js"
import { TurnShares } from "./turn-shares.js"
import { BufferPool } from "../base/buffer-pool.js"
import { SharedReceiveBuffer } from "./frame-reader.js"
import { RequestMemory } from "./request-memory.js"
import {
  type HandledRequest,
  type InboundFrame,
  type Reply,
  ServerConnection,
  waitingBytesMax,
} from "./server-connection.js"

/** The socket of a connection, controlled by the test. */
class Wire implements Connection {
  readonly remoteAddress = "10.0.0.9"
  readonly remotePort = 1
  readonly localPort = 2
  readonly sent: string[] = []
  readonly unsent: (() => void)[] = []
  queuedBytes = 0
  isPaused = false
  isEnded = false
  isDestroyed = false
  receiver!: Receiver

  receive(receiver: Receiver): void {
    this.receiver = receiver
  }
  pause(): void {
    this.isPaused = true
  }
  resume(): void {
    this.isPaused = false
  }
  send(payloads: readonly Payload[], sent?: () => void): void {
    assert.ok(!this.isEnded, "nothing is sent after the end")
    this.sent.push(Buffer.concat(payloads as Buffer[]).toString())
    if (sent !== undefined) this.unsent.push(sent)
  }
  end(): void {
    this.isEnded = true
  }
  destroy(): void {
    this.isDestroyed = true
  }

  /** Receives requests of eight letters each in one read. */
  request(...texts: string[]): void {
    const bytes = Buffer.concat(
      texts.map((text) => {
        const frame = Buffer.alloc(12)
        frame.writeInt32BE(8)
        frame.write(text.padEnd(8), 4)
        return frame
      }),
    )
    const target = this.receiver.buffer()
    target.set(bytes)
    this.receiver.received(bytes.length)
  }
}

function connected(
  limits: Partial<{ pipelinedRequestsMax: number; inFlightBytesMax: number }> = {},
  bytesMax = 1 << 20,
) {
  const wire = new Wire()
  const memory = new RequestMemory(bytesMax)
  const started: string[] = []
  const answers = new Map<string, (reply: Reply) => void>()
  const released: string[] = []
  /** Requests in capital letters are `accepted`, so later ones need not wait for their response. */
  const frames = new Map<string, InboundFrame>()
  const handle = (frame: InboundFrame): HandledRequest => {
    const text = frame.bytes.toString().trim()
    started.push(text)
    frames.set(text, frame)
    const reply = new Promise<Reply>((resolve) => answers.set(text, resolve))
    return { reply, accepted: text === text.toUpperCase() }
  }
  const connection = new ServerConnection(
    wire,
    new SharedReceiveBuffer(),
    new BufferPool(1 << 20),
    memory,
    new TurnShares({ soon() {} }),
    {
      frameBytesMax: 1000,
      pipelinedRequestsMax: limits.pipelinedRequestsMax ?? 100,
      inFlightBytesMax: limits.inFlightBytesMax ?? 100_000,
      queuedReplyBytesMax: 100_000,
    },
    { clock: { monotonicMs: () => 0, wallMs: () => 0 }, timers: { after: () => ({ cancel() {} }), soon() {} } },
    { report: (error: unknown) => assert.ifError(error) } as never,
    handle,
    () => {},
  )
  connection.start()
  const answer = async (text: string, reply?: Reply) => {
    answers.get(text)!(reply ?? { payloads: [Buffer.from(text)], sent: () => released.push(text) })
    await new Promise<void>((resolve) => setImmediate(resolve))
  }
  return { wire, memory, connection, started, released, frames, answer }
}

test("accepted requests overlap, and their responses are sent in order", async () => {
  const { wire, started, answer } = connected()
  wire.request("A", "B", "C")
  assert.deepEqual(started, ["A", "B", "C"])
  await answer("C")
  await answer("B")
  assert.deepEqual(wire.sent, [])
  await answer("A")
  assert.deepEqual(wire.sent, ["A", "B", "C"])
})

test("a request that is not accepted delays the requests behind it", async () => {
  const { wire, started, answer } = connected()
  wire.request("a", "B")
  assert.deepEqual(started, ["a"])
  await answer("a")
  assert.deepEqual(started, ["a", "B"])
})

test("a peer that has closed its side receives all responses before the connection is closed", async () => {
  const { wire, answer } = connected()
  wire.request("a", "b", "C")
  wire.receiver.ended()
  await answer("a")
  assert.ok(!wire.isEnded)
  await answer("b")
  assert.ok(!wire.isEnded)
  await answer("C")
  assert.deepEqual(wire.sent, ["a", "b", "C"])
  assert.ok(wire.isEnded)
})

test("the memory of requests is counted while they are processed and released once, however they end", async () => {
  const { wire, memory, answer } = connected()
  wire.request("A", "b", "c")
  assert.equal(memory.used, 16)
  await answer("A")
  assert.equal(memory.used, 8)
  wire.receiver.closed()
  assert.equal(memory.used, 0)
  await answer("b")
  assert.equal(memory.used, 0)
})

test("a request whose bytes are no longer needed is not counted while it waits for its response", async () => {
  const { wire, memory, frames, answer } = connected()
  wire.request("A", "B")
  frames.get("A")!.release()
  frames.get("A")!.release()
  assert.equal(memory.used, 8)
  await answer("B")
  await answer("A")
  assert.deepEqual(wire.sent, ["A", "B"])
  assert.equal(memory.used, 0)
  frames.get("B")!.release()
  assert.equal(memory.used, 0)
})

test("the resources of a reply are released once: when it is sent, or when the connection is closed", async () => {
  const { wire, released, answer } = connected()
  wire.request("A", "B", "C")
  await answer("B")
  await answer("A")
  assert.deepEqual(released, [])
  wire.unsent.shift()!()
  assert.deepEqual(released, ["A"])
  wire.receiver.closed()
  await answer("C")
  assert.deepEqual(released, ["A", "C"])
  // The network has sent a payload.
  wire.unsent.shift()!()
  assert.deepEqual(released, ["A", "C", "B"])
})

test("a reply that closes the connection does so after the replies before it, and discards those after it", async () => {
  const { wire, released, answer } = connected()
  wire.request("A", "B", "C")
  await answer("C")
  await answer("B", "close")
  assert.ok(!wire.isEnded)
  await answer("A")
  assert.deepEqual(wire.sent, ["A"])
  assert.ok(wire.isEnded)
  assert.deepEqual(released, ["C"])
})

test("the socket is not read while too many requests are being processed", async () => {
  const { wire, answer } = connected({ pipelinedRequestsMax: 2 })
  wire.request("A", "B")
  assert.ok(wire.isPaused)
  await answer("A")
  assert.ok(!wire.isPaused)
})

test("a connection that waits for the broker's memory limit continues when another one releases memory", async () => {
  const memory = new RequestMemory(16)
  const one = { woken: 0, memoryAvailable: () => one.woken++ }
  memory.take(16)
  assert.ok(memory.isFull)
  memory.wait(one)
  memory.release(8)
  assert.equal(one.woken, 1)
  memory.release(8)
  assert.equal(one.woken, 1)
})

test("a listener for the end of the connection is called once, and not after it was removed", () => {
  const { wire, connection } = connected()
  let ran = 0
  connection.onClosed(() => ran++)
  const takeBack = connection.onClosed(() => (ran += 10))
  takeBack()
  wire.receiver.closed()
  assert.equal(ran, 1)
  connection.onClosed(() => (ran += 100))
  assert.equal(ran, 101)
})

test("requests behind a slow one or on a muted connection pause only that connection", () => {
  for (const isMuted of [false, true]) {
    const { wire, memory, connection } = connected({ pipelinedRequestsMax: 1e6 }, 100)
    if (isMuted) connection.mute(1000)
    wire.request("slow", ...Array(waitingBytesMax / 8).fill("A"))
    assert.deepEqual([wire.isPaused, memory.isFull], [true, false])
  }
})

test("a connection is read again when its waiting requests have started", async () => {
  const { wire, answer } = connected({ pipelinedRequestsMax: 1e6 })
  wire.request("slow", ...Array(waitingBytesMax / 8).fill("A"))
  await answer("slow")
  assert.ok(!wire.isPaused)
})

for (const how of ["ended", "reset"])
  test(`Produce requests that wait for their turn start before a connection is ${how}`, () => {
    const { wire, started, connection } = connected()
    wire.request(...Array.from({ length: 90 }, (_, index) => `\0\0${index}`))
    assert.ok(started.length < 90)
    if (how === "ended") connection.ended()
    else connection.closed(new Error("ECONNRESET") as never)
    assert.equal(started.length, 90)
  })

test("the memory of a request is used again only if its handler cannot keep bytes of it", () => {
  const { wire, frames } = connected()
  const [fetch, syncGroup] = ["\0\x01A", "\0\x0eA"]
  wire.request(fetch, syncGroup)
  assert.deepEqual([frames.get(fetch)!.isReusable, frames.get(syncGroup)!.isReusable], [true, false])
})
