import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../verify/harness/series.js"
import { createTopics } from "../protocol/messages/create-topics.js"
import { describeQuorum } from "../protocol/messages/describe-quorum.js"
import { metadata } from "../protocol/messages/metadata.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"
import { Pulse } from "./fixtures/pulse.js"

const ids = [1, 2, 3]

interface PartitionState {
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly isrNodes: readonly number[]
}

/** The partitions of the topic, as a running node knows them. */
async function states(t: ClusterWorld, from: number): Promise<PartitionState[]> {
  const { topics } = await t.ask(from, metadata, {
    topics: [{ topicId: "AAAAAAAAAAAAAAAAAAAAAA", name: "t" }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: false,
    includeClusterAuthorizedOperations: false,
  })
  return [...topics[0]!.partitions].sort((a, b) => a.partitionIndex - b.partitionIndex)
}

/** The leader of the quorum, as a running node knows it. */
async function quorum(t: ClusterWorld, from = 1): Promise<{ readonly leaderId: number; readonly leaderEpoch: number }> {
  const { topics } = await t.ask(from, describeQuorum, {
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  })
  const { leaderId, leaderEpoch } = topics[0]!.partitions[0]!
  return { leaderId, leaderEpoch }
}

/** The active controller or another node, alternating. */
async function victim(t: ClusterWorld, round: number): Promise<number> {
  const { leaderId } = await quorum(t)
  return round % 2 === 0 ? leaderId : otherThan(leaderId)
}

const otherThan = (id: number): number => ids.find((each) => each !== id)!

const isWhole = (t: ClusterWorld, from: number) => async () =>
  (await states(t, from)).every(({ isrNodes }) => isrNodes.length === 3) ? true : undefined

/** Three nodes that each lead one partition of three replicas, with a client that produces to each. */
async function underLoad(
  seed: number,
  story: (t: ClusterWorld, pulses: readonly Pulse[]) => Promise<void>,
): Promise<void> {
  await inClusterWorld(
    ids,
    async (t) => {
      await t.startAll(settings(t))
      const assignments = ids.map((_, index) => ({
        partitionIndex: index,
        brokerIds: [...ids.slice(index), ...ids.slice(0, index)],
      }))
      const topic = { name: "t", numPartitions: -1, replicationFactor: -1, assignments, configs: minIsr }
      const created = await t.ask(1, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
      assert.equal(created.topics[0]!.errorCode, 0)
      const pulses = ids.map((_, partition) => new Pulse(t, "t", partition).start())
      await t.until("everybody is answered", () => pulses.every(({ count }) => count > 20) || undefined)
      await story(t, pulses)
      for (const pulse of pulses) pulse.stop()
      for (const id of ids) assert.deepEqual(t.of(id).fatal, [])
    },
    { seed },
  )
}

const minIsr = [{ name: "min.insync.replicas", value: "2" }]
const settings = (t: ClusterWorld) => ({ "controller.quorum.voters": t.voters(ids) })

/** The longest time without an acknowledgement of any partition. */
async function gap(t: ClusterWorld, pulses: readonly Pulse[], strike: () => void, watchMs: number): Promise<number> {
  const fromMs = t.world.nowMs
  strike()
  await t.passTime(watchMs)
  return Math.max(...pulses.map((pulse) => pulse.longestGapMs(fromMs)))
}

const summary = (all: readonly number[]): string => {
  const sorted = [...all].sort((a, b) => a - b)
  const at = (part: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))]!.toFixed(0)
  return `${sorted.length} times: median ${at(0.5)} ms, p99 ${at(0.99)} ms, at most ${sorted.at(-1)!.toFixed(0)} ms without an acknowledgement`
}

test("a killed node is noticed at once, whatever it led", async (context) => {
  const all: number[] = []
  for (const seed of byTier([1], [1, 2])) {
    await underLoad(seed, async (t, pulses) => {
      for (let round = 0; round < 4; round++) {
        const id = await victim(t, round)
        all.push(await gap(t, pulses, () => t.crash(id), 1500))
        await t.start(id, settings(t))
        await t.until("all are in sync", isWhole(t, id))
        await t.passTime(500)
      }
    })
  }
  context.diagnostic(summary(all))
  assert.ok(Math.max(...all) <= 1000, summary(all))
})

