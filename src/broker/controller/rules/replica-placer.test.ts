import assert from "node:assert/strict"
import { test } from "node:test"
import type { BrokerRegistration } from "../../metadata/image.js"
import { seededInt } from "../../../core/protocol/testdata/random.js"
import { inTurn } from "./broker-order.js"
import { ReplicaLoad } from "./replica-load.js"
import { placeReplicas } from "./replica-placer.js"
import { ClusterTest } from "./fixtures/cluster-test.js"
import { createPartitions, createTopics, type TopicDefaults } from "./topics.js"

const broker = (
  brokerId: number,
  {
    rack = null,
    machineId = null,
    fenced = false,
  }: { rack?: string | null; machineId?: string | null; fenced?: boolean } = {},
): BrokerRegistration => ({
  brokerId,
  rack,
  machineId,
  fenced,
  incarnationId: "AAAAAAAAAAAAAAAAAAAAAA",
  brokerEpoch: 0,
  endPoints: [],
  features: [],
  inControlledShutdown: false,
  logDirs: [],
  cordonedLogDirs: [],
  recordedIn: [],
  objectStore: -1,
})

const countBy = <T>(items: readonly T[]): Map<T, number> =>
  items.reduce((counts, item) => counts.set(item, (counts.get(item) ?? 0) + 1), new Map<T, number>())
const spread = (counts: Map<number, number>, ids: readonly number[]): number => {
  const values = ids.map((id) => counts.get(id) ?? 0)
  return Math.max(...values) - Math.min(...values)
}

test("in any cluster, replicas are on different machines, on different racks if there are enough, and leaders are balanced", () => {
  for (let seed = 1; seed <= 500; seed++) {
    const below = seededInt(seed)
    const racks = 1 + below(4)
    const machines = 1 + below(8)
    const brokers = Array.from({ length: 1 + below(12) }, (_, index) => {
      const machine = below(machines)
      return broker(index + 1, { rack: `r${machine % racks}`, machineId: `m${machine}`, fenced: below(5) === 0 })
    })
    const live = brokers.filter(({ fenced }) => !fenced)
    if (live.length === 0) continue
    const machineCount = new Set(brokers.map(({ machineId }) => machineId)).size
    const rackCount = new Set(brokers.map(({ rack }) => rack)).size
    const factor = 1 + below(Math.min(4, machineCount))
    const count = 1 + below(60)
    const placed = placeReplicas(inTurn(brokers), below(10), count, factor, below)
    const of = (id: number) => brokers[id - 1]!
    for (const replicas of placed) {
      assert.equal(replicas.length, factor)
      assert.equal(new Set(replicas.map((id) => of(id).machineId)).size, factor, `seed ${seed}: machines`)
      assert.equal(new Set(replicas.map((id) => of(id).rack)).size, Math.min(factor, rackCount), `seed ${seed}: racks`)
      assert.equal(of(replicas[0]!).fenced, false, `seed ${seed}: the first replica lives`)
    }
    const leaders = countBy(placed.map((replicas) => replicas[0]!))
    assert.ok(
      spread(
        leaders,
        live.map(({ brokerId }) => brokerId),
      ) <= 1,
      `seed ${seed}: leaders`,
    )
  }
})

test("with equal brokers, replicas are balanced too, and the partitions of a broker that fails are spread over all others", () => {
  for (const size of [3, 4, 5, 8]) {
    const brokers = Array.from({ length: size }, (_, index) => broker(index + 1))
    const ids = brokers.map(({ brokerId }) => brokerId)
    const placed = placeReplicas(inTurn(brokers), 0, size * (size - 1) * 4, 3, () => 0)
    assert.ok(spread(countBy(placed.flat()), ids) <= 2, `${size} brokers`)
    for (const dead of ids) {
      const heirs = countBy(placed.filter(([first]) => first === dead).map(([, second]) => second!))
      assert.ok(
        spread(
          heirs,
          ids.filter((id) => id !== dead),
        ) <= 3,
        `${size} brokers, ${dead} dies: ${JSON.stringify([...heirs])}`,
      )
    }
  }
})

const machinesWith = (sizes: readonly number[]): BrokerRegistration[] =>
  sizes.flatMap((size, machine) =>
    Array.from({ length: size }, (_, lane) => broker(lane * 1000 + machine + 1, { machineId: `m${machine}` })),
  )

test("a broker shares partitions with one broker of each other machine, however many they have", () => {
  for (const [machines, each] of [
    [3, 4],
    [3, 8],
    [5, 6],
  ] as const) {
    const brokers = machinesWith(Array(machines).fill(each))
    const placed = placeReplicas(inTurn(brokers), 0, 960, 3, seededInt(each))
    for (const { brokerId } of brokers) {
      const partners = new Set(placed.filter((replicas) => replicas.includes(brokerId)).flat())
      assert.equal(partners.size, machines, `${machines} x ${each}`)
    }
  }
})

