import assert from "node:assert/strict"
import { test } from "node:test"
import { type Codec, json, string } from "../../client/typed/codecs.js"
import type { Stream } from "../dsl/stream.js"
import { type Topology, topology } from "../dsl/topology.js"
import { inVersionsWorld, type Loose, named, out, type VersionsWorld } from "./fixtures/versions-world.js"

type Keys = readonly [left: Codec<Loose>, right: Codec<Loose>]

const ids = [1, 2, 3, 4, 5, 6, 7, 8]
const allFound = Object.fromEntries(ids.map((id) => [id, "found"]))
const refusal = { code: "INCOMPATIBLE_KEYS", message: /of a-\d and .* of b-\d .*other bytes.*selectKey/ }

const written = (print: (id: number) => string): Codec<Loose> => ({ ...json(), encode: ({ id }) => print(id) })
const spaced = written((id) => `{"id": ${id}, "shop": 1}`)
const reversed = written((id) => `{"shop":1,"id":${id}}`)
const plain = (): Keys => [json(), json()]
const fields = ["id", "shop"].map((name) => ({ name, type: "int" }))
const withIds = (w: VersionsWorld): Keys => [
  w.schema({ avro: { type: "record", name: "Key", fields } }),
  w.schema({ avro: { type: "record", name: "Key", fields, "connect.name": "Key" } }),
]

async function fill(w: VersionsWorld, [left, right]: Keys, partitionOf?: (id: number) => number): Promise<void> {
  for (const to of [named("b", string, right), named("a", string, left)])
    for (const id of ids) {
      const record = await to.encode({ key: { id, shop: 1 }, value: "found" })
      await w.t.send(partitionOf === undefined ? record : { ...record, partition: partitionOf(id) })
    }
}

function joining([left, right]: Keys, rekey?: (value: unknown, key: Loose) => object): Topology {
  const app = topology()
  const read = (name: string, key: Codec<Loose>): Stream<Loose, Loose> => {
    const records = app.stream(named(name, string, key))
    return rekey === undefined ? records : records.selectKey(rekey)
  }
  read("a", left)
    .toTable({ order: "arrival" })
    .join(read("b", right).toTable({ order: "arrival" }), (_, row) => row)
    .to(out)
  return app
}

const story = (partitions: number) => ({ topics: { a: partitions, b: partitions, out: 1 } })

for (const [name, partitions, writers, readers] of [
  ["schema ids", 3, withIds, withIds],
  ["spaces", 3, (): Keys => [json(), spaced], plain],
  ["orders of fields", 3, (): Keys => [json(), reversed], plain],
  ["orders of fields in one partition", 1, (): Keys => [json(), reversed], plain],
] as const)
  test(`a new join of topics whose keys have other ${name} is refused until it builds the keys`, () =>
    inVersionsWorld(async (w) => {
      await fill(w, writers(w))
      for (const machine of ["one", "two"]) await assert.rejects(w.t.start(machine, joining(readers(w))), refusal)
      await w.t.start(
        "one",
        joining(readers(w), (_, { id, shop }) => ({ id, shop })),
      )
      assert.deepEqual(await w.results(), allFound)
    }, story(partitions)))

for (const [name, partitions, writers, readers, partitionOf] of [
  ["the same bytes", 3, plain, plain],
  ["other spaces in one partition", 1, (): Keys => [json(), spaced], plain],
  ["other schema ids in one partition", 1, withIds, withIds],
  ["other spaces, but a common partitioner", 3, (): Keys => [json(), spaced], plain, (id: number) => id % 3],
] as const)
  test(`a new join finds its rows if the keys have ${name}`, () =>
    inVersionsWorld(async (w) => {
      await fill(w, writers(w), partitionOf)
      await w.t.start("one", joining(readers(w)))
      assert.deepEqual(await w.results(), allFound)
    }, story(partitions)))

test("a join is not refused if both topics have each key in both forms", () =>
  inVersionsWorld(async (w) => {
    await fill(w, plain())
    await fill(w, [spaced, spaced])
    await w.t.start("one", joining(plain()))
    assert.deepEqual(await w.results(), allFound)
  }, story(3)))

test("keys that cannot be decoded or compared do not refuse a join", () =>
  inVersionsWorld(async (w) => {
    class Key {}
    const opaque = (): Codec<Loose> => ({ encode: () => "", decode: () => new Key() })
    await fill(w, [json(), spaced])
    await w.t.send({ topic: "a", key: "{", value: "" })
    await w.t.start("one", joining([json(), opaque()]), { onError: "skip" })
  }, story(3)))

test("a join that has run before is not refused", () =>
  inVersionsWorld(async (w) => {
    const { app } = await w.t.start("one", joining(plain()))
    await fill(w, [json(), spaced])
    assert.notDeepEqual(await w.results(), allFound)
    await app.close()
    await w.t.start("one", joining(plain()))
  }, story(3)))
