import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import { createTopics } from "../../../core/protocol/messages/create-topics.js"
import { describeQuorum } from "../../../core/protocol/messages/describe-quorum.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { type ClusterWorld, inClusterWorld } from "../fixtures/cluster-world.js"
import { diskOf, formatDisk } from "../fixtures/formatted-disk.js"

const ids = [1, 2, 3]

const metadataPartition = { topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }] }

async function quorumOf(t: ClusterWorld, id: number) {
  const answer = await t.ask(id, describeQuorum, metadataPartition)
  const partition = answer.topics[0]?.partitions[0]
  return partition?.errorCode === 0 ? partition : undefined
}

/** The disks of the voters by node. Undefined while there is no leader. */
const disksOf = async (t: ClusterWorld, id: number) =>
  (await quorumOf(t, id))?.currentVoters.map(({ replicaId, replicaDirectoryId }) => [replicaId, replicaDirectoryId])

/** Waits until all nodes vote, each identified by its disk. */
const untilAllVote = (t: ClusterWorld, id: number) =>
  t.until("three disks vote", async () => {
    const disks = await disksOf(t, id)
    return disks?.length === 3 && disks.every(([, directoryId]) => directoryId !== zeroUuid) ? disks : undefined
  })

async function addTopic(t: ClusterWorld, id: number, name: string): Promise<void> {
  const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  const { topics } = await t.ask(id, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
  assert.equal(topics[0]!.errorCode, 0, topics[0]!.errorMessage ?? "")
}

const topicsOf = async (t: ClusterWorld, id: number) => {
  const flags = { includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false }
  return (await t.ask(id, metadata, { topics: null, ...flags })).topics.map(({ name }) => name)
}

test("two empty disks in the places of two voters decide nothing: the third keeps the metadata and logs the remedy", async () => {
  await inClusterWorld(ids, async (t) => {
    const settings = { "controller.quorum.voters": t.voters(ids) }
    await t.startAll(settings)
    await addTopic(t, 1, "kept")
    for (const id of ids) t.crash(id, "power")
    const starts = [
      t.start(1, settings),
      t.start(2, { ...settings, "log.dirs": "/new-disk" }),
      t.start(3, { ...settings, "log.dirs": "/new-disk" }),
    ]
    for (const start of starts) start.catch(() => {})
    await t.passTime(30_000)
    assert.ok(!t.hasLogged(/the metadata log diverges/))
    assert.ok(!t.hasLogged(/node-[23] info this node is the active controller .*"epoch":[2-9]/))
    const logged = t.logLines.filter((line) => /^node-1 error no controller can be elected/.test(line))
    assert.match(
      logged[0] ?? "",
      /node 2 voted with directory .*, node 3 voted .*Start these nodes with their former disks/,
    )
    assert.equal(logged.length, 1)
    // The former disk of one of them is enough.
    t.crash(2)
    await t.start(2, settings)
    assert.deepEqual(await topicsOf(t, 2), ["kept"])
    await untilAllVote(t, 2)
  })
})

for (const pauseMs of [300, 3000]) {
  test(`a first controller that is ${pauseMs} ms late creates a quorum whose voters are identified by their disks`, async () => {
    await inClusterWorld(ids, async (t) => {
      const starts = t.startAll({ "controller.quorum.voters": t.voters(ids) })
      await t.until("the others have joined", () =>
        t.hasLogged(/node-2 info this node joins a cluster/) && t.hasLogged(/node-3 info this node joins a cluster/)
          ? true
          : undefined,
      )
      t.of(1).machine.pause(pauseMs)
      await starts
      const { currentVoters } = await t.until("somebody leads", () => quorumOf(t, 1))
      assert.ok(currentVoters.every(({ replicaDirectoryId }) => replicaDirectoryId !== zeroUuid))
    })
  })
}

/** Without an id in the log, as after `kafka-storage format` and early versions of Ottla for a single node. */
for (const isKnown of [true, false])
  test(`a single node${isKnown ? "" : " without a disk id in its log"} becomes one of three, and keeps its topics`, async () => {
    await inClusterWorld(ids, async (t) => {
      if (!isKnown) await formatDisk(t.of(1).machine.env, 1)
      const { clusterId } = await t.start(1, {})
      const [[, own]] = (await t.until("it leads", () => disksOf(t, 1))) as [[number, string]]
      assert.equal(own !== zeroUuid, isKnown)
      await addTopic(t, 1, "kept")
      await t.stop(1)
      const settings = { "controller.quorum.voters": t.voters(ids) }
      const starts = t.startAll(settings)
      await t.until("the others have joined", () =>
        t.hasLogged(/node-2 info this node joins a cluster/) && t.hasLogged(/node-3 info this node joins a cluster/)
          ? true
          : undefined,
      )
      t.of(1).machine.pause(500)
      for (const node of await starts) assert.equal(node.clusterId, clusterId)
      const disks = await untilAllVote(t, 2)
      assert.equal(disks.find(([id]) => id === 1)![1], isKnown ? own : diskOf(1))
      const { nodes } = await t.ask(2, describeQuorum, metadataPartition)
      assert.deepEqual(
        nodes.map(({ listeners }) => `${listeners[0]?.host}:${listeners[0]?.port}`),
        ids.map((id) => t.controllerServer(id)),
      )
      for (const id of ids) assert.deepEqual(await topicsOf(t, id), ["kept"])
      // Now any two of them are enough.
      t.crash(1, "power")
      await t.until("another leads", async () => ((await quorumOf(t, 2))?.leaderId ?? 1) !== 1 || undefined)
      assert.deepEqual(await topicsOf(t, 3), ["kept"])
    })
  })
