import assert from "node:assert/strict"
import { test } from "node:test"
import { shrinkUnitBytes } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import type { Inode } from "../../../core/sim/inode.js"
import type { SimulatedNode } from "../../../core/sim/node.js"
import { simulate } from "../../../core/sim/world.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld } from "../fixtures/log-world.js"
import { type RemovalHome, type RemovalLimits, Removals } from "./removals.js"

const limits: RemovalLimits = { stepBytes: 100, pauseMs: 1000, lagMsMax: 10_500 }
const fileBytes = 350
const allSteps = [300, 200, 100, 0]
const [first, second] = ["/d/0.log.deleted", "/d/1.log.deleted"]

/** Returns the sizes to which the file is shortened from now on. */
function watchSizes(node: SimulatedNode, path: string): number[] {
  const inode = node.disk.names.find(path) as Inode
  const sizes: number[] = []
  const truncate = inode.truncate.bind(inode)
  inode.truncate = (size: number): void => {
    sizes.push(size)
    truncate(size)
  }
  return sizes
}

class Site {
  readonly space = { lacksSpace: false, isAlmostFull: false }
  readonly removals: Removals

  constructor(readonly node: SimulatedNode) {
    const home: RemovalHome = { env: node.env, space: this.space, failureReason: undefined, watched: (run) => run() }
    this.removals = new Removals(home, limits)
  }

  async write(path: string, bytes: number = fileBytes): Promise<number[]> {
    const { disk } = this.node.env
    await disk.makeDirectory("/d")
    const file = await disk.open(path, { create: true })
    await file.writeAndSync([Buffer.alloc(bytes, 1)], 0)
    await Promise.all([file.close(), disk.syncDirectory("/"), disk.syncDirectory("/d")])
    return watchSizes(this.node, path)
  }

  wait(ms: number): Promise<void> {
    return pause(this.node.env.timers, ms)
  }

  expectLeft(...paths: string[]): void {
    assert.deepEqual(
      this.node.disk.paths().filter((path) => path.includes(".log")),
      paths,
    )
    assert.equal(this.node.disk.openFiles, 0)
  }
}

function rule(name: string, scenario: (t: Site) => Promise<void>): void {
  test(name, async () => {
    for (let seed = 1; seed <= 3; seed++) await simulate(seed, (world) => scenario(new Site(world.addNode("a"))))
  })
}

rule("large files are freed after the delay, one at a time, and small ones do not wait for them", async (t) => {
  const sizes = [await t.write(first), await t.write(second), await t.write("/d/2.log", limits.stepBytes)]
  t.removals.removeFiles([first, second, "/d/2.log"], 1000)
  await t.wait(2500)
  assert.deepEqual(sizes.flat(), [300, 200])
  assert.equal(t.node.disk.peek("/d/2.log"), undefined)
  await t.wait(7000)
  assert.deepEqual(sizes, [allSteps, allSteps, []])
  t.expectLeft()
})

rule("a file that is open keeps its bytes", async (t) => {
  await t.write(first)
  const reader = await t.node.env.disk.open(first, { readOnly: true })
  t.removals.removeFolder("/d", 0)
  await t.wait(5000)
  assert.equal(await reader.size(), fileBytes)
  await reader.close()
  t.expectLeft()
})

rule("a file with another link keeps its bytes", async (t) => {
  const sizes = await t.write(first)
  const { names } = t.node.disk
  names.add(names.place("/backup.log")!, names.find(first)!)
  t.removals.removeFolder("/d", 0)
  await t.wait(5000)
  assert.deepEqual(sizes, [])
  t.expectLeft("/backup.log")
})

rule("a power cut gives no name back to a shortened file", async (t) => {
  const sizes = await t.write("/d/0.log")
  t.removals.removeFolder("/d", 0)
  for (let ms = 0; sizes.length === 0 && ms < 500; ms++) await t.wait(1)
  t.node.crash("power", { keepNames: 0, keep: 1 })
  assert.deepEqual(sizes, [300])
  t.expectLeft()
})

rule("a file is not shortened if the sync of its folder fails", async (t) => {
  const sizes = await t.write(first)
  t.node.disk.failNextSync("/d")
  t.removals.removeFiles([first], 0)
  await t.wait(500)
  assert.deepEqual(sizes, [])
  t.expectLeft()
})

for (const state of ["lacksSpace", "isAlmostFull"] as const)
  rule(`when space gets short, all files are freed at once: ${state}`, async (t) => {
    const sizes = [await t.write(first), await t.write(second)]
    t.removals.removeFiles([first, second], 0)
    await t.wait(500)
    t.space[state] = true
    await t.wait(limits.pauseMs)
    assert.deepEqual(sizes.flat(), [300])
    t.expectLeft()
  })

rule("deletions that fall behind are done at once", async (t) => {
  const sizes = [await t.write(first, 5000), await t.write(second, 5000)]
  t.removals.removeFiles([first, second], 0)
  await t.wait(limits.lagMsMax + limits.pauseMs)
  assert.equal(sizes.flat().length, 11)
  t.expectLeft()
})

rule("a stop takes no further step, and leaves the waiting files", async (t) => {
  const sizes = [await t.write(first), await t.write(second)]
  t.removals.removeFolder("/d", 0)
  await t.wait(500)
  await t.removals.close()
  t.expectLeft(second)
  await t.wait(limits.lagMsMax)
  assert.deepEqual(sizes, [[300], []])
  t.expectLeft(second)
})

rule("a deleted file whose name is needed again is freed in steps", async (t) => {
  const sizes = await t.write(first)
  await t.removals.makeWayFor(first)
  await t.write(first)
  await t.wait(5000)
  assert.deepEqual(sizes, allSteps)
  t.expectLeft(first)
})

const deletions: Readonly<Record<string, (t: LogWorld) => Promise<unknown>>> = {
  retention: (t) => t.manager.deleteOldSegments(),
  "the deletion of a log": (t) => t.manager.delete(t.log, anyReason),
}

for (const [name, remove] of Object.entries(deletions))
  test(`${name} frees a large segment in steps`, () =>
    inLogWorld(
      async (t) => {
        for (let count = 0; count < 6; count++) {
          t.append(1, { records: [{ key: null, value: Buffer.alloc(900_000) }] })
          await t.log.flush()
        }
        t.log.updateHighWatermark(t.log.logEndOffset)
        const sizes = watchSizes(t.node, `${t.path}/${"0".repeat(20)}.log`)
        await remove(t)
        await pause(t.node.env.timers, 1000)
        assert.deepEqual(sizes, [shrinkUnitBytes, 0])
      },
      { config: { segmentBytes: 5_000_000, retentionBytes: 1 } },
    ))

test("the brokers of a node share the pace of deletion", () =>
  inLogWorld(
    async (t) => {
      for (let count = 0; count < 5; count++) t.append(1, { records: [{ key: null, value: Buffer.alloc(900_000) }] })
      await t.log.flush()
      const sizes = watchSizes(t.node, `${t.path}/${"0".repeat(20)}.log`)
      await t.manager.delete(t.log, anyReason)
      while (sizes.length === 0) await pause(t.node.env.timers, 5)
      await pause(t.node.env.timers, 200)
      assert.deepEqual(sizes, [shrinkUnitBytes])
    },
    { config: { segmentBytes: 5_000_000 }, manager: { brokersPerDisk: 16 } },
  ))
