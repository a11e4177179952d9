import assert from "node:assert/strict"
import { test } from "node:test"
import { ambiguityOf } from "./ambiguous-position.js"
import type { Position } from "./positions.js"

const nowMs = Date.UTC(2027, 0, 4)

function timeOf(position: Position, ends = [72n]): string | undefined {
  const partitions = ends.map((end) => ({ start: 0n, end }))
  const found = ambiguityOf(position, partitions, nowMs)
  return found && new Date(found.timeMs).toISOString().slice(0, 16)
}

const offset = (count: bigint): Position => ({ kind: "offset", count })

test("an offset after the end is ambiguous if it is a compact date or a Unix time", () => {
  const numbers: Record<string, bigint[]> = {
    "2026-01-01T00:00": [2026n, 202601n, 1012026n],
    "2026-12-31T00:00": [20261231n, 261231n, 31122026n, 12312026n],
    "2026-12-31T10:00": [2026123110n, 202612311000n, 20261231100000n, 20261231100000123n],
    "2027-01-02T17:15": [1798910115n, 1798910115154n, 1798910115154000n, 1798910115154000000n],
  }
  for (const [time, all] of Object.entries(numbers)) for (const each of all) assert.equal(timeOf(offset(each)), time)
})

test("only the times from 2000 to the end of next year count", () => {
  const [first, last] = [BigInt(Date.UTC(2000, 0)), BigInt(Date.UTC(2029, 0)) - 1n]
  for (const each of [first, last, 20000101n, 20281231n]) assert.notEqual(timeOf(offset(each)), undefined)
  for (const each of [first - 1n, last + 1n, 19991231n, 20290101n]) assert.equal(timeOf(offset(each)), undefined)
})

test("other large numbers and impossible dates are not ambiguous", () => {
  const round = [2000n, 100_000n, 200_000n, 1_000_000n, 20_000_000n, 99_999_999n, 9_999_999_999n]
  for (const each of [...round, 2n ** 31n - 1n, 2n ** 53n - 1n, 20261331n, 20260231n])
    assert.equal(timeOf(offset(each)), undefined, String(each))
})

test("an offset that one of the partitions has, and a distance, are not ambiguous", () => {
  assert.equal(timeOf(offset(20261231n), [72n, 20261231n]), undefined)
  assert.equal(timeOf({ kind: "after-start", count: 20261231n }), undefined)
})

test("a time after next year is ambiguous if it is a recent one in another unit or form", () => {
  const time = (timestamp: number) => timeOf({ kind: "time", timestamp })
  assert.deepEqual([1798910115154000, 20261231100000].map(time), ["2027-01-02T17:15", "2026-12-31T10:00"])
  assert.deepEqual([1798910115154, 1798910115, 9999999999999].map(time), [undefined, undefined, undefined])
})
