import assert from "node:assert/strict"
import { test } from "node:test"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, records, startMs, topicId } from "../fixtures/log-world.js"
import { takeFreeSpace } from "../fixtures/other-program.js"
import type { AppendOrigin, Log } from "../log/log.js"
import type { LogDirectory } from "../directory/log-directory.js"
import { defaultReserveBytes, keptShare } from "./rules.js"

const MiB = 1 << 20

/** The reserve has 1 MiB. */
const withReserve = (story: (t: LogWorld, directory: LogDirectory) => Promise<void>): Promise<void> =>
  inLogWorld((t) => t.world.sleep(1100).then(() => story(t, t.manager.directories[0]!)), {
    disk: { capacityBytes: 10 * MiB },
    config: { segmentBytes: 1 << 30 },
  })

/** Returns the accepted bytes. */
async function appendUntilRefused(log: Log, origin: AppendOrigin): Promise<number> {
  for (let bytes = 0; ;) {
    const batch = records(1, { records: [{ key: null, value: Buffer.alloc(30_000) }] })
    batch.writeBigInt64BE(BigInt(log.logEndOffset))
    if (!log.append(batch, { origin, leaderEpoch: 0, nowMs: startMs }).ok) return bytes
    assert.ok(await log.flush())
    bytes += batch.length
  }
}

test("the reserve follows the size of the disk", () => {
  const sizes = [40, 10_000, 512 * 1024, 4 * MiB, 100 * MiB].map((size) => defaultReserveBytes(size * MiB) / MiB)
  assert.deepEqual(sizes, [4, 64, 128, 1024, 1024])
})

test("compaction and new logs of users get less of the reserve than metadata and deletions", () => {
  const names = ["t-0/1.log.cleaned", "t-0", "__consumer_offsets-3", "__cluster_metadata-0/a", "t-0.ab-delete"]
  assert.deepEqual(names.map(keptShare), [1, 0.75, 0.125, 0, 0])
})

test("a large disk with 2 GB of free space takes records", () =>
  inLogWorld(
    async (t) => {
      takeFreeSpace(t.disk, 2e9)
      await t.world.sleep(10_000)
      assert.ok(t.append().ok)
    },
    { disk: { capacityBytes: 500e9 } },
  ))

test("producers are refused first, then followers, then coordinators, and a deletion still has room", () =>
  withReserve(async (t, { space }) => {
    const offsets = await t.manager.create("__consumer_offsets", 0, { topicId, config: t.config })
    assert.ok((await appendUntilRefused(t.log, "client")) > 7 * MiB)
    assert.ok((await appendUntilRefused(t.log, "replication")) > MiB / 2)
    assert.equal(space.reserveBytes, MiB)
    assert.ok((await appendUntilRefused(offsets, "coordinator")) > MiB / 2)
    takeFreeSpace(t.disk)
    await t.manager.delete(t.log, anyReason)
    await t.world.sleep(3000)
    assert.equal(space.reserveBytes, MiB)
    assert.ok(offsets.takesAppends)
  }))

test("records that the disk refuses get nothing of the reserve", () =>
  withReserve(async (t, directory) => {
    takeFreeSpace(t.disk)
    assert.ok(t.append(3000).ok)
    await t.log.flush()
    assert.deepEqual([t.lost, directory.full, directory.space.reserveBytes], [[0], true, MiB])
  }))

test("operations that fail together take little more of the reserve than they need", () =>
  withReserve(async (t, { env, space }) => {
    const files = await Promise.all(
      Array.from({ length: 70 }, (_, at) => env.disk.open(`/data/${at}`, { create: true })),
    )
    takeFreeSpace(t.disk)
    await Promise.all(files.map((file) => file.write([Buffer.alloc(4096)], 0)))
    assert.ok(MiB - space.reserveBytes <= 1.2 * files.length * 4096)
  }))

test("a directory stays full until clearly more space is free than at the first refusal", () =>
  withReserve(async (t, directory) => {
    const states: boolean[] = []
    for (const free of [1.1, 0.9, 1.1, 1.4, 1.6, 1.1]) {
      takeFreeSpace(t.disk, free * MiB)
      await t.world.sleep(6000)
      states.push(directory.full)
    }
    assert.deepEqual(states, [false, true, true, true, false, false])
  }))

test("a quota that the free space does not show keeps the directory full", () =>
  withReserve(async (t, directory) => {
    t.disk.intercept = ({ kind, path }) =>
      kind === "write" || (kind === "truncate" && path.endsWith(".reserve")) ? { error: "EDQUOT" } : undefined
    t.append(3000)
    await t.world.sleep(3500)
    assert.ok(directory.full)
    t.disk.intercept = undefined
    await t.world.sleep(1500)
    assert.ok(!directory.full)
  }))

test("the setting 0 gives an existing reserve back", () =>
  withReserve(async (t) => {
    t.options.manager = { reserveBytes: 0 }
    await t.restart()
    await t.world.sleep(1100)
    assert.ok(t.disk.usedBytes < MiB / 10)
  }))
