/**
 * Measures the CPU time of the controller's decisions without the other nodes, at several sizes of the cluster.
 *
 * In the whole simulation, all nodes share the caches of the processor, so the same work is slower in a larger cluster.
 * Here only the controller runs, with a log in memory. This module sends the requests of the brokers, and their time is
 * included.
 */
import { type ControllerWorld, inControllerWorld } from "../../src/broker/controller/fixtures/controller-world.js"
import type { MetadataImage } from "../../src/broker/metadata/image.js"
import { alterPartition } from "../../src/core/protocol/messages/alter-partition.js"
import { alterPartitionReassignments } from "../../src/core/protocol/messages/alter-partition-reassignments.js"
import { partitionsPerTopic, racks, replicationFactor, sizeOf, topicsPerRequest } from "./size.js"
import { partitionsOf, type Placed } from "./spread.js"
import { startStopwatch } from "./stopwatch.js"

export interface Work {
  readonly records: number
  readonly cpuMs: number
}

type Operation = (t: ControllerWorld, brokerIds: readonly number[]) => Promise<void>

export const operations: Readonly<Record<string, Operation>> = {
  "loss and return of a rack": async (t, brokerIds) => {
    const rack = brokerIds.filter((id) => id % racks === 0)
    await restart(t, rack, "killed")
    await t.controller.electLeaders(null, { unclean: false })
  },
  "rolling restart": async (t, brokerIds) => {
    for (const id of brokerIds) await restart(t, [id], "stopped")
    await t.controller.electLeaders(null, { unclean: false })
  },
  "move of partitions": move,
}

/** The work of each of `operations`. */
export async function measureController(brokers: number): Promise<Work[]> {
  const brokerIds = Array.from({ length: brokers }, (_, index) => firstBrokerId + index)
  const works: Work[] = []
  await inControllerWorld(async (t) => {
    for (const id of brokerIds) await start(t, id)
    const topic = { numPartitions: partitionsPerTopic, replicationFactor, assignments: [], configs: [] }
    const topics = Array.from({ length: sizeOf(brokers).topics }, (_, index) => ({ ...topic, name: `topic_${index}` }))
    while (topics.length > 0)
      await t.controller.createTopics(topics.splice(0, topicsPerRequest), { validateOnly: false })
    for (const run of Object.values(operations)) {
      const { offset } = t.image
      const stop = startStopwatch()
      await run(t, brokerIds)
      works.push({ cpuMs: stop(), records: t.image.offset - offset })
      if (partitionsOf(t.image).some(({ state }) => state.isr.length !== replicationFactor))
        throw new Error("a replica is not in sync after an operation of the controller")
    }
  })
  return works
}

/** Above the id of the controller. */
const firstBrokerId = 1000
const lookAgainMs = 10
/** Below the limit of uncommitted decisions in `ControllerWorld`. */
const concurrentRequestsMax = 50

async function start(t: ControllerWorld, id: number): Promise<void> {
  t.probes.delete(id)
  await t.register(id, { rack: `rack-${id % racks}` })
  await t.heartbeat(id)
  t.beat(id)
}

const epochOf = (t: ControllerWorld, id: number): number => t.image.brokers.get(id)!.brokerEpoch

async function restart(t: ControllerWorld, ids: readonly number[], how: "stopped" | "killed"): Promise<void> {
  const before = t.image.topics
  for (const id of ids) {
    if (how === "stopped") await t.heartbeat(id, { wantShutDown: true })
    t.silence(id)
    t.probes.set(id, "refused")
    t.controller.brokerDisconnected(id, epochOf(t, id))
  }
  while (!ids.every((id) => t.isFenced(id))) await t.passTime(lookAgainMs)
  for (const id of ids) await start(t, id)
  await addFollowers(t, before)
}

/** Moves one replica of every twentieth partition to another broker of the same rack. */
async function move(t: ControllerWorld, brokerIds: readonly number[]): Promise<void> {
  const before = t.image.topics
  const next = (id: number): number => firstBrokerId + ((id - firstBrokerId + racks) % brokerIds.length)
  const topics = partitionsOf(t.image)
    .filter((_, index) => index % 20 === 0)
    .map(({ topic, index, state: { replicas } }) => ({
      name: topic.name,
      partitions: [{ partitionIndex: index, replicas: [...replicas.slice(0, -1), next(replicas.at(-1)!)] }],
    }))
  await t.controller.alterPartitionReassignments(alterPartitionReassignments.request.create({ timeoutMs: 1, topics }))
  await addFollowers(t, before)
}

/** Each leader asks for all replicas to be in sync, in the topics that differ from `before`. */
async function addFollowers(t: ControllerWorld, before: MetadataImage["topics"]): Promise<void> {
  const byLeader = new Map<number, Placed[]>()
  for (const name of t.image.topics.changedKeys(before)) {
    const topic = t.image.topics.get(name)!
    for (const [index, state] of topic.partitions.entries()) {
      if (state.isr.length === state.replicas.length) continue
      if (!byLeader.has(state.leader)) byLeader.set(state.leader, [])
      byLeader.get(state.leader)!.push({ topic, index, state })
    }
  }
  const ask = ([brokerId, led]: [number, Placed[]]) => {
    const topics = led.map(({ topic, index, state: { replicas, leaderEpoch, partitionEpoch } }) => {
      const newIsrWithEpochs = replicas.map((id) => ({ brokerId: id, brokerEpoch: epochOf(t, id) }))
      const partition = { partitionIndex: index, leaderEpoch, partitionEpoch, newIsr: [], newIsrWithEpochs }
      return { topicId: topic.topicId, partitions: [partition] }
    })
    return t.controller.alterPartition(
      alterPartition.request.create({ brokerId, brokerEpoch: epochOf(t, brokerId), topics }),
    )
  }
  const asks = [...byLeader]
  while (asks.length > 0) await Promise.all(asks.splice(0, concurrentRequestsMax).map(ask))
}
