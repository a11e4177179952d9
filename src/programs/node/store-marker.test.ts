import assert from "node:assert/strict"
import { type Tiered, tiered } from "./fixtures/tiered-site.js"

const markerOf = ({ site }: Tiered): string => `${site.clusterId}/store.json`

async function filled(t: Tiered): Promise<void> {
  await t.write(10, 100)
  await t.allRemote()
}

/** Leaves the state of a version without markers. */
async function forgetMarker(t: Tiered): Promise<void> {
  assert.ok(t.bucket.objects.delete(markerOf(t)))
  await t.disk.unlink("/data/remote-store")
}

async function expectRefusal(t: Tiered): Promise<void> {
  await t.write(10, 100)
  await t.world.sleep(5000)
  assert.equal(t.bucket.objects.size, 0)
  assert.match((await t.describe()).problem ?? "", /is not the store of this cluster.*mount the store/)
}

for (const when of ["while the broker runs", "at a start", "at an upgrade"])
  tiered(`nothing is uploaded to an empty store that takes the place of the right one ${when}`, async (t) => {
    await filled(t)
    if (when === "at an upgrade") await forgetMarker(t)
    const right = [...t.bucket.objects]
    t.bucket.objects.clear()
    if (when !== "while the broker runs") await t.restart()
    await expectRefusal(t)
    for (const [key, bytes] of right) t.bucket.objects.set(key, bytes)
    await t.allRemote()
    await t.expectAllRecords()
    assert.ok(t.bucket.objects.has(markerOf(t)))
    await t.site.until("no problem is left", async () => (await t.describe()).problem === null)
  })

tiered("a read-only store without a marker is read, and has no problem", async (t) => {
  await filled(t)
  t.bucket.faults.refuseWrites = "denied"
  await t.restart(() => forgetMarker(t))
  await t.expectAllRecords()
  assert.equal((await t.describe()).problem, null)
})

tiered(
  "a store without segments needs its marker too, and an operator can create it",
  async (t) => {
    await filled(t)
    await t.site.until("all has expired", () => t.bucket.segments.length === 0)
    await t.restart(async () => t.bucket.objects.clear())
    await expectRefusal(t)
    t.bucket.objects.set(markerOf(t), Buffer.alloc(0))
    await t.site.until("segments are copied", () => t.bucket.segments.length > 0)
  },
  { settings: { "retention.ms": "30000" } },
)
