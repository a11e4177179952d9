import assert from "node:assert/strict"
import { test } from "node:test"
import { ca, host, rawServer, transports } from "../../net/fixtures/real-sockets.js"
import { deferred } from "../waiting.js"
import { NodeNetwork } from "./network.js"
import { parseSendQueues } from "./send-queue.js"
import { nodeTls } from "./tls.js"

test("bytes count as repeated after a time-out of the kernel, but not if the peer only does not read", () => {
  const row = (queue: string, timer: string, retransmissions: string, inode: number): string =>
    `   0: 0100007F:A1B2 0100007F:1B59 01 ${queue}:00000000 ${timer}:00000014 ${retransmissions}     0        0 ${inode} 2 0 20 4 30 10 -1`
  const table = [
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode",
    row("00000000", "02", "00000000", 1),
    row("00000020", "01", "00000000", 2),
    row("00000020", "01", "0000000A", 3),
    row("00100000", "04", "00000001", 4),
  ]
  const states = [...parseSendQueues(table.join("\n"))].map(([inode, { isRepeated }]) => `${inode} ${isRepeated}`)
  assert.deepEqual(states, ["2 false", "3 true", "4 false"])
})

for (const transport of transports)
  test(`${transport}: a connection knows the state of its bytes, and an abort resets it`, async (t) => {
    const server = await rawServer(transport)
    const accepted = server.accepted()
    const plain = await new NodeNetwork(undefined, { log() {} }).connect({ host, port: server.port })
    const context = await nodeTls.context({ ca }, false)
    const connection = transport === "plain" ? plain : await context.connect(plain, { host, verify: "host" })
    t.after(() => server.close())
    const [heard, closed] = [deferred(), deferred()]
    connection.receive({
      buffer: () => Buffer.alloc(1024),
      received: heard.resolve,
      ended() {},
      closed: closed.resolve,
    })
    const { socket, write } = await accepted
    await write(Buffer.from("x"))
    await heard.promise
    const ended = new Promise<NodeJS.ErrnoException | undefined>((resolve) => {
      for (const event of ["error", "_tlsError", "end"]) socket.resume().on(event, resolve)
    })
    assert.equal(plain.sentState!() !== undefined, process.platform === "linux")
    plain.abort!()
    connection.destroy()
    await closed.promise
    const error = await ended
    socket.destroy()
    assert.equal(error?.code, "ECONNRESET")
  })
