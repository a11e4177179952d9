/**
 * Members of classic groups: they join, get their partitions from the leader of the group, and send a heartbeat when
 * the caller asks for it.
 *
 * The requests are those of a current client. A broker processes one request of a connection at a time, and a join
 * waits for the other members of its group. Therefore each member joins over its own connection, and the groups join in
 * waves. Afterwards a member can send heartbeats over any connection.
 */
import { Writer } from "../../src/core/base/writer.js"
import type { FileRegion } from "../../src/core/env/env.js"
import { Errors } from "../../src/core/protocol/errors.js"
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from "../../src/core/protocol/messages/consumer-protocol.js"
import { heartbeat } from "../../src/core/protocol/messages/heartbeat.js"
import { joinGroup } from "../../src/core/protocol/messages/join-group.js"
import { syncGroup } from "../../src/core/protocol/messages/sync-group.js"
import { BrokerError, type WireClient } from "../../verify/harness/wire-client.js"
import { connectMany, spread, whenReady } from "./coordinator.js"
import type { HeartbeatTask } from "./tasks.js"

const versions = { joinGroup: 9, syncGroup: 5, heartbeat: 4 } as const
const protocolVersion = 0
const protocolType = "consumer"
const protocolName = "range"
/** The defaults of Kafka's consumer. */
const sessionTimeoutMs = 45_000
const rebalanceTimeoutMs = 300_000
const connectionsPerWave = 2500

export class ClassicMember {
  constructor(
    readonly groupId: string,
    readonly memberId: string,
    readonly generationId: number,
  ) {}

  async beat(client: WireClient): Promise<void> {
    const { groupId, memberId, generationId } = this
    const { errorCode } = await client.request(heartbeat, versions.heartbeat, { groupId, memberId, generationId })
    if (errorCode !== Errors.NONE) throw new BrokerError(`heartbeat of ${memberId}`, errorCode)
  }
}

export async function joinClassicGroups(task: HeartbeatTask): Promise<ClassicMember[]> {
  const { groups, membersPerGroup, port } = task
  const members: ClassicMember[] = []
  const groupsPerWave = Math.floor(connectionsPerWave / membersPerGroup)
  for (let first = 0; first < groups; first += groupsPerWave) {
    const count = Math.min(groupsPerWave, groups - first)
    const clients = await connectMany(port, count * membersPerGroup)
    const joined = clients.map((client, index) =>
      join(client, `group-${first + Math.floor(index / membersPerGroup)}`, task),
    )
    members.push(...(await Promise.all(joined)))
    // All waves together may take longer than the session timeout, so the members that have joined send a heartbeat
    // after each wave.
    await spread(clients, members, (client, member) => member.beat(client))
    for (const client of clients) client.close()
  }
  return members
}

async function join(client: WireClient, groupId: string, { topic, partitions }: HeartbeatTask): Promise<ClassicMember> {
  const subscription = consumerProtocolSubscription.create({ topics: [topic] })
  const metadata = versioned((writer) => consumerProtocolSubscription.encode(writer, subscription, protocolVersion))
  const ask = (memberId: string) =>
    client.request(joinGroup, versions.joinGroup, {
      groupId,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      memberId,
      protocolType,
      protocols: [{ name: protocolName, metadata }],
    })
  const { memberId } = await whenReady(`join of ${groupId}`, () => ask(""), Errors.MEMBER_ID_REQUIRED)
  const joined = await whenReady(`join of ${groupId}`, () => ask(memberId))
  const { generationId } = joined
  const assignments = joined.members.map((member, index) => {
    const own = Array.from({ length: partitions }, (_, partition) => partition).filter(
      (partition) => partition % joined.members.length === index,
    )
    const assignment = consumerProtocolAssignment.create({ assignedPartitions: [{ topic, partitions: own }] })
    return {
      memberId: member.memberId,
      assignment: versioned((writer) => consumerProtocolAssignment.encode(writer, assignment, protocolVersion)),
    }
  })
  const request = { groupId, generationId, memberId, protocolType, protocolName, assignments }
  await whenReady(`sync of ${groupId}`, () => client.request(syncGroup, versions.syncGroup, request))
  return new ClassicMember(groupId, memberId, generationId)
}

function versioned(encode: (writer: Writer<FileRegion>) => void): Buffer {
  const writer = new Writer<FileRegion>()
  writer.int16(protocolVersion)
  encode(writer)
  return writer.finishBuffer()
}
