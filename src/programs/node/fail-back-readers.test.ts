import assert from "node:assert/strict"
import { test } from "node:test"
import type { ConsumerRecord } from "../../client/record.js"
import { loadLanguages } from "../../client/schema/languages.js"
import { linesOf } from "../../services/gateway/records/read-routes.js"
import { SchemaRecords } from "../../services/gateway/records/schema-records.js"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { clientOf } from "../../services/registry/in-process.js"
import { LazyStore, loadRegistryCode, RegistryMount } from "../../services/registry/mount.js"
import { RecordCheck } from "../../services/registry/record-check.js"
import { clusterAt, contentOf, optionsWith, planWith } from "../../streams/state/fixtures/state-world.js"
import { openLocalState } from "../../streams/state/local-state.js"
import { mirrorName, topic } from "./fixtures/mirror-site.js"
import { type Site, stop, withSites } from "./fixtures/mirror-stories.js"

await Promise.all([loadRegistryCode(), loadLanguages()])

function registryOf(site: Site) {
  const { env } = site.world.addNode(`${site.name}-registry`)
  const store = new LazyStore(env, { bootstrap: site.bootstrap })
  const mount = new RegistryMount(env, { store, caller: undefined, version: "", isAlone: true })
  const client = clientOf(mount)
  const register = (name: string) =>
    client.register(`${name}-value`, {
      schemaType: "AVRO",
      schema: JSON.stringify({ type: "record", name, fields: [{ name, type: "long" }] }),
    })
  return { env, mount, client, register }
}

test("after a fail-back, the registry, the HTTP API and the validation of records use the source's schemas", () =>
  withSites(async (a, b) => {
    const [first, second] = [registryOf(a), registryOf(b)]
    await a.createTopic(1)
    await first.register("common")
    await b.follow(a)
    await b.admin.mirrors.promote(mirrorName)
    await Promise.all([first.register("refund"), second.register("paid")])
    const record: ConsumerRecord = {
      topic,
      partition: 0,
      offset: 0n,
      timestamp: 0,
      key: null,
      value: Buffer.from([0, 0, 0, 0, 2, 14]),
      headers: [],
    }
    const records = new SchemaRecords(first.env.clock, first.mount)
    const decoded = async (): Promise<string> =>
      String(linesOf(await records.outputTexts([record], { value: "schema" })))
    const check = new RecordCheck(first.env, { bootstrap: a.bootstrap })
    const batch = buildBatch({ records: [{ key: null, value: record.value }] })
    const accepts = async (name: string): Promise<boolean> =>
      (await check.check(name, [{ part: "value", strategy: "TopicNameStrategy" }], batch)) === undefined
    assert.match(await decoded(), /"refund":7/)
    assert.ok(await accepts("refund"))
    await a.follow(b, { failBack: true })
    await a.world.sleep(2000)
    assert.match(await decoded(), /"paid":7/)
    assert.deepEqual([await accepts("refund"), await accepts("paid")], [false, true])
    assert.deepEqual(await first.client.subjects(), await second.client.subjects())
  }))

for (const way of ["read", "written"])
  test(`a stream store is restored again if a fail-back has replaced records that it has ${way}`, () =>
    withSites(async (a, b) => {
      const { env } = a.world.addNode("application")
      const plan = planWith(() => {}, { changelog: topic })
      const run = async (writes?: string): Promise<string[]> => {
        const cluster = clusterAt(env, a.machines.get(1)!.address, 9092)
        const state = await openLocalState(env, cluster, plan, optionsWith({ directory: "/state" }))
        const task = state.open(plan.subtopologies[0]!, 0)
        await task.restore()
        if (writes !== undefined) {
          task.bytes("s").put(writes, "")
          await a.send([writes])
          task.committed(new Map([[topic, await a.offset(0, -1)]]))
        }
        const keys = Object.keys(contentOf(task.bytes("s")))
        await state.close()
        return keys
      }
      await a.createTopic(1)
      await b.follow(a)
      await stop(b)
      if (way === "read") await a.send(["a1"])
      assert.deepEqual(await run(way === "written" ? "a1" : undefined), ["a1"])
      await b.send(["b1", "b2"])
      await a.follow(b, { failBack: true })
      assert.deepEqual(await run(), ["b1", "b2"])
    }))
