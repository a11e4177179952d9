import assert from "node:assert/strict"
import { test } from "node:test"
import { createTopics } from "../../../core/protocol/messages/create-topics.js"
import { introduceNode } from "../../../core/protocol/messages/introduce-node.js"
import { othersWaitMs } from "../../../broker/raft/meeting.js"
import { type ClusterWorld, controllerPort, inClusterWorld } from "../fixtures/cluster-world.js"
import { copyDisk } from "../fixtures/disk-copy.js"

const ids = [1, 2, 3]

async function addTopic(t: ClusterWorld, id: number, name: string): Promise<void> {
  const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  const { topics } = await t.ask(id, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
  assert.equal(topics[0]!.errorCode, 0, topics[0]!.errorMessage ?? "")
}

const backUp = (t: ClusterWorld, id: number) => copyDisk(t.of(id).machine, "/data", t.of(id).machine, "/backup")
const restore = (t: ClusterWorld, id: number) => copyDisk(t.of(id).machine, "/backup", t.of(id).machine, "/data")
const voters = (t: ClusterWorld) => ({ "controller.quorum.voters": t.voters(ids) })

test("a controller restored from a backup of the time when it was alone does not lead, and the others keep their metadata", async () => {
  await inClusterWorld(ids, async (t) => {
    await t.start(1, {})
    await t.stop(1)
    await backUp(t, 1)
    await t.startAll(voters(t))
    await t.until("all vote", () =>
      t.hasLogged(/node-2 info this controller has joined/) && t.hasLogged(/node-3 info this controller has joined/)
        ? true
        : undefined,
    )
    await addTopic(t, 1, "kept")
    for (const id of ids) t.crash(id, "power")
    await restore(t, 1)
    const others = t.startAll(voters(t), [2, 3])
    assert.match(
      await t.refusal(1, voters(t)),
      /the metadata on this disk is older than the cluster's.*the voters 1,2,3.*start this node with its newest disk/,
    )
    await others
    await t.passTime(5000)
    for (const id of [2, 3]) assert.deepEqual(t.of(id).fatal, [])
  })
})

test("an only voter logs why it waits for silent controllers, and does not wait without others in its settings", async () => {
  await inClusterWorld([1, 2], async (t) => {
    const startMs = async (settings: Record<string, string>) => {
      const beganMs = t.world.nowMs
      await t.start(1, settings)
      const tookMs = t.world.nowMs - beganMs
      await t.stop(1)
      return tookMs
    }
    const reason = /node-1 info this node is its only voter, and waits up to 3 s .*restored from a copy/
    await startMs({})
    for (const settings of [
      {},
      { "controller.quorum.voters": t.voters([1]) },
      { "controller.quorum.bootstrap.servers": t.servers([1]) },
    ])
      assert.ok((await startMs(settings)) < 1000, JSON.stringify(settings))
    assert.ok(!t.hasLogged(reason))
    assert.ok((await startMs({ "controller.quorum.voters": t.voters([1, 2]) })) >= othersWaitMs)
    assert.equal(t.logLines.filter((line) => reason.test(line)).length, 1)
  })
})

test("an only voter leads again after a power cut while another node became a voter", async () => {
  await inClusterWorld([1, 2], async (t) => {
    const voters = { "controller.quorum.voters": t.voters([1, 2]) }
    await t.start(1, {})
    await t.stop(1)
    await t.start(1, voters)
    const syncLatencyNs = { least: 100_000_000, spread: 0 }
    const second = t.start(2, voters)
    await t.until("node 2 serves", () => t.of(2).node)
    Object.assign(t.of(1).machine.disk.options, { syncLatencyNs })
    await t.until("node 2 has read that it votes", async () => {
      const { voters, votersOffset } = await t.ask(2, introduceNode, { nodeId: 1 }, { port: controllerPort })
      return (votersOffset >= 0 && voters.length > 1) || undefined
    })
    t.crash(1, "power")
    await t.passTime(1000)
    await t.start(1, voters)
    await second
    await t.until("both vote", () => t.hasLogged(/node-2 info this controller has joined/) || undefined)
  })
})

test("a majority without a committed change cannot remove it from the node that has it, which stops with the remedy", async () => {
  await inClusterWorld(ids, async (t) => {
    await t.startAll(voters(t))
    await t.stop(1)
    await backUp(t, 1)
    t.crash(3)
    await t.startAll(voters(t), [1])
    await addTopic(t, 2, "kept")
    await t.passTime(6000)
    t.crash(1, "power")
    t.crash(2, "power")
    await restore(t, 1)
    // These two disks contain nothing about the topic.
    await t.startAll(voters(t), [1, 3])
    t.start(2, voters(t)).catch(() => {})
    // It stops, or waits if the majority has used an old epoch again.
    const reason = await t.until(
      "node 2 says it",
      () => t.of(2).fatal[0] ?? t.logLines.find((line) => /node-2 error node [13] leads .* has led before/.test(line)),
    )
    assert.match(reason, /node [13] leads the quorum in epoch \d+, .*replaced by (an )?older cop.*cluster restore/)
  })
})

test("a new controller whose metadata folder was deleted does not start, because it could vote for a node without committed metadata", async () => {
  await inClusterWorld(ids, async (t) => {
    await t.startAll(voters(t))
    t.crash(3)
    await addTopic(t, 1, "kept")
    await t.passTime(10_000)
    for (const id of [1, 2]) t.crash(id)
    const { disk } = t.of(1).machine.restart()
    await disk.removeDirectory("/data/__cluster_metadata-0")
    await disk.syncDirectory("/data")
    t.start(3, voters(t)).catch(() => {})
    for (let starts = 0; starts < 2; starts++)
      assert.match(await t.refusal(1, voters(t)), /__cluster_metadata-0 is missing.*ottla cluster restore/)
  })
})

test("a process with a copy of a node's disk is refused, whether or not the node leads", async () => {
  await inClusterWorld([...ids, 4], async (t) => {
    await t.startAll(voters(t), ids)
    for (const id of [1, 2]) {
      await t.stop(id)
      await copyDisk(t.of(id).machine, "/data", t.of(4).machine, `/copy-${id}`)
      await t.start(id, voters(t))
      const refusal = await t.refusal(4, { ...voters(t), "node.id": String(id), "log.dirs": `/copy-${id}` })
      assert.match(refusal, new RegExp(`two processes run as node ${id}, with copies of one disk`))
    }
  })
})

test("a node reports that a copy of its disk leads the quorum", async () => {
  await inClusterWorld([...ids, 4], async (t) => {
    const quorum = { "controller.quorum.bootstrap.servers": t.servers(ids) }
    await t.startAll(quorum, ids)
    await t.stop(1)
    await copyDisk(t.of(1).machine, "/data", t.of(4).machine, "/copy")
    await t.start(4, { ...quorum, "node.id": "1", "log.dirs": "/copy" })
    for (let stops = 0; !t.hasLogged(/node-4 info this node is the active controller/); stops++) {
      assert.ok(stops < 10, "the copy leads")
      for (const id of [2, 3]) t.crash(id)
      await t.passTime(2000)
      await t.startAll(quorum, [2, 3])
    }
    t.start(1, quorum).catch(() => {})
    const reason = await t.until("node 1 stops", () => t.of(1).fatal[0])
    assert.match(reason, /two processes run as node 1, with copies of one disk/)
  })
})

test("a process with a copy of the only controller's disk is refused", async () => {
  await inClusterWorld([1, 2, 3], async (t) => {
    const quorum = { "controller.quorum.voters": t.voters([1]) }
    await t.start(1, quorum)
    await t.start(2, { ...quorum, "process.roles": "broker" })
    await t.stop(1)
    await copyDisk(t.of(1).machine, "/data", t.of(3).machine, "/copy")
    await t.start(1, quorum)
    assert.match(
      await t.refusal(3, { ...quorum, "node.id": "1", "log.dirs": "/copy" }),
      /two processes run as node 1, with copies of one disk/,
    )
  })
})

test("brokers do not return to the metadata of a controller that was restored from a backup", async () => {
  await inClusterWorld(ids, async (t) => {
    const quorum = { "controller.quorum.voters": t.voters([3]) }
    const controller = { ...quorum, "process.roles": "controller" }
    const broker = { ...quorum, "process.roles": "broker" }
    const startAll = () => Promise.all([t.start(3, controller), t.start(1, broker), t.start(2, broker)])
    await startAll()
    await t.stop(3)
    await backUp(t, 3)
    await t.start(3, controller)
    await addTopic(t, 1, "kept")
    await t.passTime(6000)
    t.crash(3)
    await restore(t, 3)
    await t.start(3, controller)
    for (const id of [1, 2])
      assert.match(
        await t.until(`broker ${id} stops`, () => t.of(id).fatal[0]),
        /node 3 leads the quorum in epoch \d+, .*delete the data of node 3/,
      )
    // They also refuse it after a restart, without asking again and again.
    const requests = t.logLines.length
    for (const id of [1, 2]) {
      t.start(id, broker).catch(() => {})
      await t.until(`broker ${id} stops again`, () => t.of(id).fatal[1])
    }
    assert.ok(t.logLines.length - requests < 100)
  })
})
