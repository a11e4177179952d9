import assert from "node:assert/strict"
import { test } from "node:test"
import { configTables, isSupported } from "../../core/config/config-tables.js"
import { watchedBroker } from "./fixtures/watched-broker.js"
import { createBroker, simulate } from "./index.js"
import { ignoredSettings } from "./settings.js"

test("a setting that the test broker would ignore causes a warning with the reason", async () => {
  for (const [name, value, reason] of [
    ["listeners", "PLAINTEXT://127.0.0.1:9092", /option port/],
    ["log.dirs", "/tmp/data", /option storage/],
    ["ottla.audit.log.dir", "/tmp/audit", /option storage/],
    ["node.id", 7, /option brokers/],
    ["ssl.keystore.location", "broker.pem", /option tls/],
    ["listener.name.plaintext.ssl.client.auth", "required", /option tls/],
    ["sasl.enabled.mechanisms", "PLAIN", /option users/],
    ["metric.reporters", "x.Reporter", /no effect in this version/],
    ["ottla.http.body.bytes.max", 4096, /http: true/],
  ] as const) {
    await using watched = await watchedBroker({ settings: { [name]: value } })
    assert.match((await watched.warningsAfter(0)).join(), new RegExp(`settings: ${name}: .*${reason.source}`))
  }
})

test("an address of the HTTP API that the test broker cannot serve is refused", async () => {
  for (const address of ["https://127.0.0.1:0", "http://example.invalid:0"])
    await assert.rejects(createBroker({ settings: { "ottla.http.listeners": address } }), /only http:/)
  const settings = { "ottla.http.listeners": "http://127.0.0.1:0" }
  await assert.rejects(createBroker({ http: false, settings }), /leave one of them out/)
  await assert.rejects(createBroker({ http: "yes" as never }), /http: yes is not a port number/)
  await assert.rejects(
    simulate({ settings }, async () => {}),
    { name: "ConfigError", message: /simulate: settings: ottla.http.listeners/ },
  )
})

test("every setting that has no effect in a server is reported", () => {
  const uses = { hasHttp: true, hasUsers: true, hasFiles: true, brokers: 1 }
  for (const { name } of configTables.broker)
    if (!isSupported(name)) assert.match(ignoredSettings({ [name]: "1" }, uses).join(), /no effect/, name)
})

test("settings that only repeat what the test broker does cause no warning", async () => {
  const settings = { "node.id": 1, "process.roles": "broker,controller", "ottla.http.listeners": "" }
  const watched = await watchedBroker({ settings })
  await using broker = watched.broker
  assert.deepEqual(await watched.warningsAfter(0), [])
  assert.throws(() => broker.httpUrl, { name: "ConfigError", message: /http: true/ })
})
