import assert from "node:assert/strict"
import { test } from "node:test"
import { type Codec, json } from "../../client/typed/codecs.js"
import { defaultCodec } from "../default-codec.js"
import type { Stream } from "../dsl/stream.js"
import { type Topology, topology } from "../dsl/topology.js"
import { tumbling } from "../dsl/windows.js"
import { inVersionsWorld, type Loose, named, out, type VersionsWorld } from "./fixtures/versions-world.js"

type Keep = (values: Stream<Loose, Loose>, options: { store: string; value?: Codec<Loose> | undefined }) => void

const source = named("a", json())
const same = (value: Loose): Loose => value
const add = (one: Loose, other: Loose): Loose => one + other
const sum: Keep = (values, options) => values.groupByKey().reduce(add, options).to(out)
const last: Keep = (values, options) => values.toTable(options).to(out)
const windowSum: Keep = (values, options) =>
  values
    .groupByKey()
    .windowedBy(tumbling("1000d", { grace: 0 }))
    .reduce(add, options)
    .toStream()
    .selectKey(() => "k")
    .to(out)

function version(keep: Keep, map?: typeof same, value?: Codec<Loose>): Topology {
  const app = topology()
  keep(map ? app.stream(source).mapValues(map) : app.stream(source), { store: "s", value })
  return app
}

async function leaveUnrecorded(w: VersionsWorld, first: Topology, value: unknown): Promise<void> {
  const { app } = await w.t.start("one", first)
  await w.send(source, ["k", value])
  await w.results()
  await app.close()
  await w.t.admin.deleteTopics(["app-ottla-codecs"])
}

for (const [name, keep, expected] of [
  ["reduce", sum, 105],
  ["windows", windowSum, 105],
  ["toTable", last, 5],
] as const)
  test(`unrecorded JSON behind a new function stops the application, and the remedy continues it: ${name}`, () =>
    inVersionsWorld(async (w) => {
      await leaveUnrecorded(w, version(keep), 100)
      // A start without records must not end the check.
      await (await w.t.start("one", version(keep, same))).app.close()
      const { app } = await w.t.start("one", version(keep, same), { onError: "skip" })
      await w.send(source, ["k", 5])
      await assert.rejects(w.results(), /store s .*value: json\(\)/)
      assert.equal((app.error as Loose).code, "INCOMPATIBLE_STATE")
      await w.t.start("one", version(keep, same, json()))
      assert.deepEqual(await w.results(), { k: expected })
    }))

for (const [name, codec, values] of [
  ["a string comes first", undefined, ["5", 6]],
  ["the operator names the codec", defaultCodec, [5, 6]],
] as const)
  test(`unrecorded strings that are valid JSON stay strings: ${name}`, () =>
    inVersionsWorld(async (w) => {
      await leaveUnrecorded(w, version(sum, same), "100")
      await w.t.start("one", version(sum, same, codec))
      for (const value of values) await w.send(source, ["k", value])
      assert.deepEqual(await w.results(), { k: "10056" })
    }))

const decimal = (scale: number) => ({ type: "bytes", logicalType: "decimal", precision: 10, scale })
const timestamp = (unit: string) => ({ type: "long", logicalType: `timestamp-${unit}` })

for (const [before, now, p] of [
  [decimal(2), decimal(4), Buffer.of(3, 0xe7)],
  [timestamp("millis"), timestamp("micros"), 1_769_853_600_000],
] as const)
  test(`rows without their schema are refused if a ${before.logicalType} has got another unit`, () =>
    inVersionsWorld(async (world) => {
      const rows = (type: Loose) =>
        named("a", world.schema({ avro: { type: "record", name: "Row", fields: [{ name: "p", type }] } }))
      const run = async (type: Loose, value?: Codec<Loose>) => {
        const app = topology()
        app
          .table(rows(type), { store: "s", value })
          .toStream()
          .mapValues(() => 1)
          .to(out)
        const instance = await world.t.start("a", app)
        await world.results()
        await instance.app.close()
      }
      await world.send(rows(before), ["k", { p }])
      await run(before, defaultCodec)
      await run(before)
      await assert.rejects(run(now), /another scale or unit at \/p/)
    }))
