import assert from "node:assert/strict"
import { test } from "node:test"
import { collectGarbage } from "../../../../verify/harness/live-memory.js"
import { withBalancedNodes } from "../fixtures/balanced-nodes.js"
import { GroupSession } from "./group-session.js"

for (const workers of [1, 2])
  test(`forwarded polls do not keep the consumer of ${workers} deleted workers in memory`, async () => {
    const sessions: WeakRef<object>[] = []
    const { settle } = GroupSession.prototype
    GroupSession.prototype.settle = function (this: GroupSession) {
      sessions.push(new WeakRef(this))
      return settle.call(this)
    }
    await withBalancedNodes(async (nodes) => {
      await nodes.store(4)
      const ids: string[] = []
      while (ids.length < workers)
        ids.push(String((await nodes.call("/consumers/g/subscribe", { topics: ["t"] })).consumer_id))
      for (const _ of nodes.running) await nodes.call("/consumers/g/poll?max_records=1")
      for (const id of ids) await nodes.ask("DELETE", `/consumers/g/${id}`)
      await nodes.t.passTime(3000)
      collectGarbage()
      assert.deepEqual(new Set(sessions.map((each) => each.deref() === undefined)), new Set([true]))
    }).finally(() => (GroupSession.prototype.settle = settle))
  })