test("on machines with several brokers, the replicas of small topics and of many topics are balanced", () => {
  for (const sizes of [
    [4, 4, 4],
    [8, 8, 8],
    [6, 6, 6, 6, 6],
    [8, 8, 4],
    [4, 4, 4, 1],
  ]) {
    const brokers = machinesWith(sizes)
    for (const count of [1, 3, 6, 30]) {
      const load = new ReplicaLoad()
      const below = seededInt(count)
      for (let topic = 1; topic <= 40; topic++) {
        for (const replicas of placeReplicas(inTurn(brokers), 0, count, 3, below, load)) load.count(replicas)
        for (const machine of sizes.keys()) {
          const counts = brokers
            .filter(({ machineId }) => machineId === `m${machine}`)
            .map(({ brokerId }) => load.replicas(brokerId))
          const allowed = topic === 1 && count <= sizes[0]! ? 2 : 3 + Math.min(...counts) / 4
          assert.ok(Math.max(...counts) - Math.min(...counts) <= allowed, `${sizes}, ${topic} x ${count}: ${counts}`)
        }
      }
    }
  }
})

const defaults = (below: (count: number) => number): TopicDefaults => ({
  numPartitions: 1,
  replicationFactor: 3,
  configProblem: () => undefined,
  configConflict: () => undefined,
  newUuid: () => "AAAAAAAAAAAAAAAAAAAAZA",
  randomInt: below,
})

const topic = (replicationFactor: number, assignments: readonly number[][] = []) => ({
  name: "t",
  numPartitions: assignments.length > 0 ? -1 : 1,
  replicationFactor: assignments.length > 0 ? -1 : replicationFactor,
  assignments: assignments.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
  configs: [],
})

function problemOf(t: ClusterTest, replicationFactor: number, assignments?: readonly number[][]): string | null {
  const { results } = createTopics(t.image, [topic(replicationFactor, assignments)], defaults(seededInt(1)))
  const [result] = results
  return "failure" in result! ? `${result.failure.errorCode} ${result.failure.errorMessage}` : null
}

test("more replicas than machines are refused with the reason", () => {
  const t = new ClusterTest()
  t.start([1, 2, 3], { machineId: "m" })
  assert.equal(problemOf(t, 1), null)
  assert.equal(
    problemOf(t, 2),
    "38 Unable to replicate the partition 2 time(s): The target replication factor of 2 cannot be reached because the 3 registered broker(s) are on only 1 machine(s), and two replicas on one machine would fail together.",
  )
  assert.equal(
    problemOf(t, 4),
    "38 Unable to replicate the partition 4 time(s): The target replication factor of 4 cannot be reached because only 3 broker(s) are registered.",
  )
  assert.equal(
    problemOf(t, 1, [[1, 2]]),
    "39 The manual partition assignment includes brokers 1 and 2, which are on the same machine (m): its failure would take both replicas.",
  )
  t.start([4])
  assert.equal(problemOf(t, 2), null)
})

test("without an active broker, nothing is created", () => {
  const t = new ClusterTest()
  t.start([1, 2])
  t.fence(1)
  t.heartbeat(2, { wantFence: true })
  assert.equal(
    problemOf(t, 1),
    "38 Unable to replicate the partition 1 time(s): All brokers are currently fenced or in controlled shutdown.",
  )
  assert.equal(
    problemOf(t, 1, [[1, 2]]),
    "39 All brokers specified in the manual partition assignment for partition 0 are fenced or in controlled shutdown.",
  )
})

test("additional partitions of a topic also have their replicas on different machines", () => {
  const t = new ClusterTest()
  t.start([1, 2], { machineId: "m" })
  t.start([3])
  t.topic("a", [[1, 3]])
  const { records, results } = createPartitions(
    t.image,
    [{ name: "a", count: 20, assignments: null }],
    defaults(seededInt(3)),
  )
  assert.ok("ok" in results[0]!)
  for (const record of records)
    if (record.type === "PartitionRecord")
      assert.ok(record.value.replicas.includes(3), "one replica is on the other machine")
})

/** A cluster of 60 brokers in 5 racks with these topics. */
function manyTopics(
  requests: number,
  topicsPerRequest: number,
  numPartitions: number,
): { t: ClusterTest; ids: number[] } {
  const t = new ClusterTest()
  const ids = Array.from({ length: 60 }, (_, index) => index + 1)
  for (const id of ids) t.start([id], { rack: `r${id % 5}` })
  const below = seededInt(7)
  for (let request = 0; request < requests; request++) {
    const names = Array.from({ length: topicsPerRequest }, (_, index) => `t${request}-${index}`)
    create(t, names, numPartitions, below)
  }
  return { t, ids }
}

