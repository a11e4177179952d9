import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientError } from "../../../client/errors.js"
import { storedOf, storingProblem } from "../../../client/http-problems.js"
import { Errors } from "../../../core/protocol/errors.js"
import { refusingStored } from "../../../core/sim/refused-answers.js"
import { GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { Gateway } from "../gateway.js"

const one = "/topics/t/messages"
const batch = `${one}/batch`
const lines = { headers: { "content-type": "application/x-ndjson" } }
const small = { valueText: "a" }
const large = { valueText: "x".repeat(1 << 20) }

const storedOfItems = (items: unknown) => (items as { error?: { stored: string } }[]).map(({ error }) => error?.stored)
const itemsOfLines = (text: string) => JSON.parse(`[${text.trim().replaceAll("\n", ",")}]`)

test("every refused request, message and line says that it is not stored", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const [path, body] of [
      [one, "{"],
      [one, large],
      [one, { partition: 1 }],
      ["/topics/none/messages", small],
      [batch, { messages: [large] }],
      [batch, { messages: [small, large], atomic: true }],
    ] as const)
      for (const headers of [{}, { "idempotency-key": "k" }])
        assert.equal((await g.post(path, body, { headers })).json.stored, "no", `${path} ${JSON.stringify(headers)}`)
    const { json } = await g.post(batch, { messages: [small, large] })
    assert.deepEqual(storedOfItems(json.results), [undefined, "no"])
    const { text } = await g.post(one, `{"value":""}\n{\n${JSON.stringify(large)}\n`, lines)
    assert.deepEqual(storedOfItems(itemsOfLines(text)), [undefined, "no", "no"])
    assert.equal((await g.get("/topics/none")).json.stored, undefined)
  }))

test("every request, message and line that may be stored says so, and its key prevents a second copy", () =>
  inGatewayWorld(
    async ({ t }) => {
      await t.createTopic()
      let errorCode: number = Errors.NOT_LEADER_OR_FOLLOWER
      const env = refusingStored(t.clients.env, () => errorCode)
      const gateway = new Gateway(env, { bootstrap: `${t.node.address}:9092`, version: "0", isOnLoopback: true })
      const g = new GatewayWorld(t, gateway)
      assert.equal((await g.post(one, small)).json.stored, "maybe")
      assert.deepEqual(storedOfItems(itemsOfLines((await g.post(one, '{"value":""}\n'.repeat(2), lines)).text)), [
        "maybe",
        "maybe",
      ])
      const withKey = { headers: { "idempotency-key": "k" } }
      assert.equal((await g.post(batch, { messages: [small, small] }, withKey)).json.stored, "maybe")
      errorCode = Errors.NONE
      const again = await g.post(batch, { messages: [small, small] }, withKey)
      assert.deepEqual([again.json.offsets, again.headers.get("idempotency-replayed")], [[3, 4], "true"])
      await gateway.close()
    },
    { virtualMsMax: 600_000 },
  ))

test("an error of a record that is or may be stored never advises to send it again", () => {
  for (const code of ["CLOSED", "BUFFER_FULL", "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "TIMED_OUT"])
    for (const stored of ["maybe", "yes"]) {
      const error = Object.assign(new ClientError(code, "failed", true), { stored })
      const problem = storingProblem(error)
      assert.equal(problem.body.stored, stored)
      assert.doesNotMatch(problem.body.remedy!, /nothing was done/)
      assert.deepEqual([storedOf(error), storedOf(problem)], [stored, stored])
    }
})
