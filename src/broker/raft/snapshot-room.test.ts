import assert from "node:assert/strict"
import { test } from "node:test"
import { snapshotRetryMs } from "./raft-log.js"
import { inQuorumWorld, type QuorumNode } from "./fixtures/quorum-world.js"

const folder = "/disk0/__cluster_metadata-0"

async function untilSnapshot(node: QuorumNode): Promise<void> {
  assert.equal(node.log!.bytesSinceSnapshot, 0, "it is not tried again at once")
  await node.quorum.sleep(snapshotRetryMs)
  assert.ok(node.log!.bytesSinceSnapshot > 0, "it is due")
  await node.takeSnapshot()
  assert.equal(node.log!.bytesSinceSnapshot, 0)
  const names = await node.node.env.disk.list(folder)
  assert.ok(names.some((name) => name.endsWith(".checkpoint")))
}

test("a metadata snapshot that does not fit on the disk leaves no files, and is tried again after a minute", async () => {
  await inQuorumWorld({ voters: 1 }, async (quorum) => {
    await quorum.start()
    const node = await quorum.elected()
    for (let round = 0; round < 5; round++) await quorum.replicate()
    node.node.disk.intercept = ({ kind, path }) =>
      kind === "write" && path.endsWith(".part") ? { error: "ENOSPC" } : undefined
    await assert.rejects(node.takeSnapshot(), /ENOSPC/)
    node.node.disk.intercept = undefined
    assert.ok(!(await node.node.env.disk.list(folder)).some((name) => name.includes(".checkpoint")))
    await untilSnapshot(node)
  })
})

test("a metadata snapshot is written only if the log keeps as much free space as the snapshot needs", async () => {
  const capacityBytes = 1 << 20
  await inQuorumWorld({ voters: 1, disk: { capacityBytes } }, async (quorum) => {
    await quorum.start()
    const node = await quorum.elected()
    for (let round = 0; round < 5; round++) await quorum.replicate()
    const { disk } = node.node.env
    const filler = await disk.open("/filler", { create: true })
    await filler.write([Buffer.alloc((await disk.freeBytes("/")).free - 100)], 0)
    const touched: string[] = []
    node.node.disk.intercept = ({ path }) => {
      touched.push(path)
      return undefined
    }
    await assert.rejects(node.takeSnapshot(), /ENOSPC/)
    node.node.disk.intercept = undefined
    assert.ok(!touched.some((path) => path.endsWith(".part")))
    await filler.truncate(0)
    await untilSnapshot(node)
  })
})
