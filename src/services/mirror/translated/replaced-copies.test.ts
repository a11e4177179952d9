import assert from "node:assert/strict"
import { test } from "node:test"
import { World } from "../../../core/sim/world.js"
import { loadMirrorLinks } from "../exact/links.js"
import { Place } from "./fixtures/two-clusters.js"

await loadMirrorLinks()

test("a copy fails if a fail-back of the destination has replaced its records, and continues otherwise", () => {
  const world = new World(1)
  return world.run(async () => {
    const [origin, a, b] = [new Place(world, "origin"), new Place(world, "a"), new Place(world, "b")]
    await Promise.all([origin, a, b].map(({ cluster }) => cluster.start()))
    const topics = ["kept", "replaced"]
    const copy = async (topic: string, value: string): Promise<void> => {
      await origin.send(topic, [value])
      await a.eventually(async () => assert.equal((await a.values(topic)).at(-1), value))
    }
    const move = async ({ admin: { mirrors } }: Place, from: Place): Promise<void> => {
      await mirrors.create({ name: "exact", settings: { "bootstrap.servers": from.cluster.bootstrap } })
      await mirrors.start("exact", { topics, failBack: true })
      await mirrors.promote("exact")
    }
    for (const topic of topics) await origin.create(topic)
    await a.mirror("m", origin)
    for (const topic of topics) await copy(topic, "common")
    await move(b, a)
    await copy("replaced", "lost")
    for (const topic of topics) await b.send(topic, ["b1", "b2", "b3"])
    await move(a, b)
    await world.sleep(20_000)
    await origin.send("replaced", ["later"])
    await copy("kept", "later")
    await a.eventually(async () => {
      const { mirroredTopics } = await a.mirrors.describe("m")
      assert.match(String(mirroredTopics[1]!.partitions[0]!.problem), /has lost its records from offset 2 on/)
    })
  })
})
