import assert from "node:assert/strict"
import { test } from "node:test"
import { diskOperationsOf, type MachineLoad } from "./disk-operations.js"

const load: MachineLoad = { rate: 64 << 20, batchBytes: 16_384, replicas: 300, brokers: 1 }

test("small batches are written twice, and each checkpoint syncs every replica", () => {
  assert.deepEqual(diskOperationsOf(load), { bytes: 512, syncs: 0, rounds: 1000, checkpoints: 600, total: 2112 })
})

test("batches from 48 KiB on are written once", () => {
  assert.equal(diskOperationsOf({ ...load, batchBytes: 48 << 10 }).rounds, 0)
})

test("each broker has its own journal", () => {
  const { rounds, checkpoints } = diskOperationsOf({ ...load, brokers: 2 })
  assert.deepEqual([rounds, checkpoints], [2000, 300])
})

test("a light load has a checkpoint every minute, in which idle replicas cost nothing", () => {
  const checkpoints = (batches: number): number => diskOperationsOf({ ...load, rate: batches * 16_384 }).checkpoints
  assert.deepEqual([50, 1].map(checkpoints), [10, 2])
})
