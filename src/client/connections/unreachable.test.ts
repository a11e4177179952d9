import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import type { Connection } from "../../core/env/env.js"
import { ClientCore } from "../core.js"

const closes = (connection: Connection) => connection.end()
const says = (bytes: string) => (connection: Connection) => {
  connection.receive({ buffer: () => Buffer.alloc(1024), received: () => {}, ended: () => {}, closed: () => {} })
  connection.send([Buffer.from(bytes, "latin1")])
}

/**
 * What listens at the address that a client has, and the error that the client reports. `ADDRESS` stands for the
 * address.
 */
const places: Readonly<
  Record<string, readonly [accept: ((connection: Connection) => void) | undefined, RegExp, string?]>
> = {
  "nothing listens": [undefined, /ADDRESS: nothing listens there/],
  "a web server listens": [
    says("HTTP/1.1 400 Bad Request\r\n\r\n"),
    /ADDRESS: the server there is not a Kafka broker: it speaks HTTP/,
  ],
  "a TLS listener listens": [
    says("\x15\x03\x03\x00\x02\x02\x50"),
    /ADDRESS requires TLS, but TLS is not configured/,
    "TLS_FAILED",
  ],
  "a listener closes the connection": [closes, /ADDRESS: the connection was closed before a response .* TLS listener/],
  "a listener does not respond": [
    says(""),
    /ADDRESS: it (accepted a connection but did not respond|did not respond to \w+) within/,
  ],
}

for (const [name, [accept, reason, finalCode]] of Object.entries(places))
  test(`if ${name} at the address of a broker, all calls fail in time with an error that says so`, () =>
    inBrokerWorld(async (t) => {
      const port = 7000
      if (accept !== undefined) await t.node.env.network.listen({ host: t.node.address, port }, accept)
      const expected = new RegExp(reason.source.replace("ADDRESS", `${t.node.address}:${port}`))
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${port}`, requestTimeout: 2_000 })
      const limits = { maxBlock: 5_000 }
      const reads = { ...limits, topics: ["t"] }
      const { clock } = t.clients.env
      for (const [code, call] of [
        ["CONNECTION_FAILED", () => client.admin({ timeout: "5s" }).listTopics()],
        ["TIMED_OUT", () => client.producer(limits).send({ topic: "t", value: "v" })],
        ["TIMED_OUT", () => client.consumer(reads).poll()],
        ["TIMED_OUT", () => client.consumer({ ...reads, group: "g", from: "latest" }).poll()],
      ] as const) {
        const beganMs = clock.monotonicMs()
        await assert.rejects(call(), { code: finalCode ?? code, message: expected })
        assert.ok(clock.monotonicMs() - beganMs < 8_000, `it took ${clock.monotonicMs() - beganMs} ms`)
      }
      await client.close()
    }))
