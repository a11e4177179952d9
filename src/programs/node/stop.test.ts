import assert from "node:assert/strict"
import { test } from "node:test"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"

const ids = [1, 2, 3]

/** The duration of the stop. */
async function stopping(t: ClusterWorld, stop: () => Promise<unknown>): Promise<number> {
  const fromMs = t.world.nowMs
  await stop()
  return t.world.nowMs - fromMs
}

for (const seed of [1, 2, 3, 4])
  test(`the nodes of a cluster can stop at the same time without waiting for each other, ${seed}`, () =>
    inClusterWorld(
      ids,
      async (t) => {
        await t.startAll({ "controller.quorum.voters": t.voters(ids) })
        const tookMs = await stopping(t, () => Promise.all(ids.map((id) => t.stop(id))))
        assert.ok(tookMs < 1500, `${tookMs} ms`)
      },
      { seed },
    ))

test("nodes that stop one after another do not wait for a quorum that is gone", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll({ "controller.quorum.voters": t.voters(ids) })
    for (const id of ids) {
      const tookMs = await stopping(t, () => t.stop(id))
      assert.ok(tookMs < 1500, `${tookMs} ms`)
    }
  }))

test("a stop waits for a quorum that listens and elects", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll({ "controller.quorum.voters": t.voters(ids) })
    // Two of three nodes are disconnected: nothing can be decided, but they listen.
    t.world.network.partition([[t.of(1).machine.name], [t.of(2).machine.name], [t.of(3).machine.name]])
    const tookMs = await stopping(t, async () => {
      const stopped = t.stop(1)
      await t.passTime(3000)
      t.world.network.heal()
      await stopped
    })
    assert.ok(tookMs >= 3000, `${tookMs} ms`)
  }))