function create(t: ClusterTest, names: readonly string[], numPartitions: number, below = seededInt(1)): void {
  const topics = names.map((name) => ({ ...topic(3), name, numPartitions }))
  const newUuid = () => Buffer.from(Array.from({ length: 16 }, () => below(256))).toString("base64url")
  t.apply(createTopics(t.image, topics, { ...defaults(below), newUuid }).records)
}

const replicasIn = (t: ClusterTest): (readonly number[])[] =>
  [...t.image.topics.values()].flatMap(({ partitions }) => partitions.map(({ replicas }) => replicas))

for (const [requests, topicsPerRequest, numPartitions] of [
  [60, 1, 10],
  [1, 60, 10],
  [6, 100, 1],
] as const) {
  const shape = `${requests} x ${topicsPerRequest} topics with ${numPartitions} partitions`

  test(`leaders and replicas are balanced over all topics: ${shape}`, () => {
    const { t, ids } = manyTopics(requests, topicsPerRequest, numPartitions)
    assert.equal(spread(countBy(replicasIn(t).map(([first]) => first!)), ids), 0)
    assert.ok(spread(countBy(replicasIn(t).flat()), ids) <= 3)
  })

  test(`the leaderships of a lost broker go to different brokers: ${shape}`, () => {
    const { t } = manyTopics(requests, topicsPerRequest, numPartitions)
    const pairs = countBy(replicasIn(t).map(([first, second]) => `${first} to ${second}`))
    assert.equal(Math.max(...pairs.values()), 1)
  })
}

test("an empty broker gets its share of a new topic, and not all of it", () => {
  const { t } = manyTopics(1, 120, 10)
  t.start([61], { rack: "r1" })
  create(t, ["new"], 61)
  const placed = t.image.topics.get("new")!.partitions.map(({ replicas }) => replicas)
  assert.equal(countBy(placed.map(([first]) => first)).get(61), 1)
  assert.ok(countBy(placed.flat()).get(61)! <= 4)
})

test("additional partitions go to the brokers that lead the fewest", () => {
  const t = new ClusterTest()
  t.start([1, 2, 3, 4])
  t.topic("a", [[1], [2]])
  t.topic("b", [[3]])
  for (let seed = 1; seed <= 10; seed++) {
    const { records } = createPartitions(
      t.image,
      [{ name: "b", count: 2, assignments: null }],
      defaults(seededInt(seed)),
    )
    assert.deepEqual(
      records.map((record) => record.type === "PartitionRecord" && record.value.replicas),
      [[4]],
    )
  }
})

test("a deleted topic does not count for the placement or the names of new topics", () => {
  const t = new ClusterTest()
  t.start([1, 2])
  t.topic("a.b", [[1], [1]])
  t.topic("c", [[2]])
  const decide = (name: string) =>
    createTopics(t.image, [{ ...topic(1), name }], { ...defaults(() => 0), index: t.index }).records
  const replicasOf = (name: string) =>
    decide(name).flatMap((record) => (record.type === "PartitionRecord" ? record.value.replicas : []))
  assert.deepEqual([replicasOf("a_b"), replicasOf("d")], [[], [2]])
  t.apply([{ type: "RemoveTopicRecord", value: { topicId: t.image.topics.get("a.b")!.topicId } }])
  assert.deepEqual(replicasOf("a_b"), [1])
})

test("the creation of a topic does not visit the other topics", (context) => {
  const { t } = manyTopics(1, 100, 1)
  t.index.follow(t.image.topics)
  const walks = (["keys", "values", "entries", "changedKeys"] as const).map((name) =>
    context.mock.method(t.image.topics, name),
  )
  const { records } = createTopics(t.image, [{ ...topic(3), name: "a.b" }], { ...defaults(() => 0), index: t.index })
  assert.equal(records.length, 2)
  assert.deepEqual(
    walks.map(({ mock }) => mock.callCount()),
    [0, 0, 0, 0],
  )
})

test("the brokers are put in order once for all topics, until a registration changes", (context) => {
  const t = new ClusterTest()
  t.start([1, 2, 3])
  const walks = context.mock.method(t.image.brokers, "values")
  const create = (name: string, replicationFactor: number) =>
    createTopics(t.image, [{ ...topic(1), name, replicationFactor }], defaults(seededInt(1)))
  for (const name of ["a", "b", "c"]) t.apply(create(name, 3).records)
  assert.equal(walks.mock.callCount(), 1)
  t.start([4])
  assert.ok("ok" in create("d", 4).results[0]!)
})

test("the load of a broker is read once for a topic, not for each partition", (context) => {
  const brokers = inTurn(Array.from({ length: 20 }, (_, index) => broker(index + 1)))
  const load = new ReplicaLoad()
  const reads = (["firsts", "replicas"] as const).map((name) => context.mock.method(load, name))
  placeReplicas(brokers, 0, 100, 3, () => 0, load)
  for (const { mock } of reads) assert.equal(mock.callCount(), brokers.length)
})
