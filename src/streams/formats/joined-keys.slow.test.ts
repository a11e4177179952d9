import assert from "node:assert/strict"
import { test } from "node:test"
import { type Codec, json, string } from "../../client/typed/codecs.js"
import { type Topology, topology } from "../dsl/topology.js"
import { inVersionsWorld, type Loose, named, out, type VersionsWorld } from "./fixtures/versions-world.js"

const ids = [1, 2, 3, 4, 5, 6, 7, 8]
const avro = { type: "record", name: "Key", fields: [{ name: "id", type: "int" }] }
const ofConnect = (w: VersionsWorld): Codec<Loose> => w.schema({ avro: { ...avro, "connect.name": "Key" } })
const withSpaces: Codec<Loose> = { ...json(), encode: ({ id }) => `{"id": ${id}}` }
const orders = named("a", json())
const allFound = Object.fromEntries(ids.map((id) => [id, "found"]))

function joining(key: Codec<Loose>, kind: "stream" | "foreign key" | "repartitioned" = "stream"): Topology {
  const app = topology()
  const rows = named("b", string, key)
  const table =
    kind === "repartitioned" ? app.stream(rows).repartition().toTable({ order: "arrival" }) : app.table(rows)
  const on = (id: number): object => ({ id })
  if (kind === "foreign key")
    app
      .table(orders)
      .leftJoin(table, (_, row) => row, { on })
      .to(out)
  else
    app
      .stream(orders)
      .selectKey(on)
      .leftJoin(table, (_, row) => row, { row: "current" })
      .to(out)
  return app
}

const fill = (w: VersionsWorld, key: Codec<Loose>): Promise<void> =>
  w.send(named("b", string, key), ...ids.map((id) => [{ id }, "found"] as const))

async function resultsOf(w: VersionsWorld, app: Topology): Promise<object> {
  await w.t.start("one", app)
  await w.results()
  await w.send(orders, ...ids.map((id) => [String(id), id] as const))
  return w.results()
}

for (const [name, options, kind] of [
  ["another text of the schema", { avro }, "stream"],
  ["no schema", {}, "stream"],
  ["a foreign key", { avro }, "foreign key"],
] as const)
  test(`a new join is refused until its keys have the schema id of the table: ${name}`, () =>
    inVersionsWorld(async (w) => {
      await fill(w, ofConnect(w))
      for (const machine of ["one", "two"])
        await assert.rejects(w.t.start(machine, joining(w.schema(options), kind)), /keys of b .*`id: 1`/)
      assert.deepEqual(await resultsOf(w, joining(w.schema({ ...options, id: 1 }), kind)), allFound)
    }))

test("a new join is refused until a table whose JSON keys have spaces is repartitioned", () =>
  inVersionsWorld(async (w) => {
    await fill(w, withSpaces)
    await assert.rejects(w.t.start("one", joining(json())), /keys of b .*repartition\(\)/)
    assert.deepEqual(await resultsOf(w, joining(json(), "repartitioned")), allFound)
  }))

test("with one partition, a join takes keys with other bytes", () =>
  inVersionsWorld(
    async (w) => {
      await fill(w, withSpaces)
      assert.deepEqual(await resultsOf(w, joining(json())), allFound)
    },
    { topics: { a: 2, b: 1, out: 1 } },
  ))

test("a join that has run before starts with a warning of keys with other bytes", () =>
  inVersionsWorld(async (w) => {
    const { app } = await w.t.start("one", joining(json()))
    await fill(w, withSpaces)
    await w.results()
    await app.close()
    assert.match((await w.t.start("one", joining(json()))).warnings.join(), /keys of b /)
  }))
