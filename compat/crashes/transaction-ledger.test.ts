import assert from "node:assert/strict"
import { test } from "node:test"
import { noFindings } from "../ledger.js"
import { type Outcome, TransactionLedger } from "./transaction-ledger.js"

/** Checks one transaction once for each count of its records. */
function lostAndReturned(outcome: Outcome, ...counts: readonly number[]): number[] {
  const [ledger, findings] = [new TransactionLedger(), noFindings()]
  ledger.outcomes.push(outcome)
  for (const length of counts)
    ledger.verify(
      Array.from({ length }, () => 0),
      findings,
    )
  return [findings.lost, findings.returned]
}

test("a committed transaction has all its records, and an open or aborted one has none", () => {
  assert.deepEqual(lostAndReturned("committed", 3), [0, 0])
  assert.deepEqual(lostAndReturned("committed", 0), [3, 0])
  for (const outcome of ["open", "aborted"] as const) assert.deepEqual(lostAndReturned(outcome, 0, 1), [0, 1])
})

test("an interrupted commit is whole or absent, and stays so", () => {
  for (const count of [0, 3]) assert.deepEqual(lostAndReturned("committing", count, count), [0, 0])
  assert.deepEqual(lostAndReturned("committing", 2), [1, 0])
  assert.deepEqual(lostAndReturned("committing", 3, 0), [3, 0])
  assert.deepEqual(lostAndReturned("committing", 0, 3), [0, 3])
})
