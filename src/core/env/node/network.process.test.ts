import assert from "node:assert/strict"
import { once } from "node:events"
import { subscribe } from "node:diagnostics_channel"
import { createRequire } from "node:module"
import { type AddressInfo, createServer, type Socket } from "node:net"
import { test } from "node:test"
import { descriptorOf } from "./internals.js"
import { loadNative } from "./native.js"
import { createNodeEnv } from "./index.js"

function hasNoDelay(fd: number): boolean {
  const libc = createRequire(import.meta.url)(`@koromix/koffi-linux-${process.arch}`).load(null)
  const getsockopt = libc.func("int getsockopt(int fd, int level, int option, void *value, void *length)")
  const [tcp, noDelay, value] = [6, 1, Buffer.alloc(4)]
  assert.equal(getsockopt(fd, tcp, noDelay, value, Uint32Array.of(value.length)), 0)
  return value.readInt32LE() !== 0
}

test("a connection that Ottla opens sends small writes at once", { skip: !loadNative() }, async (t) => {
  const server = createServer({ pauseOnConnect: true }, (socket) => t.after(() => socket.destroy()))
  t.after(() => server.close())
  await once(server.listen(0, "127.0.0.1"), "listening")
  let fd = -1
  subscribe("net.client.socket", (message) => {
    const { socket } = message as { socket: Socket }
    socket.prependOnceListener("connect", () => (fd = descriptorOf(socket)!))
  })
  const { port } = server.address() as AddressInfo
  const connection = await createNodeEnv().network.connect({ host: "127.0.0.1", port })
  t.after(() => connection.destroy())
  assert.ok(hasNoDelay(fd))
})
