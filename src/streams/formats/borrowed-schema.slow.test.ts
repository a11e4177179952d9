import assert from "node:assert/strict"
import { test } from "node:test"
import { type Topology, topology } from "../dsl/topology.js"
import { inVersionsWorld, named, out } from "./fixtures/versions-world.js"

const id = { name: "id", type: "int" }
const avro = { type: "record", name: "Row", fields: [id] }
const ids = [1, 2, 3, 4, 5, 6]

for (const [name, options] of Object.entries({ "no schema": {}, "no autoRegister": { avro, autoRegister: false } }))
  for (const kind of ["stream", "table"])
    test(`a codec with ${name} repartitions a ${kind}, and keys keep their partitions after a new schema`, () =>
      inVersionsWorld(async (w) => {
        const counting = (): Topology => {
          const [app, key, value] = [topology(), w.schema(options), w.schema(options)]
          const source = named("a", value, key)
          if (kind === "stream") app.stream(source).repartition({ value }).groupByKey().count().to(out)
          else
            app
              .table(source)
              .groupBy((row) => ({ key: row, value: 1 }), { key })
              .count()
              .to(out)
          return app
        }
        for (const round of [1, 2]) {
          const pairs = ids.map((id) => [{ id: kind === "table" ? id + 10 * round : id }, { id }] as const)
          await w.send(named("a", w.avro(id), w.avro(round === 1 ? id : { ...id, doc: "new" })), ...pairs)
          const { app } = await w.t.start("one", counting())
          assert.deepEqual(await w.results(), Object.fromEntries(ids.map((id) => [id, round])))
          await app.close()
        }
      }))

test("a repartition names the remedy if it finds no schema, and drops no field of a newer one", () =>
  inVersionsWorld(async (w) => {
    const build = (): Topology => {
      const app = topology()
      app
        .stream(named("a", out.codecs.value, w.schema({})))
        .repartition()
        .to(out)
      return app
    }
    const first = await w.t.start("one", build())
    assert.match(first.warnings.join(), /no schema for the keys .*`subject`/)
    await first.app.close()
    await w.send(named("a", out.codecs.value, w.avro(id)), [{ id: 1 }, 1])
    await w.t.start("one", build())
    const newer = w.avro(id, { name: "shop", type: "int", default: 0 })
    await w.send(named("a", out.codecs.value, newer), [{ id: 1, shop: 2 }, 1])
    await assert.rejects(w.results(), /would change/)
  }))
