import assert from "node:assert/strict"
import { test } from "node:test"
import { broker, cluster, partition } from "../../../programs/cli/cluster/fixtures/states.js"
import type { Admin } from "../admin.js"
import { freeShares } from "./layout.js"
import { planMoves } from "./plan.js"
import { fitMoves, Room } from "./room.js"
import { readUsage, type Usage } from "./usage.js"

/** A disk of 100 GB with the first partitions of topic t. */
const disk = (freeGB: number, replicasGB: readonly number[] = [], isCordoned = false) => ({
  totalBytes: 100e9,
  usableBytes: freeGB * 1e9,
  isCordoned,
  replicas: replicasGB.map((size, partition) => ({ topic: "t", partition, bytes: size * 1e9 })),
})

/** The disks of the brokers from 1 on. */
function usageOf(...disks: ReturnType<typeof disk>[][]): Promise<Usage> {
  const describeLogDirs = async () => disks.map((directories, index) => ({ broker: index + 1, directories }))
  return readUsage({ describeLogDirs } as unknown as Admin)
}

const brokers = [1, 2, 3].map((id) => broker(id))
const move = (partition: number) => ({ topic: "t", partition, from: [1], replicas: [2] })
const stateOf = (indexes: number[]) =>
  cluster({ brokers, partitions: indexes.map((index) => partition(index, [1], { topic: "t" })) })

test("a replica must fit on one open disk of its broker, and a plan prefers a broker where it does", async () => {
  const usage = await usageOf([disk(50, [50])], [disk(40), disk(45), disk(100, [], true)], [disk(61)])
  assert.match(fitMoves(stateOf([0]), usage, [move(0)]).refusal ?? "", /missing: 15 GB on broker 2 /)
  const plan = planMoves(stateOf([0]), usage, { kind: "drain", broker: 1 })
  assert.deepEqual("moves" in plan && plan.moves[0]?.replicas, [3])
})

test("a plan uses all disks of a broker, and a full one does not hinder it", async () => {
  const indexes = [0, 1, 2, 3, 4]
  const usage = await usageOf([disk(0, [20, 20, 20, 20, 20])], [disk(2), disk(55), disk(55)])
  assert.equal(fitMoves(stateOf(indexes), usage, indexes.map(move)).fitting.length, 4)
})

test("moves start together only if one disk holds them all, because the broker may choose it for each", async () => {
  const room = new Room(brokers, await usageOf([disk(40, [30, 30])], [disk(55), disk(50)]), [])
  assert.deepEqual([room.tryReserve(move(0)), room.tryReserve(move(1))], [true, false])
})

test("a running move needs room on the disk that has its copy", async () => {
  const room = new Room(brokers, await usageOf([disk(50, [50])], [disk(100), disk(40, [10])]), [])
  assert.equal(room.tryReserve(move(0), freeShares.least), false)
})
