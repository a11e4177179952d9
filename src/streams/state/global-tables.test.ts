import assert from "node:assert/strict"
import { test } from "node:test"
import { type Codec, json, string } from "../../client/typed/codecs.js"
import { topology } from "../dsl/topology.js"
import { inStateWorld, type StateWorld } from "./fixtures/state-world.js"

function useGlobalTable(w: StateWorld, value: Codec<unknown> = json()): void {
  const built = topology()
  built.globalTable({ name: "log", codecs: { key: string, value } }, { name: "g" })
  w.plan = built.plan("app")
}

/** The last byte of each key and value. */
const rowsOf = (w: StateWorld): string =>
  [...w.state.globalBytes("g")!.range("", undefined)].map(([key, value]) => `${key.at(-1)}=${value.at(-1)}`).join()

test("a global table has all partitions after it was loaded, is followed, and continues from its snapshot", () =>
  inStateWorld(async (w, t) => {
    const codec = json()
    let decoded = 0
    useGlobalTable(w, {
      ...codec,
      decode: async (bytes: Buffer) => {
        await t.passTime(10)
        decoded++
        return codec.decode(bytes)
      },
    })
    await w.log({ a: "1", c: "1" }, 0)
    await w.log({ b: "2" }, 1)
    await (await w.start({ directory: "/state" })).loadGlobalTables()
    assert.deepEqual([rowsOf(w), w.state.globalProgress.restored], ["a=1,b=2,c=1", 3])
    await w.log({ c: null }, 0)
    await t.passTime(1_000)
    assert.equal(rowsOf(w), "a=1,b=2")
    await w.state.close()
    await w.log({ b: "3" }, 1)
    await (await w.start({ directory: "/state" })).loadGlobalTables()
    assert.deepEqual([rowsOf(w), decoded], ["a=1,b=3", 4])
  }))

test("onError decides about a record of a global table that cannot be decoded", () =>
  inStateWorld(async (w) => {
    useGlobalTable(w)
    await w.log({ a: "{", b: "2" })
    await assert.rejects((await w.start()).loadGlobalTables(), { code: "RECORD_FAILED", message: /offset 0 of log-0/ })
    await w.state.close()
    await (await w.start({ onError: "skip" })).loadGlobalTables()
    assert.equal(rowsOf(w), "b=2")
  }))

test("the application stops if the topic of a loaded global table is created again", () =>
  inStateWorld(async (w, t) => {
    useGlobalTable(w)
    await w.log({ a: "1" })
    await (await w.start()).loadGlobalTables()
    await t.deleteTopic("log")
    await t.createTopic("log", 2)
    await t.passTime(10_000)
    assert.match(w.failures.splice(0).join(), /Start the application again, so that it loads the global table g/)
  }))

test("a loaded global table gets the rows of an added partition", () =>
  inStateWorld(async (w, t) => {
    useGlobalTable(w)
    await w.log({ a: "1" })
    await (await w.start()).loadGlobalTables()
    await w.client.admin().createPartitions([{ name: "log", count: 3 }])
    await w.log({ b: "2" }, 2)
    await t.passTime(w.client.cluster.options.metadataMaxAgeMs + 5_000)
    assert.equal(rowsOf(w), "a=1,b=2")
  }))
