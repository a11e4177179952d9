import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { topic } from "./fixtures/mirror-site.js"
import { type Site, stop, tiered, tiering, withSites } from "./fixtures/mirror-stories.js"

/** Only the object store of the first cluster has the offsets 1 and 2, and the record after them that differs. */
async function diverge(a: Site, b: Site): Promise<void> {
  await a.createTopic(1, tiered)
  await a.send(["0", "1", "2"])
  await a.offload()
  await b.follow(a)
  await stop(b)
  await a.send(["own"])
  await a.offload()
  await a.admin.deleteRecords([{ topic, partition: 0, before: 1n }])
  await b.admin.deleteRecords([{ topic, partition: 0, before: 3n }])
}

/** Runs `crash` after the broker has synced the partition's folder so often. */
function afterSyncs(site: Site, id: number, count: number, crash: () => void): void {
  const { disk } = site.machines.get(id)!.env
  const syncDirectory = disk.syncDirectory.bind(disk)
  let syncs = 0
  disk.syncDirectory = async (path) => {
    await syncDirectory(path)
    if (path !== `/data/${topic}-0`) return
    syncs++
    if (syncs === count) site.world.at(0, "crash", crash)
  }
}

test("a fail-back brings back trimmed records of a tiered log only if it is smaller than retention.bytes", async () => {
  for (const [limit, start] of [
    ["9000", 0],
    ["400", 1],
  ] as const)
    await withSites(
      async (a, b) => {
        await a.createTopic(1, tiered)
        await a.send(["0", "1", "2"])
        await a.offload()
        await b.follow(a)
        await stop(b)
        await a.set({ "retention.bytes": limit })
        await a.admin.deleteRecords([{ topic, partition: 0, before: 1n }])
        await a.follow(b, { failBack: true, accept: ["setting"] })
        assert.equal(await a.offset(0, -2), start)
      },
      { settings: tiering },
    )
})

for (const brokers of [1, 2])
  test(`a fail-back keeps the older remote records if the leader crashes while ${brokers === 1 ? "it" : "a follower"} truncates`, async () => {
    for (const syncs of byTier([1, 5], [1, 2, 3, 4, 5, 6, 7, 8]))
      await withSites(
        async (a, b) => {
          await diverge(a, b)
          const { leader } = a.partition(0)
          afterSyncs(a, brokers === 1 ? leader : 3 - leader, syncs, () => a.crash(leader))
          await a.mirror(b)
          await a.until("the crash", () => !a.nodes.has(leader))
          await a.world.sleep(3000)
          await a.start(leader)
          await a.catchUp(b, 0)
          assert.deepEqual(await a.offsets(), [1, 2, 3], `after ${syncs} syncs`)
        },
        { brokers, settings: tiering },
      )
  })
