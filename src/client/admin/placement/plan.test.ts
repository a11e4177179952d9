import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../../core/sim/random.js"
import { broker, cluster, partition } from "../../../programs/cli/cluster/fixtures/states.js"
import type { ClusterState, PartitionState } from "../cluster-state.js"
import { type Goal, type Move, planMoves } from "./plan.js"
import { nameOf } from "./read-state.js"
import type { BrokerUsage, Usage } from "./usage.js"

const GiB = 2 ** 30
const balance: Goal = { kind: "balance" }
const noUsage: Usage = new Map()
const range = (count: number) => Array.from({ length: count }, (_, index) => index)
const brokersOf = (...ids: number[]) => ids.map((id) => broker(id))

/** Each partition begins at the next broker. */
const topicOn = (topic: string, count: number, ids: number[], factor = 3) =>
  range(count).map((index) =>
    partition(
      index,
      range(factor).map((nth) => ids[(index + nth) % ids.length]!),
      { topic },
    ),
  )

function usageOf(
  state: ClusterState,
  bytesOf: (each: PartitionState) => number,
  disks: Record<number, Partial<BrokerUsage>> = {},
): Usage {
  const replicas = new Map(state.partitions.map((each) => [nameOf(each), bytesOf(each)]))
  const disk = { replicas, totalBytes: Infinity, usableBytes: Infinity, isCordoned: false }
  return new Map(state.brokers.map(({ id }) => [id, { ...disk, ...disks[id] }]))
}

function planned(state: ClusterState, goal: Goal, usage = noUsage) {
  const plan = planMoves(state, usage, goal)
  const moves: readonly Move[] = "moves" in plan ? plan.moves : assert.fail(plan.impossible)
  const byName = new Map(moves.map((move) => [nameOf(move), move.replicas]))
  const partitions = state.partitions.map((each) =>
    partition(each.partition, byName.get(nameOf(each)) ?? each.replicas, { topic: each.topic }),
  )
  const copies = moves.flatMap(({ replicas, before }) => replicas.filter((id) => !before.includes(id))).length
  return { moves, copies, after: { ...state, partitions } }
}

function refusal(state: ClusterState, goal: Goal, usage = noUsage): string {
  const plan = planMoves(state, usage, goal)
  return "impossible" in plan ? plan.impossible : "possible"
}

/** For each broker. */
const counts = (state: ClusterState, topic?: string, idsOf = (each: PartitionState) => each.replicas) =>
  state.brokers.map(
    ({ id }) =>
      state.partitions.filter((each) => each.topic === (topic ?? each.topic) && idsOf(each).includes(id)).length,
  )
const leaders = (state: ClusterState, topic?: string) => counts(state, topic, ({ replicas }) => [replicas[0]!])
const spread = (numbers: number[]) => Math.max(...numbers) - Math.min(...numbers)

test("a new broker gets its share of each topic and of its leaders", () => {
  const partitions = [...topicOn("__consumer_offsets", 50, [1, 2, 3]), ...topicOn("orders", 12, [1, 2, 3])]
  const { after, copies } = planned(cluster({ brokers: brokersOf(1, 2, 3, 4), partitions }), balance)
  assert.deepEqual(counts(after, "orders"), [9, 9, 9, 9])
  assert.deepEqual(leaders(after, "orders"), [3, 3, 3, 3])
  assert.equal(copies, 9 + 37)
})

test("topics with one partition are evened by their total", () => {
  const partitions = range(40).flatMap((index) => topicOn(`t${index}`, 1, [1, 2, 3]))
  const { after } = planned(cluster({ brokers: brokersOf(1, 2, 3, 4), partitions }), balance)
  assert.ok(spread(counts(after)) <= 2, counts(after).join())
  assert.deepEqual(leaders(after), [10, 10, 10, 10])
})

test("large partitions are exchanged for small ones, but small differences move nothing", () => {
  const state = cluster({ brokers: brokersOf(1, 2), partitions: topicOn("t", 8, [1, 2], 1) })
  const sizes = (large: number) => usageOf(state, (each) => (each.partition % 2 === 0 ? large : 10) * GiB)
  assert.deepEqual(planned(state, balance, sizes(11)).moves, [])
  const { after, copies } = planned(state, balance, sizes(100))
  assert.deepEqual(
    counts(after, "t", (each) => (each.partition % 2 === 0 ? each.replicas : [])),
    [2, 2],
  )
  assert.equal(copies, 4)
})

