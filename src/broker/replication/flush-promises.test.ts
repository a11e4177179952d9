import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyImage } from "../metadata/image.js"
import { inLogWorld, topicId } from "../storage/fixtures/log-world.js"
import { isSynced } from "../storage/recovery/life-record.js"
import { FlushPromises } from "./flush-promises.js"

test("a topic is stored as synced only after its existing records are synced", () =>
  inLogWorld(
    async (t) => {
      const settle = async (flushPolicy: "flush" | "replicated") => {
        const promises = new FlushPromises({ logs: t.manager, configOf: () => ({ ...t.config, flushPolicy }) })
        promises.follow(emptyImage, emptyImage)
        assert.ok(await promises.settle(() => {}))
        return isSynced(t.manager.directories[0]!.writtenLifeRecord.synced!, topicId)
      }
      assert.equal(await settle("replicated"), false)
      t.append(3)
      await t.world.sleep(10)
      assert.equal(t.log.flushedOffset, 0)
      assert.equal(await settle("flush"), true)
      assert.equal(t.log.flushedOffset, 3)
    },
    { config: { flushPolicy: "replicated" } },
  ))
