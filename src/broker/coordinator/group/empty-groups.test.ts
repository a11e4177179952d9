import assert from "node:assert/strict"
import { test } from "node:test"
import type { ShardContext } from "./contract.js"
import { EmptyGroups } from "./empty-groups.js"

function check(groups: EmptyGroups, usedMs: readonly number[]): number[] {
  const beyond = usedMs.filter((each) => groups.count(each))
  groups.endCheck()
  return beyond
}

test("only the longest unused groups beyond the bound are crowded out, from the second check on", () => {
  const groups = new EmptyGroups({ settings: { emptyGroupsMax: 2 } } as ShardContext)
  assert.deepEqual(check(groups, [300, 20, 1000, 100]), [])
  assert.deepEqual(check(groups, [300, 20, 1000, 100]), [20, 100])
  assert.deepEqual(check(groups, [300, 1000]), [])
  assert.deepEqual(check(groups, [5, 1000]), [])
})
