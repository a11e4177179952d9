import assert from "node:assert/strict"
import { once } from "node:events"
import { createRequire } from "node:module"
import { type AddressInfo, connect, createServer } from "node:net"
import { test } from "node:test"
import { NodeConnection } from "./connection.js"
import { loadNative } from "./native.js"
import { NodeNetwork } from "./network.js"
import { RegionBuffers } from "./region-buffers.js"

const native = loadNative()!

function congestionControlOf(fd: number) {
  const libc = createRequire(import.meta.url)(`@koromix/koffi-linux-${process.arch}`).load(null)
  const getsockopt = libc.func("int getsockopt(int fd, int level, int option, void *value, void *length)")
  const [tcp, congestion, name] = [6, 13, Buffer.alloc(16)]
  assert.equal(getsockopt(fd, tcp, congestion, name, Uint32Array.of(name.length)), 0)
  return name.toString().replaceAll("\0", "")
}

test("only a connection between equal addresses changes its congestion control", { skip: !native }, async (t) => {
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1")
  t.after(() => server.close())
  await once(server, "listening")
  for (const localAddress of ["127.0.0.1", "127.0.0.2"]) {
    const client = connect({ host: "127.0.0.1", port: (server.address() as AddressInfo).port, localAddress })
    t.after(() => client.destroy())
    const [socket] = await once(server, "connection")
    const ofSystem = congestionControlOf(socket._handle.fd)
    const connection = new NodeConnection(socket, native, new RegionBuffers())
    t.after(() => connection.destroy())
    assert.equal(congestionControlOf(socket._handle.fd), localAddress === "127.0.0.1" ? "reno" : ofSystem)
  }
})

test("only a listener on loopback changes its congestion control", { skip: !native }, async () => {
  const changed: string[][] = []
  for (const host of ["127.0.0.1", "0.0.0.0"]) {
    const useReno = (fd: number) => {
      native.useReno(fd)
      changed.push([host, congestionControlOf(fd)])
    }
    const listener = await new NodeNetwork({ ...native, useReno }, { log() {} }).listen({ host, port: 0 }, () => {})
    await listener.close()
  }
  assert.deepEqual(changed, [["127.0.0.1", "reno"]])
})