test("a broker that is fenced, cordoned or nearly full gets no replicas", () => {
  const brokers = [...brokersOf(1, 2, 3, 4, 5), broker(6, { fenced: true })]
  const state = cluster({ brokers, partitions: topicOn("t", 12, [1, 2], 1) })
  const usage = usageOf(state, () => GiB, {
    4: { isCordoned: true },
    5: { totalBytes: 100 * GiB, usableBytes: 10 * GiB },
  })
  assert.deepEqual(counts(planned(state, balance, usage).after), [4, 4, 4, 0, 0, 0])
  assert.deepEqual(counts(planned(state, { kind: "drain", broker: 1 }, usage).after), [0, 6, 6, 0, 0, 0])
})

test("replicas leave a disk that is nearly full until a fifth of it is free, if another disk has spare room", () => {
  const state = cluster({ brokers: brokersOf(1, 2, 3), partitions: topicOn("t", 12, [1, 2, 3], 1) })
  const free = (...sizes: number[]) =>
    usageOf(
      state,
      () => 4 * GiB,
      Object.fromEntries(sizes.map((size, index) => [index + 1, { totalBytes: 100 * GiB, usableBytes: size * GiB }])),
    )
  assert.deepEqual(planned(state, balance, free(16, 80, 80)).moves, [])
  assert.deepEqual(planned(state, balance, free(13, 23, 23)).moves, [])
  const { after } = planned(state, balance, free(13, 23, 80))
  assert.deepEqual(counts(after), [2, 4, 6])
  assert.deepEqual(planned(after, balance, free(21, 23, 72)).moves, [], "the replicas do not move back")
})

test("the brokers of one machine share the room of its disk", () => {
  const brokers = [broker(1), broker(2, { machine: "m" }), broker(3, { machine: "m" })]
  const state = cluster({ brokers, partitions: topicOn("t", 12, [1], 1) })
  const disk = { totalBytes: 100 * GiB, usableBytes: 24 * GiB }
  assert.equal(
    planned(
      state,
      balance,
      usageOf(state, () => GiB, { 2: disk, 3: disk }),
    ).copies,
    4,
  )
})

test("small replicas are evened if all disks are nearly full", () => {
  const state = cluster({ brokers: brokersOf(1, 2), partitions: topicOn("t", 12, [1], 1) })
  const disk = { totalBytes: 100 * GiB, usableBytes: 5 * GiB }
  assert.deepEqual(
    counts(
      planned(
        state,
        balance,
        usageOf(state, () => 1000, { 1: disk, 2: disk }),
      ).after,
    ),
    [6, 6],
  )
})

test("a repair replaces the lost replicas that it can, and moves no others", () => {
  const brokers = [...brokersOf(1, 2, 3), broker(4, { fenced: true })]
  const partitions = [
    partition(0, [4, 1, 2], { isr: [1, 2], leader: 1 }),
    partition(1, [1, 2, 3, 4], { isr: [1, 2, 3] }),
    partition(2, [4, 1], { isr: [], complete: [4], leader: -1 }),
    partition(3, [1, 4, 2], { isr: [1, 2], adding: [4], removing: [2] }),
    ...topicOn("uneven", 6, [1], 1),
  ]
  const { moves } = planned(cluster({ brokers, partitions }), { kind: "repair", lost: [4] })
  assert.deepEqual(
    moves.map((move) => `${nameOf(move)} ${move.replicas.toSorted()}`),
    ["t-0 1,2,3", "t-3 1,2"],
  )
})

test("the replicas of a stopped broker stay, unless it is drained", () => {
  const brokers = [broker(1, { fenced: true }), ...brokersOf(2, 3, 4)]
  const state = cluster({ brokers, partitions: topicOn("t", 12, [1, 2, 3]) })
  assert.deepEqual(counts(planned(state, balance).after), [12, 8, 8, 8])
  assert.deepEqual(counts(planned(state, { kind: "drain", broker: 1 }).after), [0, 12, 12, 12])
})

test("the replicas of a drained broker keep their positions, and the rules for racks and machines", () => {
  const brokers = [
    broker(1, { rack: "a" }),
    broker(2, { rack: "b" }),
    broker(3, { rack: "b", machine: "broker 2" }),
    broker(4, { rack: "a" }),
  ]
  const state = cluster({ brokers, partitions: [partition(0, [1, 2]), partition(1, [2, 1])] })
  const { moves } = planned(state, { kind: "drain", broker: 1 })
  assert.deepEqual(
    moves.map(({ replicas }) => replicas.join()),
    ["4,2", "2,4"],
  )
})

test("replicas that share a rack are separated", () => {
  const brokers = ["a", "a", "b", "b"].map((rack, id) => broker(id, { rack }))
  const { after, copies } = planned(
    cluster({ brokers, partitions: [partition(0, [0, 1]), partition(1, [2, 3])] }),
    balance,
  )
  for (const { replicas } of after.partitions)
    assert.deepEqual(replicas.map((id) => brokers[id]!.rack).sort(), ["a", "b"])
  assert.equal(copies, 2)
})

