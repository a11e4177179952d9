import assert from "node:assert/strict"
import { test } from "node:test"
import { type LargeArguments, planOf } from "./command.js"

test("only a complete run writes the manual without being asked", () => {
  const writes = (given: LargeArguments): boolean => planOf(given, assert.fail).writes
  assert.deepEqual([{}, { brokers: "15", write: true }].map(writes), [true, true])
  assert.deepEqual([{ brokers: "15" }, { scenario: "rack" }, { set: ["num.partitions=2"] }].map(writes), [
    false,
    false,
    false,
  ])
})

test("an invalid size, scenario or setting is refused with the name of its option", () => {
  assert.throws(() => planOf({ brokers: "15,3" }, assert.fail), /--brokers: "3"/)
  assert.throws(() => planOf({ scenario: "flood" }, assert.fail), /--scenario: .*"flood"/)
  assert.throws(() => planOf({ set: ["a"] }, assert.fail), /--set: "a"/)
})
