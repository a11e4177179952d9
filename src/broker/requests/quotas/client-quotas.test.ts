import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyImage, quotaKey } from "../../metadata/image.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { partsOf, type QuotaEntity } from "../../../core/protocol/quotas.js"
import { accountsMax, ClientQuotas } from "./client-quotas.js"
import { ConnectionAccounts } from "./connection-accounts.js"
import { RequestMeter } from "./request-meter.js"

const key = "request_percentage"

function quotasFor(...entities: QuotaEntity[]) {
  const image = { ...emptyImage }
  for (const entity of entities.map(partsOf))
    image.quotas = image.quotas.set(quotaKey(entity, key), { entity, key, value: 10, remove: false })
  const quotas = new ClientQuotas({ monotonicMs: () => 0, wallMs: () => 0 }, () => image, 11_000)
  return { image, quotas, of: (user: string, clientId: string) => quotas.account(key, { user, clientId, ip: "::1" }) }
}

test("the most specific quota applies, and clients share it if they agree in the parts of its entity", () => {
  const order: QuotaEntity[] = [
    { user: "u", clientId: "c" },
    { user: "u", clientId: null },
    { user: "u" },
    { user: null, clientId: "c" },
    { user: null, clientId: null },
    { user: null },
    { clientId: "c" },
    { clientId: null },
  ]
  const { image, of } = quotasFor(...order)
  for (const entity of order) {
    assert.deepEqual(of("u", "c")?.rule.entity, entity)
    assert.equal(of("u", "c") === of("u", "other"), entity.clientId === undefined)
    assert.equal(of("u", "c") === of("other", "c"), entity.user === undefined)
    image.quotas = image.quotas.delete(quotaKey(partsOf(entity), key))
  }
  assert.equal(of("u", "c"), undefined)
})

test("many client ids replace unused accounts, and not those in use", () => {
  const { of } = quotasFor({ clientId: null })
  const [unused, used] = [of("u", "unused"), of("u", "used")]
  for (let id = 0; id < 3 * accountsMax; id++) of("u", id % 1000 === 0 ? "used" : String(id))
  assert.equal(of("u", "used"), used)
  assert.notEqual(of("u", "unused"), unused)
})

test("request time above the percentage mutes the connection, for one second at most", () => {
  const { quotas } = quotasFor({ user: "u" })
  const muted: number[] = []
  const connection = {
    state: {},
    identity: { principal: "User:u", address: "::1" },
    onClosed: () => () => {},
    mute: (ms: number) => void muted.push(ms),
  }
  const header = { api: metadata, apiKey: metadata.key, apiVersion: 12, correlationId: 0, clientId: null }
  const waits = [100, 20, 5000].map((busyMs) => {
    const meter = new RequestMeter(quotas, header, connection)
    meter.worked(-busyMs)
    return meter.end(0)
  })
  assert.deepEqual(waits, [0, 200, 1000])
  assert.deepEqual(muted, [200, 1000])
})

test("a connection's accounts follow changes of the quotas, of its client id and of the stored accounts", () => {
  const { image, quotas, of } = quotasFor({ clientId: null })
  const connection = { state: {}, identity: { principal: "User:u", address: "::1" }, onClosed: () => () => {} }
  const accountOf = (clientId: string) => ConnectionAccounts.of(quotas, connection, clientId).get(key)
  assert.equal(accountOf("a"), of("u", "a"))
  assert.equal(accountOf("b"), of("u", "b"))
  const dropped = accountOf("b")
  for (let count = 0; count <= accountsMax; count++) of("u", `other ${count}`)
  assert.ok(accountOf("b") === of("u", "b") && accountOf("b") !== dropped)
  image.quotas = emptyImage.quotas
  assert.equal(accountOf("b"), undefined)
})
