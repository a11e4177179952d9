import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import { itemsPerTurn, listInTurns } from "./list-in-turns.js"

const shardsOf = (count: number, itemsEach: number) =>
  Array.from({ length: count }, (_, index) => ({
    loaded: Promise.resolve<ErrorCode>(Errors.NONE),
    isActive: true,
    items: Array.from({ length: itemsEach }, (_, item) => index * itemsEach + item),
  }))

test("a long list is complete, and one turn reads less than one shard above the limit", async () => {
  const shards = shardsOf(50, 200)
  const turns = [0]
  const soon = (run: () => void) => {
    turns.push(0)
    setImmediate(run)
  }
  const listed = await listInTurns({ soon }, shards, ({ items }) => {
    turns[turns.length - 1]! += items.length
    return items
  })
  assert.deepEqual(
    listed,
    shards.flatMap(({ items }) => items),
  )
  assert.ok(Math.max(...turns) < itemsPerTurn + 200, `items in each turn: ${turns}`)
})

test("a short list is read without a pause", async () => {
  const timers = { soon: () => assert.fail("paused") }
  assert.deepEqual(await listInTurns(timers, shardsOf(2, 2), ({ items }) => items), [0, 1, 2, 3])
})

test("a shard that ends during a pause gives an error that clients retry, not an incomplete list", async () => {
  const shards = shardsOf(2, itemsPerTurn)
  const soon = (run: () => void) => {
    shards[1]!.isActive = false
    setImmediate(run)
  }
  assert.equal(await listInTurns({ soon }, shards, ({ items }) => items), Errors.COORDINATOR_LOAD_IN_PROGRESS)
})
