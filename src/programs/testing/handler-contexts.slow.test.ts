import assert from "node:assert/strict"
import { test } from "node:test"
import { inspect } from "node:util"
import { createBroker } from "./index.js"
import { callOf, type HandlerContext } from "../../client/handlers/call.js"

for (const kind of ["consumer", "queue"] as const)
  for (const options of [{}, { timeout: "1m" }] as const)
    test(`${kind} ${inspect(options)}: a context is a plain object that a wrapper can copy, extend and change`, async () => {
      await using broker = await createBroker({ topics: { in: 1 } })
      await broker.produce("in", "x")
      const config = { group: "g", topics: ["in"], from: "earliest" } as const
      const reader = kind === "queue" ? broker.client().queue(config) : broker.client().consumer(config)
      const context = await new Promise<HandlerContext>((resolve) => reader.run((_, given) => resolve(given), options))
      assert.equal(Object.getPrototypeOf(context), Object.prototype)
      assert.deepEqual(Object.keys(context), ["attempt", "signal", ...(kind === "queue" ? ["later"] : [])])
      assert.ok(inspect(context).length < 200)
      for (const copy of [{ ...context, log: 1 }, Object.create(context), new Proxy(context, {})]) {
        assert.ok(copy.signal instanceof AbortSignal && copy.signal === context.signal)
        assert.deepEqual([copy.attempt, callOf(copy)?.run.group], [1, "g"])
      }
      const { signal } = new AbortController()
      assert.equal(Object.assign(context, { signal }).signal, signal)
    })
