import assert from "node:assert/strict"
import { test } from "node:test"
import { inQuorumWorld } from "./fixtures/quorum-world.js"

/** Lets a follower's own snapshot continue at this disk operation of its catching up. False: there are fewer. */
async function raceAt(operation: number): Promise<boolean> {
  let left = operation
  await inQuorumWorld({ voters: 3 }, async (quorum) => {
    await quorum.start()
    const leader = await quorum.elected()
    const follower = quorum.nodes.find((node) => node !== leader)!
    await quorum.replicate()
    quorum.isolate(follower.id)
    for (let round = 0; round < 3; round++) {
      const end = leader.append(quorum.nextValue())!
      await quorum.until("a commit", () => leader.committedOffset >= end)
      await leader.takeSnapshot()
    }

    let resume!: () => void
    follower.node.env.disk.freeBytes = () =>
      new Promise((resolve) => (resume ??= () => resolve({ free: 2 ** 30, total: 2 ** 30 })))
    const own = follower.takeSnapshot().catch((error) => error)
    follower.node.disk.intercept = () => void (--left === 0 && resume())
    quorum.network.heal()
    await quorum.until("the leader's snapshot", () => follower.snapshot !== undefined)
    follower.node.disk.intercept = undefined
    resume()
    assert.ifError(await own)

    await quorum.replicate()
    follower.crash("power", true)
    await follower.start()
    await quorum.replicate()
    assert.deepEqual(follower.committedValues, leader.committedValues)
  })
  return left <= 0
}

test("a follower takes the leader's snapshot at any moment of writing its own", async () => {
  let operation = 1
  while (await raceAt(operation)) operation++
  assert.ok(operation > 5, `only ${operation} moments were tried`)
})
