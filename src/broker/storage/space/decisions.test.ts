import assert from "node:assert/strict"
import { test } from "node:test"
import { assess, lowestAcceptedRank, lowestResumedRank, nextCheckBytes, reserveChange } from "./decisions.js"
import { ranks } from "./rules.js"

const MiB = 1 << 20
const usual = { configuredBytes: -1, directories: 1 }
const disk = { freeBytes: 500 * MiB, sizeBytes: 1000 * MiB, reserveBytes: 64 * MiB, pendingBytes: 0 }

test("the room is the free space and the reserve, without the bytes that are not written yet", () => {
  const { targetBytes, roomBytes } = assess({ ...disk, pendingBytes: 4 * MiB }, usual, false)
  assert.deepEqual([targetBytes, roomBytes], [64 * MiB, 560 * MiB])
})

test("a disk stays almost full until it has clearly more room", () => {
  const isAlmostFull = (freeMiB: number, was: boolean): boolean =>
    assess({ ...disk, freeBytes: freeMiB * MiB }, usual, was).isAlmostFull
  assert.deepEqual([isAlmostFull(163, false), isAlmostFull(164, false)], [true, false])
  assert.deepEqual([isAlmostFull(188, true), isAlmostFull(189, true)], [true, false])
})

test("a rank needs more room to begin again than to continue", () => {
  const rooms = [250, 200, 150, 113, 32, 25, -1]
  assert.deepEqual(
    rooms.map((room) => lowestAcceptedRank(room, 100)),
    [0, 0, 1, 1, 2, 2, 3],
  )
  assert.deepEqual(
    rooms.map((room) => lowestResumedRank(room, 100)),
    [0, 1, 1, 2, 2, 3, 3],
  )
  assert.equal(nextCheckBytes(400, 100), 300)
})

test("without a reserve, the room refuses nothing", () => {
  assert.equal(lowestAcceptedRank(-1, 0), ranks.producer)
  assert.equal(nextCheckBytes(-1, 0), Number.NEGATIVE_INFINITY)
})

test("the reserve grows in steps, and only the setting makes it smaller", () => {
  const configured = { configuredBytes: 10 * MiB, directories: 1 }
  assert.equal(reserveChange(assess(disk, usual, false), 0, usual), 32 * MiB)
  assert.equal(reserveChange(assess(disk, usual, false), 70 * MiB, usual), 0)
  assert.equal(reserveChange(assess(disk, configured, false), 64 * MiB, configured), -54 * MiB)
})
