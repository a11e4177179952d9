import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import { listShards } from "./list-shards.js"

const shardsOf = (count: number, itemsEach: number) =>
  Array.from({ length: count }, (_, index) => ({
    loaded: Promise.resolve<ErrorCode>(Errors.NONE),
    isActive: true,
    items: Array.from({ length: itemsEach }, (_, item) => index * itemsEach + item),
  }))

test("a list is complete, and each shard is a step", async () => {
  let steps = 0
  const listed = await listShards({ step: async () => void steps++ }, shardsOf(3, 2), ({ items }) => items)
  assert.deepEqual([listed, steps], [[0, 1, 2, 3, 4, 5], 2])
})

test("a shard that ends during a pause gives an error that clients retry, not an incomplete list", async () => {
  const shards = shardsOf(2, 1)
  const step = async () => {
    shards[1]!.isActive = false
  }
  assert.equal(await listShards({ step }, shards, ({ items }) => items), Errors.COORDINATOR_LOAD_IN_PROGRESS)
})
