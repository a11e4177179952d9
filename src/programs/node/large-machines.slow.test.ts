import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import type { ClusterWorld } from "./fixtures/cluster-world.js"
import { ids, otherThan } from "./fixtures/loaded-cluster.js"
import { cut, inWatchedCluster } from "./fixtures/watched-cluster.js"

/** Each broker leads one partition. */
const machinesWith = (brokers: number) => ({
  brokers,
  assignments: Array.from({ length: 3 * brokers }, (_, at) =>
    ids.map((_, nth) => ((at + nth) % 3) + 1 + 1000 * ((Math.floor(at / 3) + nth) % brokers)),
  ),
})

const faults: Record<string, (t: ClusterWorld, id: number) => unknown> = {
  freezes: (t, id) => t.of(id).machine.pause(20_000),
  "has syncs of 300 ms": (t, id) => (t.of(id).machine.disk.options.syncLatencyNs = { least: 3e8, spread: 0 }),
}

for (const [name, strike] of Object.entries(faults))
  for (let seed = 1; seed <= byTier(1, 8); seed++)
    test(`if the controller's machine ${name}, writes wait about as long with several brokers as with one (${seed})`, async (context) => {
      const longestWith = async (brokers: number): Promise<number> => {
        let longestMs = 0
        await inWatchedCluster(
          async (cluster, t) => {
            strike(t, cluster.controller)
            longestMs = (await cluster.watch(7000)).writeMs
          },
          { ...machinesWith(brokers), seed },
        )
        return longestMs
      }
      const [oneMs, severalMs] = [await longestWith(1), await longestWith(byTier(3, 4))]
      context.diagnostic(`${oneMs} and ${severalMs} ms`)
      assert.ok(severalMs <= 1.3 * oneMs, `${oneMs} and ${severalMs} ms`)
    })

test("the brokers of a machine that is cut off do not take each other for the cluster", () =>
  inWatchedCluster(async (cluster, t) => {
    const id = otherThan(cluster.controller)
    cut(t, id, ids)
    const { writeMs } = await cluster.watch(5000)
    assert.ok(writeMs < 2500, `${writeMs} ms`)
  }, machinesWith(2)))
