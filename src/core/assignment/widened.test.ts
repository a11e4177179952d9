import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyAssignment } from "./assignor.js"
import { assignSimple } from "./simple.js"
import { queueAssignmentsMax, widened } from "./widened.js"

test("a large queue stays within its limit, and each partition still has several members", () => {
  const count = 5000
  const partitions = new Map([["t", Array.from({ length: count }, (_, index) => index)]])
  const members = Array.from({ length: 200 }, (_, index) => ({
    memberId: `m${index}`,
    instanceId: null,
    rackId: null,
    topicIds: ["t"],
    target: emptyAssignment,
  }))
  const all = [...widened(members, partitions, assignSimple(members, partitions)).values()].flatMap(
    (own) => own.get("t")!,
  )
  assert.ok(all.length <= queueAssignmentsMax + count)
  const readers = new Array<number>(count).fill(0)
  for (const partition of all) readers[partition]!++
  assert.ok(readers.every((each) => each >= queueAssignmentsMax / count))
})
