import assert from "node:assert/strict"
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { after, test } from "node:test"
import { fileURLToPath } from "node:url"
import { until } from "../../../verify/harness/until.js"
import { Streams, StreamsError, type StreamsConfig, topology } from "../index.js"
import { texts } from "../runtime/fixtures/topologies.js"
import { app, counts, options } from "./fixtures/counting.js"
import { keys, realBroker } from "./fixtures/real-broker.js"

const threadModule = new URL("./fixtures/counting.js", import.meta.url)
const folder = mkdtempSync(join(tmpdir(), "ottla-threads-"))
after(() => rmSync(folder, { recursive: true, force: true }))

const logger = { warn: () => {}, error: () => {} }
const create = (bootstrap: string, more: Partial<StreamsConfig> = {}, built = app) =>
  new Streams(built, { ...options, group: "app", bootstrap, threads: 2, threadModule, logger, ...more })

const shared = (streams: Streams) =>
  until("each thread runs two tasks", () => {
    const threads = streams.metrics().tasks.flatMap(({ thread, state }) => (state === "running" ? thread : []))
    return threads.sort().join() === "0,0,1,1"
  })

test("two threads share the tasks of one process, and metrics and queries cover both", async () => {
  await using broker = await realBroker()
  await using streams = create(broker.bootstrap, { stateDir: folder })
  await streams.start()
  await shared(streams)
  for (const key of [...keys, ...keys]) await broker.produce("visits", { key, value: "v" })
  await until("all are counted", () => streams.metrics().operators["visits-source"]?.received === 40)
  for (const key of keys) assert.equal(await streams.query(counts).get(key), 2)
  const found: string[] = []
  for await (const { key } of streams.query(counts).range()) found.push(key)
  assert.deepEqual(found, keys)
  assert.throws(() => streams.store(counts), { code: "STORE_ELSEWHERE" })
  const admin = broker.client().admin()
  const members = async () => {
    const [group] = await admin.describeStreamsGroups(["app"])
    return group!.error === undefined ? group!.members : assert.fail(group!.error)
  }
  const [first, second] = await members()
  assert.equal(first!.processId, second!.processId)
  await streams.close()
  assert.equal(streams.state, "closed")
  assert.deepEqual(await members(), [])
  assert.deepEqual(readdirSync(join(folder, "app")).sort(), ["0", "1"])
  assert.equal(
    (await admin.listGroupOffsets("app")).reduce((sum, { offset }) => sum + offset, 0n),
    40n,
  )
})

test("an error or the end of a worker stops the application with that error", async () => {
  for (const value of ["bad", "exit"]) {
    await using broker = await realBroker()
    await using streams = create(broker.bootstrap)
    const running = streams.run().catch((error: unknown) => error)
    await shared(streams)
    for (const key of keys) await broker.produce("visits", { key, value })
    const error = await running
    assert.ok(error instanceof StreamsError)
    assert.equal(streams.state, "failed")
    if (value === "exit") assert.match(error.message, /worker thread 1 has stopped: .*exit code 3/)
    else {
      const { code, cause, failure } = error
      assert.deepEqual(
        [code, String(cause), String(failure!.record!.value)],
        ["RECORD_FAILED", "RangeError: a bad visit", "bad"],
      )
    }
  }
})

test("a module that cannot be used is refused with the reason, before a broker is needed", async () => {
  await using broker = await realBroker()
  const other = topology()
  other.stream(texts("visits")).to(texts("copies"))
  const library = JSON.stringify(fileURLToPath(new URL("../index.js", import.meta.url)))
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const starting = `const { Streams, topology } = require(${library}); new Streams(topology(), { group: "a" })`
  const withoutOptions = `exports.app = require(${JSON.stringify(fileURLToPath(threadModule))}).app`
  assert.throws(() => create(broker.bootstrap, { threadModule: "./topology.js" }), /file URL or the absolute path/)
  const refused = (threadModule: string, message: RegExp) =>
    assert.rejects(create(broker.bootstrap, { threadModule }).start(), { code: "INVALID_CONFIG", message })
  await Promise.all([
    assert.rejects(create(broker.bootstrap, {}, other).start(), { code: "INVALID_TOPOLOGY", message: /differs/ }),
    refused(join(folder, "absent.mjs"), /Cannot find module.* must be a compiled file/s),
    refused(file("starts.cjs", starting), /creates an application in a worker thread/),
    refused(file("plain.cjs", withoutOptions), /export const options = \{ onError \}/),
  ])
})
