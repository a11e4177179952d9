import assert from "node:assert/strict"
import { test } from "node:test"
import { PublishedMetadata } from "../../broker/requests/published-metadata.js"
import { RoutingStateClient, stateCallDeadlineMs } from "../../broker/share/state-client.js"
import { coordinatorPartition } from "../../core/base/coordinator-key.js"
import {
  coordinatorKeyOf,
  type ShareKey,
  shareStateTopic,
  type StateBatch,
} from "../../broker/coordinator/share/contract.js"
import { recordsBetweenPrunesMin } from "../../broker/coordinator/share/state-cleanup.js"
import { BufferPool } from "../../core/base/buffer-pool.js"
import { SharedReceiveBuffer } from "../../core/net/frame-reader.js"
import type { Peer } from "../../core/net/peer.js"
import { PeerConnection } from "../../core/net/peer-connection.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { deleteTopics } from "../../core/protocol/messages/delete-topics.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { readShareGroupState } from "../../core/protocol/messages/share-state.js"
import { type ClusterWorld, clientPort, inClusterWorld } from "./fixtures/cluster-world.js"
import { connectAs, inSecuredWorld, plain } from "./fixtures/secured-world.js"

// The share coordinators of real nodes, used by a state client on another machine.

const batch = (offset: number, deliveryState = 2): StateBatch => ({
  firstOffset: offset,
  lastOffset: offset,
  deliveryState,
  deliveryCount: 1,
  uncounted: 0,
  declines: 0,
  notBeforeMs: 0,
})

class Site {
  readonly client: RoutingStateClient
  readonly metadata: PublishedMetadata
  /** The node whose metadata the client follows. */
  informant = 1
  requests = 0
  topicId = ""

  constructor(
    readonly t: ClusterWorld,
    readonly settings: Record<string, string>,
  ) {
    const { env } = t.clients
    this.metadata = new PublishedMetadata(env)
    this.client = new RoutingStateClient({
      env,
      nodeId: 99,
      metadata: this.metadata,
      local: undefined as never,
      internalTopics: {
        ensure: async () => {
          await t.ask(this.informant, findCoordinator, { key: "", keyType: 2, coordinatorKeys: [this.keyText()] })
        },
      },
      connect: (address): Peer => {
        const peer = new PeerConnection(address, {
          env,
          clientId: "test",
          shared: new SharedReceiveBuffer(),
          pool: new BufferPool(0),
        })
        const request: Peer["request"] = (...given) => {
          this.requests++
          return peer.request(...given)
        }
        return { address, request, close: () => peer.close() }
      },
      endpointOf: (id) => ({ host: t.addressOf(id), port: clientPort }),
      writeTimeoutMs: 5000,
      onBroken: (error) => assert.ifError(error),
    })
  }

  follow(): void {
    const image = this.t.of(this.informant).node?.image
    if (image !== undefined && image.offset > this.metadata.image.offset) {
      this.metadata.publish(image)
      this.client.onMetadata()
    }
    this.t.clients.env.timers.after(20, () => this.follow())
  }

  async createTopic(name: string): Promise<string> {
    const topic = { name, numPartitions: 20, replicationFactor: 1, assignments: [], configs: [] }
    await this.t.ask(1, createTopics, { topics: [topic], timeoutMs: 5000 })
    return this.t.until("the topic exists", () => this.metadata.image.topics.get(name)?.topicId)
  }

  key(partition = 0, groupId = "g"): ShareKey {
    return { groupId, topicId: this.topicId, partition }
  }

  keyText(): string {
    return coordinatorKeyOf(this.key())
  }

  get coordinator(): number {
    const { partitions } = this.metadata.image.topics.get(shareStateTopic)!
    return partitions[coordinatorPartition(this.keyText(), partitions.length)]!.leader
  }

  /** As its first leader finds it. */
  async create(key: ShareKey, startOffset: number): Promise<void> {
    assert.equal((await this.client.initialize(key, 1, startOffset)).errorCode, Errors.NONE)
    await this.client.read(key, 0)
  }

  async write(key: ShareKey, startOffset: number, batches: readonly StateBatch[] = []): Promise<void> {
    const write = { stateEpoch: 1, leaderEpoch: 0, startOffset, deliveryCompleteCount: batches.length, batches }
    assert.deepEqual(await this.client.write(key, write), { errorCode: Errors.NONE, errorMessage: null })
  }

