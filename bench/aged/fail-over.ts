/**
 * Kills the node that leads a topic and both coordinators, and measures when each kind of client can write again.
 *
 * The next leader is paused for the last records, so the third replica must truncate. That one is the active
 * controller, because an election in the quorum would hide the rest.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { succeeded } from "../../compat/upgrade/stage.js"
import type { Admin } from "../../src/client/index.js"
import { eventually, until } from "../../verify/harness/until.js"
import { type Cost, usageOf } from "./cost.js"
import { coordinatorTopics, events, type UsedCluster } from "./used-cluster.js"

const topics = [events.topic, ...coordinatorTopics]
const record = { ...events, value: Buffer.alloc(130, 1) }
const missedRecords = 5
const missedEveryMs = 20
const attemptsMax = 3

async function assign(admin: Admin, replicas: readonly number[]): Promise<void> {
  const places = topics.map((topic) => ({ topic, partition: 0 }))
  succeeded(await admin.alterPartitionReassignments(places.map((place) => ({ ...place, replicas }))))
  await until(`node ${replicas[0]} leads, and all are in sync`, async () => {
    await admin.electLeaders(places)
    const partitions = succeeded(await admin.describeTopics(topics)).flatMap((topic) => topic.partitions)
    return partitions.every(({ leader, isr }) => leader === replicas[0] && isr.length === replicas.length)
  })
}

function truncations({ servers }: UsedCluster, nodeId: number): number {
  const lines = servers.node(nodeId).process.output.split("\n")
  return lines.filter((line) => line.includes("truncated") && line.includes(`${events.topic}-0`)).length
}

/** The usage is that of the two other nodes until the end of each gap. Rejects if no attempt has a truncation. */
export async function failOver(cluster: UsedCluster): Promise<Record<"producer" | "commit" | "transaction", Cost>> {
  const { servers } = cluster
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    await using client = cluster.connect()
    const admin = client.admin()
    const third = (await admin.describeQuorum()).leaderId
    const [leader, next] = servers.nodes.map(({ id }) => id).filter((id) => id !== third) as [number, number]
    await assign(admin, [leader, next, third])
    const [plain, transactional] = [client.producer({ linger: 0 }), client.producer({ transactionalId: "shop" })]
    const writes = [
      () => plain.send(record),
      async () => succeeded(await admin.alterGroupOffsets("shop", [{ ...events, offset: 1n }])),
      () => transactional.transaction((open) => open.send(record)),
    ]
    const unreplicated = client.producer({ linger: 0, acks: 1, idempotent: false })
    await unreplicated.send(record)
    for (const write of writes.toReversed()) await eventually<unknown>("a write before the kill", write)

    const truncationsBefore = truncations(cluster, third)
    const others = [servers.node(next).process, servers.node(third).process]
    process.kill(servers.node(next).process.pid, "SIGSTOP")
    for (let sent = 0; sent < missedRecords; sent++)
      await Promise.all([unreplicated.send(record), sleep(missedEveryMs)])
    await servers.node(leader).kill()
    const [killedMs, before] = [performance.now(), usageOf(others)]
    process.kill(servers.node(next).process.pid, "SIGCONT")
    const gaps = writes.map(async (write) => {
      await eventually<unknown>("a write after the kill", write)
      return { value: performance.now() - killedMs, ...usageOf(others, before) }
    })
    const [producer, commit, transaction] = (await Promise.all(gaps)) as [Cost, Cost, Cost]
    const hasTruncated = truncations(cluster, third) > truncationsBefore
    await servers.start()
    if (hasTruncated) return { producer, commit, transaction }
  }
  throw new Error(`no follower has truncated its log in ${attemptsMax} fail-overs`)
}
