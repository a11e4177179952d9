import assert from "node:assert/strict"
import { Console } from "node:console"
import { Writable } from "node:stream"
import { test } from "node:test"
import { pino } from "pino"
import winston from "winston"
import { inBrokerWorld } from "../programs/node/fixtures/broker-world.js"
import { ClientCore } from "./core.js"
import type { ClientLogger } from "./options/options.js"

const streamTo = (lines: string[]): Writable =>
  new Writable({
    write(chunk, _encoding, done) {
      lines.push(String(chunk))
      done()
    },
  })

/** Each writes its lines to the array. */
const loggers: Readonly<Record<string, (lines: string[]) => ClientLogger>> = {
  pino: (lines) => pino(streamTo(lines)),
  "a child of pino": (lines) => pino(streamTo(lines)).child({ part: "kafka" }),
  winston: (lines) => winston.createLogger({ transports: new winston.transports.Stream({ stream: streamTo(lines) }) }),
  console: (lines) => new Console(streamTo(lines)),
  "a function of the program": (lines) => ({
    warn: (message, fields) => void lines.push(JSON.stringify({ message, fields })),
  }),
}

for (const [name, create] of Object.entries(loggers)) {
  test(`the warning about a failed handler has its error, group and topic with ${name}`, () =>
    inBrokerWorld(async (t) => {
      await t.createTopic("orders")
      const lines: string[] = []
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, logger: create(lines) })
      await client.producer().send({ topic: "orders", value: "tea" })
      const stop = new AbortController()
      let calls = 0
      const handler = () => {
        if (++calls === 1) throw new Error("the card is declined")
        stop.abort()
      }
      await client
        .consumer({ group: "billing", topics: ["orders"], from: "earliest" })
        .run(handler, { signal: stop.signal, retry: { attempts: 2 } })
      const line = lines.find((each) => each.includes("a handler has failed")) ?? ""
      for (const field of [/the card is declined/, /groupId\W+billing/, /topic\W+orders/, /offset\W+0/])
        assert.match(line, field)
    }))

  test(`a percent sign in a message does not cost the fields with ${name}`, () =>
    inBrokerWorld(
      async (t) => {
        const lines: string[] = []
        await using client = new ClientCore(t.clients.env, { logger: create(lines) })
        client.cluster.env.log.log("warn", "the file caf%c3%a9 is 100%% missing", { topic: "orders" })
        await t.passTime(1)
        assert.match(lines[0]!, /the file caf.*a9 is 100.* missing/)
        assert.match(lines[0]!, /topic\W+orders/)
      },
      { notStarted: true },
    ))
}
