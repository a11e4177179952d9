import assert from "node:assert/strict"
import { test } from "node:test"
import { inLogWorld } from "../../broker/storage/fixtures/log-world.js"
import { beginLife } from "./directory-lives.js"

test("the id of a process is on the disk before it is reported, so the next process reports it too", () =>
  inLogWorld(async (t) => {
    const ids = ["AAAAAAAAAAAAAAAAAAAAAg", "AAAAAAAAAAAAAAAAAAAAAw"]
    for (const [index, id] of ids.entries()) {
      const [report] = await beginLife(t.manager, id)
      assert.equal(report!.isRecorded, true)
      assert.deepEqual(new Set(report!.incarnationIds), new Set(ids.slice(0, index + 1)))
      await t.crash("power", { keep: 0, keepNames: 0 })
    }
  }))
