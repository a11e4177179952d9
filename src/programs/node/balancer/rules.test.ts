import assert from "node:assert/strict"
import { test } from "node:test"
import type { ClusterState, PartitionState } from "../../../client/admin/cluster-state.js"
import { broker, cluster, partition } from "../../cli/cluster/fixtures/states.js"
import { obstacleOf, workOf } from "./rules.js"

const absenceMs = 1_800_000
const GiB = 2 ** 30
const brokersWithout = (...absent: number[]) => [1, 2, 3, 4].map((id) => broker(id, { fenced: absent.includes(id) }))
const obstacle = (state: ClusterState, ms: number) => obstacleOf({ state, unchangedMs: () => ms, absenceMs })?.text

const duties = { evensLoad: true, growing: new Map<string, number>(), returned: [] }

function work(state: ClusterState, freeGiB: Record<number, number> = {}) {
  const replicas = new Map(state.partitions.map((each) => [`t-${each.partition}`, 10 * GiB]))
  const disk = (id: number) => ({ replicas, totalBytes: 100 * GiB, usableBytes: (freeGiB[id] ?? 70) * GiB })
  const running = state.brokers.filter(({ fenced }) => !fenced)
  const result = workOf(state, new Map(running.map(({ id }) => [id, { ...disk(id), isCordoned: false }])), duties)
  return "moves" in result
    ? `${result.moves.map(({ replicas }) => replicas.toSorted())}: ${result.reason}`
    : result.text
}

test("a broker counts as lost only after the stated time", () => {
  const state = cluster({ brokers: brokersWithout(3), partitions: [partition(0, [1, 2, 3], { isr: [1, 2] })] })
  assert.match(obstacle(state, absenceMs - 1)!, /broker 3 is absent and may return/)
  assert.equal(obstacle(state, absenceMs), undefined)
  assert.equal(work(state), "1,2,4: broker 3 is absent")
})

test("nothing moves while two machines are absent, but the brokers of one machine are replaced", () => {
  const partitions = [partition(0, [1, 3], { isr: [1] }), partition(1, [2, 4], { isr: [2] })]
  const brokers = brokersWithout(3, 4)
  assert.match(obstacle(cluster({ brokers, partitions }), absenceMs)!, /more than one machine is absent \(brokers 3, 4/)
  const shared = brokers.map((each) => (each.fenced ? { ...each, machine: "m" } : each))
  assert.equal(obstacle(cluster({ brokers: shared, partitions }), absenceMs), undefined)
})

test("a stopped broker without replicas is not absent", () => {
  assert.equal(obstacle(cluster({ brokers: brokersWithout(4) }), 0), undefined)
})

test("a reassignment is waited for, unless it needs a lost broker", () => {
  const partitions = [partition(0, [1, 4, 2], { isr: [1, 2], adding: [4], removing: [2] })]
  assert.match(obstacle(cluster({ brokers: brokersWithout(), partitions }), absenceMs)!, /reassignments in progress/)
  assert.equal(obstacle(cluster({ brokers: brokersWithout(4), partitions }), absenceMs), undefined)
})

test("a broker that catches up after its start is waited for, but not for ever", () => {
  const state = cluster({ partitions: [partition(0, [1, 2, 3], { isr: [1, 2] })] })
  assert.equal(obstacle(state, 600_000), "waits until broker 3 is in sync")
  assert.equal(obstacle(state, absenceMs), undefined)
})

test("a replica leaves a full disk although it is not in sync, but no move needs such a replica", () => {
  const state = cluster({ brokers: brokersWithout(), partitions: [partition(0, [1, 2, 3], { isr: [1, 2] })] })
  assert.equal(work(state, { 3: 1 }), "1,2,4: the disk of broker 3 is nearly full")
  assert.match(work(state, { 2: 1 }), /^has nothing to move. The disk of broker 2 is nearly full/)
})

test("what cannot be repaired is reported with its cause", () => {
  const brokers = brokersWithout(3)
  const full = cluster({ brokers, partitions: [partition(0, [1, 2, 3], { isr: [1, 2] })] })
  assert.match(work(full, { 4: 15 }), /^cannot replace broker 3 in 1 partition, because no other broker can take/)
  const alone = cluster({ brokers, partitions: [partition(0, [3, 1], { isr: [], complete: [3], leader: -1 })] })
  assert.match(work(alone), /^cannot replace broker 3 in 1 partition, because no other replica has all records/)
})

/** Counts the replicas that the balancer would copy between the brokers 1 and 2. */
function copies(partitions: PartitionState[], bytesOf: (each: PartitionState) => number): number {
  const replicas = new Map(partitions.map((each) => [`${each.topic}-${each.partition}`, bytesOf(each)]))
  const disk = { replicas, totalBytes: Infinity, usableBytes: Infinity, isCordoned: false }
  const state = cluster({ brokers: [broker(1), broker(2)], partitions })
  const result = workOf(state, new Map([1, 2].map((id) => [id, disk])), duties)
  return "moves" in result ? result.moves.length : 0
}

test("segments that come and go cause no moves, but larger differences do", () => {
  const partitions = [1, 1, 2, 2].map((id, index) => partition(index, [id]))
  const withFirst = (bytes: number) => copies(partitions, ({ leader }) => (leader === 1 ? bytes : 0))
  assert.deepEqual([withFirst(GiB), withFirst(5 * GiB)], [0, 2])
})

test("a new broker gets its share of small topics with one partition", () => {
  const partitions = ["a", "b", "c", "d"].map((topic) => partition(0, [1], { topic }))
  assert.equal(
    copies(partitions, () => 1000),
    2,
  )
})

test("a partition that can grow gets a second replica if no disk has room for a third", () => {
  const state = cluster({ brokers: [1, 2, 3].map((id) => broker(id)), partitions: [partition(0, [1])] })
  const disk = (id: number, freeGiB: number) => {
    const replicas = new Map(id === 1 ? [["t-0", 10 * GiB]] : [])
    return [id, { replicas, totalBytes: 100 * GiB, usableBytes: freeGiB * GiB, isCordoned: false }] as const
  }
  const counts = [70, 12].map((freeGiB) => {
    const usage = new Map([disk(1, 70), disk(2, 70), disk(3, freeGiB)])
    const result = workOf(state, usage, { ...duties, growing: new Map([["t-0", 3]]) })
    return "moves" in result ? result.moves[0]!.replicas.toSorted().join() : result.text
  })
  assert.deepEqual(counts, ["1,2,3", "1,2"])
})
