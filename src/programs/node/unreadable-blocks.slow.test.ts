import assert from "node:assert/strict"
import { mediumBlockBytes } from "../../core/env/env.js"
import type { Inode } from "../../core/sim/inode.js"
import { checksOften, file, type Site, story, values } from "./fixtures/damaged-site.js"
import { states } from "./fixtures/loaded-cluster.js"

const keyBytes = 600
const diskOf = ({ t }: Site, id: number) => t.of(id).machine.disk

async function readable(site: Site, id: number): Promise<void> {
  const inode = () => diskOf(site, id).names.find(file) as Inode | undefined
  await site.t.until("the block is written again", () => inode()?.unreadable.size === 0 || undefined)
  await site.repaired()
}

for (const [when, wasRead] of [
  ["before it is checked", false],
  ["while it is sent", true],
] as const)
  story(
    `a leader with a block that is unreadable ${when} is repaired and keeps leading`,
    { keyBytes },
    async (site, t) => {
      const before = await states(t, 1)
      if (wasRead) await site.read()
      diskOf(site, 1).makeUnreadable(file, mediumBlockBytes)
      const beganMs = t.world.nowMs
      assert.deepEqual(await site.read(), values)
      assert.ok(t.world.nowMs - beganMs < 2000)
      await readable(site, 1)
      assert.deepEqual(await states(t, 1), before)
    },
  )

story("a search by time waits for the repair of an unreadable block", { keyBytes }, async (site, t) => {
  const index = 7
  const times: number[] = []
  for await (const record of site.client.consumer({ topics: ["t"], until: "latest" }))
    times.push(Number(record.timestamp))
  const search = () => site.client.admin().listOffsets([{ topic: "t", partition: 0, at: { timestamp: times[index]! } }])
  const before = await search()
  diskOf(site, 1).makeUnreadable(file, site.written.indexOf(values[index]!))
  assert.deepEqual(await search(), before)
  assert.ok(!t.hasLogged(/DiskError/))
  await readable(site, 1)
})

story("a follower whose last block is unreadable is copied again", { keyBytes, more: checksOften }, async (site, t) => {
  // Records that are still in the journal would be written to the block.
  await t.stop(2)
  await t.start(2, site.settings)
  await t.passTime(50_000)
  diskOf(site, 2).makeUnreadable(file, site.written.length - 1)
  await readable(site, 2)
})

story("a new follower gets the records of an unreadable block of its leader", { keyBytes }, async (site, t) => {
  await t.stop(3)
  diskOf(site, 1).makeUnreadable(file, mediumBlockBytes)
  await t.of(3).machine.restart().disk.removeDirectory("/data/t-0")
  await t.start(3, site.settings)
  await readable(site, 1)
})