  /** The start and the end of the first partition of the state topic. */
  async log(): Promise<number[]> {
    const offsetAt = async (timestamp: number) => {
      const topics = [{ name: shareStateTopic, partitions: [{ partitionIndex: 0, timestamp }] }]
      const answer = await this.t.ask(1, listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
      return answer.topics[0]!.partitions[0]!.offset
    }
    return [await offsetAt(-2), await offsetAt(-1)]
  }

  async restart(): Promise<void> {
    this.t.crash(1, "power")
    await this.t.start(1, this.settings)
  }
}

const onSite = (ids: number[], story: (site: Site) => Promise<void>, more: Record<string, string> = {}) =>
  inClusterWorld(ids, async (t) => {
    const site = new Site(t, {
      "controller.quorum.voters": t.voters(ids),
      "share.coordinator.state.topic.num.partitions": String(ids.length),
      ...more,
    })
    await t.startAll(site.settings)
    site.follow()
    site.topicId = await site.createTopic("t")
    await story(site)
    site.client.stop()
    for (const { fatal } of t.nodes.values()) assert.deepEqual(fatal, [])
  })

test("one broker stores a state of 25,000 batches without settings, and has it after a power cut", () =>
  onSite([1], async (site) => {
    const { client } = site
    const key = site.key()
    const batches = Array.from({ length: 25_000 }, (_, at) => batch(at + 1, 2 + 2 * (at % 2)))
    await site.create(key, -1)
    await site.write(key, 0, batches)
    await site.t.passTime(601_000)
    assert.deepEqual(await site.log(), [2, 3])
    await client.read(key, 4)
    await site.restart()
    assert.deepEqual((await client.read(key, -1)).batches, batches)
    const summary = { stateEpoch: 1, leaderEpoch: 4, startOffset: 0, deliveryCompleteCount: 25_000 }
    assert.deepEqual(await client.summary(key), { errorCode: Errors.NONE, errorMessage: null, ...summary })
  }))

test("calls of one turn share a request for each group, and each call gets its own result", () =>
  onSite([1], async (site) => {
    const keys = ["a", "b"].flatMap((group) => Array.from({ length: 20 }, (_, at) => site.key(at, group)))
    await Promise.all(keys.map((key, at) => site.client.initialize(key, 1, at)))
    site.requests = 0
    const found = await Promise.all([...keys, keys[39]!].map((key) => site.client.summary(key)))
    assert.deepEqual(
      found.map(({ startOffset }) => startOffset),
      [...keys.keys(), 39],
    )
    assert.equal(site.requests, 3)
  }))

test("a busy log stays short, although one of its share partitions never changes", () =>
  onSite([1], async (site) => {
    const [idle, ...busy] = Array.from({ length: 20 }, (_, at) => site.key(at))
    for (const key of [idle!, ...busy]) await site.create(key, 0)
    await site.write(idle!, 3, [batch(5)])
    for (let at = 0; at < 700; at++) await Promise.all(busy.map((key) => site.write(key, at, [batch(at + 1)])))
    const [start, end] = await site.log()
    assert.ok(end! > 3 * recordsBetweenPrunesMin && end! - start! < 2 * recordsBetweenPrunesMin, `${start} to ${end}`)
    await site.t.stop(1)
    await site.t.start(1, site.settings)
    assert.deepEqual((await site.client.read(idle!, 0)).batches, [batch(5)])
    assert.equal((await site.client.read(busy[0]!, 0)).startOffset, 699)
  }))

test("an idle coordinator writes one cold snapshot, and the state of a deleted topic leaves the log", () =>
  onSite(
    [1],
    async (site) => {
      await site.client.initialize(site.key(), 1, 0)
      await site.t.passTime(10_000)
      assert.deepEqual(await site.log(), [1, 2])
      const topics = [{ name: "t", topicId: "AAAAAAAAAAAAAAAAAAAAAA" }]
      await site.t.ask(1, deleteTopics, { topics, topicNames: [], timeoutMs: 5000 })
      await site.t.passTime(100)
      assert.equal((await site.log())[1], 3)
      assert.equal((await site.client.summary(site.key())).errorCode, Errors.UNKNOWN_TOPIC_OR_PARTITION)
      await site.t.passTime(2000)
      assert.deepEqual(await site.log(), [3, 3])
    },
    {
      "share.coordinator.cold.partition.snapshot.interval.ms": "1000",
      "share.coordinator.state.topic.prune.interval.ms": "1000",
    },
  ))

for (const fault of ["killed", "silent"] as const)
  test(`a write continues as soon as the metadata replaces a ${fault} coordinator`, () =>
    onSite([1, 2, 3], async (site) => {
      const { t, client } = site
      await site.create(site.key(), 0)
      await site.write(site.key(), 1, [batch(3)])
      const former = site.coordinator
      site.informant = (former % 3) + 1
      if (fault === "killed") t.crash(former)
      else t.of(former).machine.pause(60_000)
      const moved = t.until("it has moved", () => ([former, -1].includes(site.coordinator) ? undefined : t.world.nowMs))
      await site.write(site.key(), 2, [batch(4)])
      const delayMs = t.world.nowMs - (await moved)
      assert.ok(delayMs < 200, `${delayMs} ms`)
      assert.deepEqual((await client.read(site.key(), 0)).batches, [{ ...batch(3), lastOffset: 4 }])
    }))

test("a call ends after its deadline if the state topic cannot be created", () =>
  onSite(
    [1],
    async (site) => {
      const beganMs = site.t.world.nowMs
      const { errorCode, errorMessage } = await site.client.initialize(site.key(), 1, 0)
      assert.equal(errorCode, Errors.COORDINATOR_NOT_AVAILABLE)
      assert.match(errorMessage!, /__share_group_state/)
      assert.ok(Math.abs(site.t.world.nowMs - beganMs - stateCallDeadlineMs) < 200)
    },
    { "share.coordinator.state.topic.replication.factor": "2" },
  ))

test("only brokers may use a share coordinator", () =>
  inSecuredWorld(async (t) => {
    const topicId = await t.createTopic()
    const bob = await connectAs(t, plain("bob"))
    const topics = [{ topicId, partitions: [{ partition: 0, leaderEpoch: 0 }] }]
    const { results } = await bob.send(readShareGroupState, 0, { groupId: "g", topics })
    assert.equal(results[0]!.partitions[0]!.errorCode, Errors.CLUSTER_AUTHORIZATION_FAILED)
  }))