test("a silent node is noticed within two seconds", async (context) => {
  const all: number[] = []
  for (const seed of byTier([1], [1, 2])) {
    await underLoad(seed, async (t, pulses) => {
      for (let round = 0; round < 4; round++) {
        const id = await victim(t, round)
        all.push(await gap(t, pulses, () => t.of(id).machine.pause(5000), 5000))
        await t.passTime(2000)
        await t.until("all are in sync", isWhole(t, id))
      }
    })
  }
  context.diagnostic(summary(all))
  assert.ok(Math.max(...all) <= 3000, summary(all))
})

test("a hanging disk of a leader or the controller delays producers for three seconds at most", async (context) => {
  const all: number[] = []
  for (const seed of byTier([1], [1, 2])) {
    await underLoad(seed, async (t, pulses) => {
      for (let round = 0; round < 4; round++) {
        const id = await victim(t, round)
        const other = otherThan(id)
        all.push(await gap(t, pulses, () => t.of(id).machine.disk.hang(6_000), 5_000))
        const now = await states(t, other)
        assert.ok(now.every(({ leaderId, isrNodes }) => leaderId !== id && !isrNodes.includes(id)))
        assert.notEqual((await quorum(t, other)).leaderId, id)
        await t.passTime(1_500)
        await t.until("it is in sync again", isWhole(t, other))
      }
    })
  }
  context.diagnostic(summary(all))
  assert.ok(Math.max(...all) <= 3000, summary(all))
})

test("a broker whose disk becomes 100 ms slower loses its leaderships and that of the quorum", async () => {
  await underLoad(1, async (t, pulses) => {
    const id = (await quorum(t)).leaderId
    const other = otherThan(id)
    const { options } = t.of(id).machine.disk
    options.syncLatencyNs = { least: options.syncLatencyNs.least + 100e6, spread: options.syncLatencyNs.spread }
    const fromMs = t.world.nowMs
    // If the slow broker is the controller, it may resign first. The next one observes the disk for two seconds again.
    await t.until(
      "others lead",
      async () => ((await states(t, other)).every(({ leaderId }) => leaderId !== id) ? true : undefined),
      5000,
    )
    assert.ok(pulses.every((pulse) => pulse.longestGapMs(fromMs) < 1000))
    // The metadata log is written only when there are decisions.
    for (let number = 0; number < 8 && (await quorum(t, other)).leaderId === id; number++) {
      const topic = { name: `u${number}`, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }
      await t.ask(other, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
      await t.passTime(500)
    }
    assert.notEqual((await quorum(t, other)).leaderId, id)
  })
})

test("a leader whose event loop was blocked for longer than clients wait loses its leaderships", async () => {
  await underLoad(1, async (t, pulses) => {
    const id = otherThan((await quorum(t)).leaderId)
    const led = pulses.filter(({ leaderId }) => leaderId === id)
    assert.ok(led.length > 0)
    const fromMs = t.world.nowMs
    t.of(id).machine.pause(2400)
    await t.passTime(4000)
    const other = otherThan(id)
    assert.ok((await states(t, other)).every(({ leaderId, isrNodes }) => leaderId !== id && isrNodes.length === 3))
    for (const pulse of pulses) assert.ok(pulse.longestGapMs(fromMs) < 3500)
  })
})

test("a delay of 100 ms with 2 % packet loss causes no election in ten minutes", async () => {
  await underLoad(1, async (t, pulses) => {
    const network = t.world.network.options
    network.latencyNs = { least: 50e6, spread: 100e6 }
    network.stallChance = 0.02
    network.stallNsMax = 400e6
    for (const pulse of pulses) pulse.patienceMs = 10_000
    const [leaders, elected] = [await states(t, 1), await quorum(t)]
    for (let minute = 0; minute < 10; minute++) {
      await t.passTime(60_000)
      assert.deepEqual(await states(t, 1), leaders)
      assert.deepEqual(await quorum(t), elected)
    }
    assert.ok(pulses.every(({ count }) => count > 500))
  })
})
