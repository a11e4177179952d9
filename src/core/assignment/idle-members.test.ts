import assert from "node:assert/strict"
import { test } from "node:test"
import { type LoadedMember, needlesslyIdle } from "./idle-members.js"

/** Each letter is a topic, or a partition of it. */
const member = (topics: string, partitions = ""): LoadedMember => ({
  topics: [...topics],
  partitions: [...partitions].map((topic) => ({ topic })),
})

test("a member is needlessly idle if it subscribes to a topic of a member with several partitions", () => {
  const [other, some, most, idle] = [member("z", "zzzz"), member("ab", "ab"), member("abc", "abc"), member("ab")]
  assert.deepEqual(needlesslyIdle([other, some, most, idle, member("y")]), { idle: [idle], fullest: most })
})

test("no member is needlessly idle if there are too few partitions of its topics, or if all have one", () => {
  assert.equal(needlesslyIdle([member("a", "a"), member("a", "a"), member("a")]), undefined)
  assert.equal(needlesslyIdle([member("a", "aa"), member("b", "b"), member("b")]), undefined)
  assert.equal(needlesslyIdle([member("a", "aaa"), member("a", "a")]), undefined)
  assert.equal(needlesslyIdle([]), undefined)
})
