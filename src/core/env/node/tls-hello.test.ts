import assert from "node:assert/strict"
import { once } from "node:events"
import type { Socket } from "node:net"
import { PassThrough } from "node:stream"
import { test } from "node:test"
import { setImmediate as nextTurn } from "node:timers/promises"
import { awaitHello } from "./tls-hello.js"

const hello = Buffer.of(22, 3, 1, 0, 3, 1, 2, 3)

function waiting() {
  const socket = new PassThrough()
  const turns: (() => void)[] = []
  const ready = awaitHello(socket as unknown as Socket, () => new Promise((resolve) => turns.push(resolve)))
  return { socket, turns, ready }
}

test("a slow client takes a place only when its first record is complete, and no byte is lost", async () => {
  const { socket, turns, ready } = waiting()
  for (const byte of hello) {
    assert.equal(turns.length, 0)
    socket.write(Buffer.of(byte))
    await nextTurn()
  }
  socket.write(hello)
  assert.deepEqual([await Promise.race([ready, nextTurn("waits")]), turns.length], ["waits", 1])
  turns[0]!()
  await ready
  assert.deepEqual(socket.read(), Buffer.concat([hello, hello]))
})

test("a client that leaves during the wait is closed before its turn", async () => {
  const { socket, ready } = waiting()
  socket.end(hello)
  await ready
  assert.ok(socket.destroyed)
})

test("a waiting client is not read without limit", async () => {
  const { socket } = waiting()
  await Promise.all([once(socket, "pause"), socket.write(Buffer.concat([hello], 20_000))])
})

test("bytes of another protocol take no place", async () => {
  const { socket, turns, ready } = waiting()
  socket.write("GET /")
  await ready
  assert.deepEqual([turns, String(socket.read())], [[], "GET /"])
})
