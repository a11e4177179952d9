import assert from "node:assert/strict"
import { test } from "node:test"
import { inLogWorld } from "../fixtures/log-world.js"
import { compactedWorld, KeyedLog } from "./fixtures/keyed-log.js"
import { sortInterrupted } from "./interrupted-replacement.js"

const name = (offset: number, rest: string) => `${String(offset).padStart(20, "0")}${rest}`

test("new segments are used only if all of their files were renamed", () => {
  const all = [name(0, ".log.swap"), name(0, ".index.swap"), name(50, ".log.swap")]
  assert.deepEqual(sortInterrupted(all), { useless: [], swapped: all })
  // Kafka renames the last of several segments first.
  assert.deepEqual(sortInterrupted([name(0, ".log.cleaned"), name(50, ".log.swap")]), {
    useless: [name(50, ".log.swap")],
    swapped: [],
  })
  assert.deepEqual(sortInterrupted([name(0, ".log.swap"), name(50, ".log.cleaned")]), {
    useless: [],
    swapped: [name(0, ".log.swap")],
  })
})

test("a replacement that Apache Kafka began is finished", () =>
  inLogWorld(async (t) => {
    const log = new KeyedLog(t, t.world.random.fork("records"), 4)
    await log.appendMany(60)
    const before = new Map(t.names().map((file) => [file, t.disk.peek(`${t.path}/${file}`)!]))
    await log.compact()
    const found = await log.found()
    await t.manager.close()
    // The first old segment was renamed already, and the others were not.
    const first = name(0, ".log")
    const { disk } = t.node.env
    for (const suffix of [".log", ".index", ".timeindex"])
      await disk.rename(`${t.path}/${name(0, suffix)}`, `${t.path}/${name(0, `${suffix}.swap`)}`)
    const file = await disk.open(`${t.path}/${first}.deleted`, { create: true })
    await file.write([before.get(first)!], 0)
    await file.close()
    await t.open()
    assert.equal(t.log.offlineReason, undefined)
    assert.deepEqual(await log.found(), found)
    assert.deepEqual(
      t.names().filter((each) => /swap|deleted/.test(each)),
      [],
    )
  }, compactedWorld))