test("a new replication factor copies only the replicas that are missing", () => {
  const state = cluster({ brokers: brokersOf(1, 2, 3, 4), partitions: topicOn("t", 12, [1, 2, 3, 4], 2) })
  for (const [factor, expected] of [
    [3, 12],
    [1, 0],
  ] as const) {
    const { after, copies } = planned(state, { kind: "topic", topic: "t", factor })
    assert.equal(copies, expected)
    assert.deepEqual(counts(after), Array(4).fill(3 * factor))
    assert.deepEqual(leaders(after), [3, 3, 3, 3])
  }
})

test("a lower replication factor keeps the replicas that are in sync", () => {
  const lagging = cluster({ partitions: [partition(0, [1, 2, 3], { isr: [2], leader: 2 })] })
  assert.deepEqual(planned(lagging, { kind: "topic", topic: "t", factor: 1 }).after.partitions[0]!.replicas, [2])
})

test("a lower replication factor keeps the replica with all records of a partition that has no leader", () => {
  const offline = cluster({ partitions: [partition(0, [1, 2, 3], { isr: [], complete: [1], leader: -1 })] })
  assert.deepEqual(planned(offline, { kind: "topic", topic: "t", factor: 1 }).after.partitions[0]!.replicas, [1])
})

test("a move in progress counts as done", () => {
  const partitions = [partition(0, [1, 2], { adding: [2], removing: [1] }), partition(1, [1])]
  assert.deepEqual(planned(cluster({ brokers: brokersOf(1, 2), partitions }), balance).moves, [])
})

test("an impossible goal is refused with the reason", () => {
  const brokers = [broker(1), broker(2), broker(3), broker(4, { fenced: true }), broker(5, { machine: "broker 1" })]
  const state = cluster({ brokers })
  const topic = { kind: "topic", topic: "t" } as const
  const refused: [Goal, RegExp][] = [
    [{ kind: "drain", broker: 3 }, /t-0 needs 3 replicas, and only 2 machines are left/],
    [{ ...topic, topic: "u" }, /no topic u/],
    [{ ...topic, to: [1, 9] }, /no broker 9; there are 1, 2, 3, 4, 5/],
    [{ ...topic, to: [1, 4], factor: 2 }, /broker 4 is fenced/],
    [{ ...topic, to: [1, 2] }, /t-0 needs 3 replicas, and the list of brokers has only 2 brokers$/],
    [{ ...topic, to: [1, 5], factor: 2 }, /the list of brokers has only 1 machine$/],
    [{ ...topic, factor: 4 }, /needs 4 replicas, and only 3 machines are available/],
  ]
  for (const [goal, expected] of refused) assert.match(refusal(state, goal), expected)
  const four = cluster({ brokers: brokersOf(1, 2, 3, 4) })
  const cordoned = usageOf(four, () => 0, { 4: { isCordoned: true } })
  assert.match(
    refusal(four, { kind: "drain", broker: 3 }, cordoned),
    /only 2 brokers are left \(broker 4 is cordoned\)/,
  )
})

/** Disks of 100 GiB. A replica that is being added has no bytes yet. */
const smallDisks = (state: ClusterState, bytes: number, freeGiB: readonly number[]): Usage =>
  new Map(
    state.brokers.map(({ id }, index) => {
      const held = state.partitions.filter((each) => each.replicas.includes(id) && !each.adding.includes(id))
      const replicas = new Map(held.map((each) => [nameOf(each), bytes]))
      return [id, { replicas, totalBytes: 100 * GiB, usableBytes: freeGiB[index]! * GiB, isCordoned: false }]
    }),
  )
const drainFirst: Goal = { kind: "drain", broker: 1 }

test("a plan that does not fit is refused with the missing bytes, also if each replica is small", () => {
  for (const count of [4, 400]) {
    const state = cluster({ brokers: brokersOf(1, 2), partitions: topicOn("t", count, [1], 1) })
    const usage = (freeGiB: number) => smallDisks(state, (4 * GiB) / count, [50, freeGiB])
    for (const goal of [drainFirst, { kind: "topic", topic: "t", factor: 2 } as const]) {
      assert.match(refusal(state, goal, usage(12)), /does not fit.*missing: 2.1\d? GB on broker 2 /)
      assert.equal(refusal(state, goal, usage(15)), "possible")
    }
  }
})

test("a plan leaves the room that moves in progress need", () => {
  const state = cluster({ partitions: [partition(0, [1]), partition(1, [3, 2], { isr: [3], adding: [2] })] })
  const usage = (freeGiB: number) => smallDisks(state, 10 * GiB, [50, 25, freeGiB])
  assert.match(refusal(state, drainFirst, usage(15)), /does not fit/)
  assert.deepEqual(planned(state, drainFirst, usage(25)).moves[0]!.replicas, [3])
})

