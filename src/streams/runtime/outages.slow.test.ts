import assert from "node:assert/strict"
import { mock, test } from "node:test"
import { expiringIds, idExpiredMs } from "../../client/fixtures/expiring-ids.js"
import { type Codec, string } from "../../client/typed/codecs.js"
import { SchemaRegistryError } from "../../client/schema-errors.js"
import { topic } from "../../client/typed/topic.js"
import { topology } from "../dsl/topology.js"
import { inAppWorld, protocols, sessionTimeoutMs } from "./fixtures/app-world.js"
import { texts, wordCount } from "./fixtures/topologies.js"
import { Topics } from "./topics.js"

const topics = { lines: 2, counts: 1, copies: 1 }

/** Only the value "schema" needs the registry. "commit": it is encoded when the cache is flushed. */
function withRegistry(place: "decode" | "encode" | "commit" | "global", registry: { status: number }) {
  const checked = async <T>(value: T): Promise<T> => {
    if (registry.status !== 200 && String(value) === "schema") throw new SchemaRegistryError("no", registry.status)
    return value
  }
  const value: Codec<string> = {
    encode: async (text) => checked(Buffer.from(text)),
    decode: async (bytes) => checked(String(bytes)),
  }
  const typed = (name: string) => topic(name, { key: string, value })
  const built = topology()
  if (place === "decode") built.stream(typed("lines")).to(texts("copies"))
  else if (place === "encode") built.stream(texts("lines")).to(typed("copies"))
  else if (place === "global") built.globalTable(typed("lines"))
  else built.table(texts("lines"), { store: "last" }).toStream().to(typed("copies"))
  return built
}

const lines = ["first", "schema", "last"].map((value) => ({ topic: "lines", partition: 0, key: value, value }))

for (const place of ["decode", "encode", "commit"] as const)
  test(`an outage of the schema registry loses and repeats nothing: ${place}`, () =>
    inAppWorld({ topics }, async (t) => {
      const registry = { status: 503 }
      const { warnings } = await t.start("a", withRegistry(place, registry))
      await t.send(...lines)
      await t.broker.passTime(10_000)
      registry.status = 200
      await t.until("all are copied", async () => (await t.values("copies")).length >= 3)
      assert.deepEqual(await t.values("copies"), ["first", "schema", "last"])
      assert.match(warnings[0]!, /schema registry/)
    }))

test("an outage of the schema registry ends after taskTimeout, also while other records are committed", () =>
  inAppWorld({ topics, options: { taskTimeout: 5_000, commitInterval: 0 } }, async (t) => {
    const { app } = await t.start("a", withRegistry("decode", { status: 503 }))
    await t.send(...lines)
    t.sendSteadily(50)
    await t.until("it stops", () => app.state === "failed", 10_000)
    assert.match(String(app.error), /taskTimeout = 5000 ms.*SchemaRegistryError/)
  }))

test("a global table waits for the schema registry, at most for taskTimeout", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...lines)
    const registry = { status: 503 }
    const built = withRegistry("global", registry)
    const { app, warnings } = await t.start("a", built)
    await assert.rejects(t.create("b", built, { taskTimeout: 5_000 }).app.run(), { code: "TIMED_OUT" })
    await (await t.start("c", built)).app.close()
    assert.equal(app.state, "restoring")
    registry.status = 200
    await t.until("it runs", () => app.state === "running")
    assert.match(warnings.join(), /schema registry/)
  }))

test("a refusal of the schema registry stops the application at once", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...lines)
    const { app, warnings } = t.create("a", withRegistry("decode", { status: 401 }))
    await assert.rejects(app.run(), { message: /cannot decode/ })
    assert.deepEqual(warnings, [])
  }))

for (const groupProtocol of protocols) {
  for (const processingGuarantee of ["exactly_once", "at_least_once"] as const)
    test(`${groupProtocol}, ${processingGuarantee}: close takes less than 25 seconds without brokers`, () =>
      inAppWorld({ topics, options: { groupProtocol, processingGuarantee, commitInterval: 20_000 } }, async (t) => {
        const { app, node } = await t.start("a", wordCount())
        await t.sendLines(5)
        await t.broker.passTime(28_000)
        await t.sendLines(5)
        await t.broker.passTime(500)
        t.broker.world.network.cutLink(node.name, t.broker.node.name)
        // The deletion of processed records is now in progress.
        await t.broker.passTime(3_000)
        const starting = t.create("b", wordCount())
        t.broker.world.network.cutLink("b", t.broker.node.name)
        const started = assert.rejects(starting.app.start())
        await t.broker.passTime(100)
        const startMs = t.nowMs
        await Promise.all([app.close(), starting.app.close(), started])
        assert.ok(t.nowMs - startMs < 24_000, `${t.nowMs - startMs} ms`)
      }))

  test(`${groupProtocol}: a process says once that a killed one still has the tasks`, () =>
    inAppWorld({ topics, options: { groupProtocol } }, async (t) => {
      const logged: string[] = []
      const logger = { info: (line: string) => void (/no active task/.test(line) && logged.push(line)) }
      const { node } = await t.start("a", wordCount(), { logger })
      await t.broker.passTime(10_000)
      assert.equal(logged.length, 0)
      node.crash("kill")
      const next = await t.start("b", wordCount(), { logger })
      await t.shared([next], 4)
      // A classic group gives no assignment before the session has ended.
      assert.equal(logged.length, groupProtocol === "streams" ? 1 : 0)
    }))
}

test("an idle application continues after its transactional id has expired", () =>
  inAppWorld({ topics, settings: expiringIds }, async (t) => {
    const { warnings } = await t.start("a", withRegistry("decode", { status: 200 }))
    await t.broker.passTime(idExpiredMs)
    await t.send(...lines)
    await t.until("all are copied", async () => (await t.values("copies")).length >= 3)
    assert.deepEqual(await t.values("copies"), ["first", "schema", "last"])
    assert.match(warnings.join(), /is dropped/)
  }))

test("a leader that stands still while it assigns the tasks joins again", () =>
  inAppWorld({ topics, options: { groupProtocol: "classic" } }, async (t) => {
    await t.sendLines(10)
    const { app, node } = t.create("a", wordCount())
    const { create } = Topics.prototype
    const creating = mock.method(Topics.prototype, "create", function (this: Topics, withinMs: number) {
      creating.mock.restore()
      node.pause(2 * sessionTimeoutMs)
      return create.call(this, withinMs)
    })
    await app.start()
    await t.counted()
    assert.equal(Topics.prototype.create, create)
  }))
