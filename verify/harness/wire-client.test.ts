import assert from "node:assert/strict"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { type AddressInfo, createServer } from "node:net"
import { test } from "node:test"
import { WireClient } from "./wire-client.js"

test("a client that reuses its memory gets each response whole, also if it needs many reads", async (t) => {
  const server = createServer((socket) => socket.pipe(socket)).listen(0, "127.0.0.1")
  await once(server, "listening")
  const client = await WireClient.connect(
    { host: "127.0.0.1", port: (server.address() as AddressInfo).port },
    { reuseFrames: true },
  )
  t.after(() => {
    client.close()
    server.close()
  })
  for (const bytes of [10, 3_000_000, 20_000, 4]) {
    const frame = randomBytes(4 + bytes)
    frame.writeInt32BE(bytes)
    assert.ok((await client.requestEncoded([frame])).equals(frame.subarray(4)), `${bytes} bytes`)
  }
})