test("a move within one disk needs room for a second copy, and the next move uses that room again", () => {
  const brokers = [1, 2].map((id) => broker(id, { machine: "m" }))
  const state = cluster({ brokers, partitions: topicOn("t", 6, [1], 1) })
  const usage = (freeGiB: number) => smallDisks(state, 10 * GiB, [freeGiB, freeGiB])
  assert.match(refusal(state, drainFirst, usage(18)), /missing: 2.1\d? GB on broker 1\/2 /)
  assert.equal(planned(state, drainFirst, usage(20)).copies, 6)
})

function randomCluster(random: SeededRandom, isPlain: boolean): ClusterState {
  const [machines, racks] = [4 + random.int(4), isPlain ? 1 : 1 + random.int(3)]
  const brokers = range(machines + (isPlain ? 0 : random.int(machines))).map((id) =>
    broker(id, { machine: `m${id % machines}`, rack: `r${(id % machines) % racks}` }),
  )
  const place = (factor: number) => {
    const chosen: number[] = []
    while (chosen.length < factor) {
      const id = Math.min(random.int(brokers.length), random.int(brokers.length))
      if (!chosen.some((other) => other % machines === id % machines)) chosen.push(id)
    }
    return chosen
  }
  const partitions = range(1 + random.int(6)).flatMap((topic) => {
    const factor = 1 + random.int(3)
    return range(1 + random.int(24)).map((index) => partition(index, place(factor), { topic: `t${topic}` }))
  })
  return cluster({ brokers, partitions })
}

test("no plan makes a partition less safe, and a second plan is empty", () => {
  for (const seed of range(300)) {
    const random = new SeededRandom(`plan ${seed}`)
    const state = randomCluster(random, false)
    const usage = usageOf(state, () => random.int(4) ** 3 * GiB)
    const factor = 1 + random.int(3)
    const goals: Goal[] = [balance, { kind: "drain", broker: 0 }, { kind: "topic", topic: "t0", factor }]
    for (const goal of goals) {
      const { after, copies } = planned(state, goal, usage)
      const distinct = (ids: readonly number[], key: "rack" | "machine") =>
        new Set(ids.map((id) => state.brokers[id]![key])).size
      for (const [index, { topic, replicas }] of after.partitions.entries()) {
        const before = state.partitions[index]!.replicas
        assert.equal(replicas.length, goal.kind === "topic" && topic === "t0" ? factor : before.length)
        assert.equal(distinct(replicas, "machine"), replicas.length)
        if (goal.kind === "balance") assert.ok(distinct(replicas, "rack") >= distinct(before, "rack"))
      }
      if (goal.kind === "drain") assert.deepEqual([counts(after)[0], copies], [0, counts(state)[0]], `seed ${seed}`)
      assert.deepEqual(planned(after, goal, usage).moves, [], `seed ${seed}, ${goal.kind}`)
    }
  }
})

test("with disks of any size, no plan fills one beyond its spare room, and a second plan is empty", () => {
  for (const seed of range(300)) {
    const random = new SeededRandom(`disks ${seed}`)
    const state = randomCluster(random, true)
    const sizes = new Map(state.partitions.map((each) => [nameOf(each), random.int(4) ** 3 * GiB]))
    const bytesOf = (each: PartitionState) => sizes.get(nameOf(each))!
    const used = ({ partitions }: ClusterState, id: number) =>
      partitions.reduce((sum, each) => sum + (each.replicas.includes(id) ? bytesOf(each) : 0), 0)
    const totals = state.brokers.map(({ id }) => used(state, id) + (1 + random.int(5) ** 4) * GiB)
    const disks = (now: ClusterState) =>
      totals.map((totalBytes, id) => ({ totalBytes, usableBytes: totalBytes - used(now, id) }))
    const { after } = planned(state, balance, usageOf(state, bytesOf, disks(state)))
    for (const [id, total] of totals.entries())
      assert.ok(used(after, id) <= Math.max(used(state, id), total * 0.8), `seed ${seed}`)
    assert.deepEqual(planned(after, balance, usageOf(after, bytesOf, disks(after))).moves, [], `seed ${seed}`)
  }
})

test("without racks, the replicas of each topic differ by one at most, and so do its leaders", () => {
  for (const seed of range(300)) {
    const random = new SeededRandom(`even ${seed}`)
    const state = randomCluster(random, true)
    const { after } = planned(
      state,
      balance,
      usageOf(state, () => random.int(4) ** 3 * GiB),
    )
    for (const topic of new Set(state.partitions.map((each) => each.topic))) {
      assert.ok(spread(counts(after, topic)) <= 1, `seed ${seed}: ${counts(after, topic)}`)
      assert.ok(spread(leaders(after, topic)) <= 1, `seed ${seed}: ${leaders(after, topic)}`)
    }
  }
})
