import assert from "node:assert/strict"
import { test } from "node:test"
import { customLogin, type Mechanism } from "./custom-mechanism.js"
import { inWorld } from "./fixtures/stage.js"

test("the messages of an authentication provider begin with their length, and those of the broker do not", () =>
  inWorld(async ({ kafka }) => {
    let answer: string | undefined
    const custom: Mechanism = {
      mechanism: "own",
      authenticationProvider: (args) => ({
        async authenticate() {
          answer = await args.saslAuthenticate({
            request: { encode: () => Buffer.from("\0\0\0\x05hello") },
            response: { decode: (bytes) => bytes, parse: String },
          })
        },
      }),
    }
    const exchange = await customLogin(custom, kafka.logger()).begin({ host: "broker", port: 9092 })
    assert.equal(String(await exchange.next(undefined)), "hello")
    assert.equal(await exchange.next(Buffer.from("ok")), undefined)
    assert.equal(answer, "\0\0\0\x02ok")
  }))
