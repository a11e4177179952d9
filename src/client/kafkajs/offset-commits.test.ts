import assert from "node:assert/strict"
import { test } from "node:test"
import { OffsetCommits, type Resolved } from "./offset-commits.js"

test("offsets of a failed commit are committed by the next commit, also if no further message was resolved", async () => {
  const events: string[] = []
  let isRefused = true
  const group = {
    commit: async (offsets: readonly { readonly offset: bigint }[] = []) => {
      if (isRefused) throw new Error("the coordinator is on its way")
      events.push(...offsets.map(({ offset }) => `committed ${offset}`))
    },
  }
  const offsets = new OffsetCommits({
    clock: { monotonicMs: () => 0 },
    onCommitted: () => events.push("told"),
    onFailed: ({ message }) => events.push(message),
  })
  const held: Resolved[] = [{ topic: "t", partition: 0, resolved: 3n, count: 3 }]
  await offsets.commitIfDue(group, held, true)
  isRefused = false
  await offsets.commitIfDue(group, held, true)
  await offsets.commitIfDue(group, held, true)
  assert.deepEqual(events, ["the coordinator is on its way", "committed 3", "told"])
})
