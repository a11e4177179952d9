import assert from "node:assert/strict"
import { test } from "node:test"
import { inLogWorld, records, topicId } from "../storage/fixtures/log-world.js"
import { copyLog } from "./replica-copy.js"

test("a copy of a log with a damaged header is complete only if it ends where the original does", async () => {
  // Base offset, length, epoch, magic and last offset delta.
  for (const position of [2, 6, 10, 14, 16, 23, 25])
    for (const compact of [false, true])
      await inLogWorld(
        async (t) => {
          for (let batch = 0; batch < 3; batch++) t.append(2)
          await t.log.flush()
          t.disk.flipBit(`${t.path}/00000000000000000000.log`, 2 * records(2).length + position, 2)
          t.disk.evict()
          // Without other replicas the damage counts as lost after this read, and later reads get what is stored.
          await t.read(4, { checksAlways: true })
          const copy = await t.manager.create("t", 1, { topicId, config: t.config })
          const isComplete = await copyLog(t.log, copy, t.node.env, () => false)
          assert.ok(!isComplete || copy.logEndOffset === 6, `byte ${position}: the copy ends at ${copy.logEndOffset}`)
        },
        { manager: { hotCacheBytes: 0 }, config: { cleanupPolicy: { compact, delete: !compact } } },
      )
})
