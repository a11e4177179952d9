import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { describeQuorum } from "../../core/protocol/messages/describe-quorum.js"
import { updateRaftVoter } from "../../core/protocol/messages/update-raft-voter.js"
import { type ClusterWorld, controllerPort, inClusterWorld } from "./fixtures/cluster-world.js"

const ids = [1, 2, 3]
const metadataPartition = { topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }] }

async function assertStoredHosts(t: ClusterWorld, hostOf: (id: number) => string): Promise<void> {
  // The voters report their addresses one after another.
  await t.passTime(8000)
  const { nodes } = await t.ask(1, describeQuorum, metadataPartition)
  assert.deepEqual(
    nodes.map(({ listeners }) => listeners[0]!.host),
    ids.map(hostOf),
  )
}

for (const host of ["0.0.0.0", "[::]", ""]) {
  test(`with listeners at ${host}:PORT, a controller announces its entry in the voters and a broker its host name`, async () => {
    await inClusterWorld(ids, async (t) => {
      const listeners = `PLAINTEXT://${host}:9092,CONTROLLER://${host}:9093`
      const [node] = await t.startAll({ listeners, "controller.quorum.voters": t.voters(ids) })
      await assertStoredHosts(t, (id) => t.addressOf(id))
      assert.equal(node!.image.brokers.get(2)!.endPoints[0]!.host, "node-2")
    })
  })
}

test("controllers on all interfaces form a cluster from bootstrap servers", async () => {
  await inClusterWorld(ids, async (t) => {
    await t.startAll({
      listeners: "PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093",
      "controller.quorum.bootstrap.servers": ids.map((id) => `node-${id}:9093`).join(),
    })
    await assertStoredHosts(t, (id) => `node-${id}`)
  })
})

const quorums: Readonly<Record<string, (own: number) => Record<string, string>>> = {
  "are bootstrap servers": () => ({ "controller.quorum.bootstrap.servers": "k1:9093,k2:9093,k3:9093" }),
  "call themselves localhost": (own) => ({
    "controller.quorum.voters": ids.map((id) => `${id}@${id === own ? "localhost" : `k${id}`}:9093`).join(),
  }),
}
for (const [form, quorumOf] of Object.entries(quorums)) {
  test(`controllers that ${form} form a cluster, and keep the names by which the others know them`, async () => {
    await inClusterWorld(ids, async (t) => {
      for (const id of ids) t.world.network.addName(`k${id}`, t.addressOf(id))
      const listeners = "PLAINTEXT://:9092,CONTROLLER://:9093"
      for (let start = 0; start < 2; start++) {
        await Promise.all(ids.map((id) => t.start(id, { listeners, ...quorumOf(id) })))
        await assertStoredHosts(t, (id) => `k${id}`)
        for (const id of ids) t.crash(id)
      }
    })
  })
}

/** Where the stored name of node `id` leads after the restart. Machine 5 has no power. */
const wrongMachines: Readonly<Record<string, (id: number) => number>> = {
  "refuse connections": () => 4,
  "do not respond": () => 5,
  "belong to other voters": (id) => (id % 3) + 1,
}
for (const [fault, machineOf] of Object.entries(wrongMachines)) {
  for (const setting of ["voters", "bootstrap.servers"]) {
    test(`a cluster whose stored addresses ${fault} recovers through controller.quorum.${setting}`, async () => {
      await inClusterWorld([...ids, 4, 5], async (t) => {
        const quorum = { [`controller.quorum.${setting}`]: setting === "voters" ? t.voters(ids) : t.servers(ids) }
        const broker = { ...quorum, "process.roles": "broker" }
        await Promise.all([t.startAll(quorum, ids), t.start(4, broker)])
        for (const id of ids) {
          t.world.network.addName(`old-${id}`, t.addressOf(id))
          await t.stop(id)
          const advertised = `PLAINTEXT://node-${id}:9092,CONTROLLER://old-${id}:9093`
          await t.start(id, { ...quorum, "advertised.listeners": advertised })
        }
        await assertStoredHosts(t, (id) => `old-${id}`)
        for (const id of t.nodes.keys()) t.crash(id, "power")
        for (const id of ids) t.world.network.addName(`old-${id}`, t.addressOf(machineOf(id)))
        await Promise.all([t.startAll(quorum, ids), t.start(4, broker)])
        await assertStoredHosts(t, (id) => t.addressOf(id))
      })
    })
  }
}

test("brokers register with a leader that announces an address which they cannot reach", async () => {
  await inClusterWorld([...ids, 4], async (t) => {
    const quorum = { "controller.quorum.voters": t.voters(ids) }
    await t.startAll({ ...quorum, "advertised.listeners": "PLAINTEXT://:9092,CONTROLLER://unknown:9093" }, ids)
    await assertStoredHosts(t, () => "unknown")
    await t.start(4, { ...quorum, "process.roles": "broker" })
  })
})

test("the leader refuses a wildcard as the address of a voter", async () => {
  await inClusterWorld(ids, async (t) => {
    await t.startAll({ "controller.quorum.voters": t.voters(ids) })
    const { topics } = await t.ask(1, describeQuorum, metadataPartition)
    const { leaderId, leaderEpoch, currentVoters } = topics[0]!.partitions[0]!
    const request = {
      clusterId: null,
      currentLeaderEpoch: leaderEpoch,
      voterId: currentVoters[0]!.replicaId,
      voterDirectoryId: currentVoters[0]!.replicaDirectoryId,
      listeners: [{ name: "CONTROLLER", host: "0.0.0.0", port: controllerPort }],
      kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
    }
    const { errorCode } = await t.ask(leaderId, updateRaftVoter, request, { port: controllerPort })
    assert.equal(errorCode, Errors.INVALID_REQUEST)
  })
})
