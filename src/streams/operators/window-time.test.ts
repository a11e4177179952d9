import assert from "node:assert/strict"
import { test } from "node:test"
import type { Windows } from "../dsl/windows.js"
import { decodeCommitMetadata, encodeCommitMetadata } from "../engine/commit-metadata.js"
import { hopping, session, sliding, string, testTopology, topic, topology, tumbling, unlimited } from "../index.js"
import { inAppWorld } from "../runtime/fixtures/app-world.js"

const events = topic("events", { key: string, value: string })
const counts = topic("counts", { key: string, value: string })
const noGrace = { grace: 0 }

function counting(windows: Windows) {
  const app = topology()
  app
    .stream(events)
    .groupByKey()
    .windowedBy(windows as Windows<"tumbling">)
    .count()
    .toStream()
    .map((count, { key, start }) => ({ key, value: `${count} from ${start}` }))
    .to(counts)
  return app
}

const [tumblings, sessions] = [tumbling(10, noGrace), session(10, noGrace)]

for (const windows of [tumblings, hopping(10, 5, noGrace), sliding(10, noGrace), sessions, unlimited()])
  test(`a record without a value neither counts in ${windows.kind} windows nor closes them`, async () => {
    const driver = testTopology(counting(windows))
    await driver.send(events, { key: "a", value: "one", timestamp: 1 })
    await driver.read(counts)
    await driver.restart()
    for (const timestamp of [1, 500]) await driver.send(events, { key: "a", value: null, timestamp })
    assert.deepEqual(await driver.read(counts), [])
    await driver.send(events, { key: "a", value: "two", timestamp: 1 })
    assert.match((await driver.read(counts))[0]!.value!, /^2 from/)
  })

for (const windows of [tumblings, sessions])
  test(`a ${windows.kind} window that 0.7 has left open still counts records without a value`, () =>
    inAppWorld({ topics: { events: 1, counts: 1 } }, async (t) => {
      const run = async (expected: string, ...records: [string | null, number][]): Promise<void> => {
        await t.send(...records.map(([value, timestamp]) => ({ topic: "events", key: "a", value, timestamp })))
        const { app } = await t.start("one", counting(windows))
        await t.until(expected, async () => (await t.values("counts")).at(-1) === expected)
        await app.close()
      }
      await run("1 from 100", ["one", 100])
      // 0.7 has committed only the required times.
      const [offset] = await t.admin.listGroupOffsets("app")
      const { partitionTime, times } = decodeCommitMetadata(offset!.metadata)
      const older = new Map([...times].filter(([name]) => !name.startsWith("+")))
      const metadata = encodeCommitMetadata({ partitionTime, times: older })
      await t.admin.alterGroupOffsets("app", [{ topic: "events", partition: 0, offset: offset!.offset, metadata }])
      await run("1 from 200", [null, 100], [null, 200], ["two", 200])
      await run("2 from 200", [null, 200], ["three", 200])
      assert.deepEqual(await t.values("counts"), ["1 from 100", "2 from 100", "1 from 200", "2 from 200"])
    }))
