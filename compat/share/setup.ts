/** Prepares topics and share groups for the checks and the benchmark of queues, on Ottla or on Apache Kafka. */
import { randomBytes } from "node:crypto"
import { type Uuid, zeroUuid } from "../../src/core/base/ids.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { incrementalAlterConfigs } from "../../src/core/protocol/messages/incremental-alter-configs.js"
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import { shareGroupHeartbeat } from "../../src/core/protocol/messages/share-group-heartbeat.js"
import { describeShareGroupOffsets } from "../../src/core/protocol/messages/share-group-offsets.js"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { until } from "../../verify/harness/until.js"
import { type WireClient, withClient } from "../../verify/harness/wire-client.js"
import { expect } from "../work.js"

export const [gap, accept, release, reject, renew] = [0, 1, 2, 3, 4]

/** With these settings, a broker is ready for share groups sooner and allows short locks. */
export const shareSettings = {
  "offsets.topic.num.partitions": "2",
  "share.coordinator.state.topic.num.partitions": "2",
  "group.share.assignment.interval.ms": "0",
  "group.share.min.record.lock.duration.ms": "1000",
  "group.share.min.heartbeat.interval.ms": "500",
  "group.share.heartbeat.interval.ms": "500",
  "ottla.http.listeners": "",
}

/** The topic and its share group have the same name. */
export interface Queue {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: number
}

export interface QueueOptions {
  readonly partitions?: number
  readonly replicas?: number
  /** Without the prefix `share.`. By default the group starts at the earliest offset. */
  readonly group?: Readonly<Record<string, string>>
}

const groupResource = 32

export const newMemberId = (): string => randomBytes(16).toString("base64url")

export const topicMetadata = (client: WireClient, name: string) =>
  client.request(metadata, 12, metadata.request.create({ topics: [{ name, topicId: zeroUuid }] }))

export async function setGroup(client: WireClient, groupId: string, settings: Readonly<Record<string, string>>) {
  const configs = Object.entries(settings).map(([name, value]) => ({
    name: `share.${name}`,
    configOperation: 0,
    value,
  }))
  const resources = [{ resourceType: groupResource, resourceName: groupId, configs }]
  return (await client.request(incrementalAlterConfigs, 1, { resources, validateOnly: false })).responses[0]!
}

/** The settings come first, so a broker that knows the topic knows them too. */
export async function createQueue(client: WireClient, name: string, options: QueueOptions = {}): Promise<Queue> {
  const { partitions = 1, replicas = -1, group } = options
  const { errorCode, errorMessage } = await setGroup(client, name, { "auto.offset.reset": "earliest", ...group })
  expect(errorCode === 0, `the settings of ${name}: error ${errorCode} ${errorMessage}`)
  await client.createTopic(name, partitions, {}, replicas)
  return { name, partitions, topicId: (await topicMetadata(client, name)).topics[0]!.topicId }
}

export const batchOf = (values: readonly (string | Buffer)[], timestamp = Date.now()): Buffer =>
  buildBatch({ records: values.map((value) => ({ value: Buffer.from(value) })), timestamp })

export const numbers = (count: number, first = 0): number[] => Array.from({ length: count }, (_, at) => first + at)

export const coordinatorOf = (client: WireClient, key: string, keyType: 0 | 2 = 0) =>
  until(`there is a coordinator of ${key}`, async () => {
    const { coordinators } = await client.request(findCoordinator, 6, { key: "", keyType, coordinatorKeys: [key] })
    return coordinators.find(({ errorCode }) => errorCode === 0)
  })

/** Resolves when the member has partitions, which happens after their state is initialized. */
export async function joinGroup(client: WireClient, { name, partitions }: Queue, memberId: string, isFirst = true) {
  let [memberEpoch, errorCode] = [0, 0]
  async function hasPartitions(): Promise<boolean> {
    const request = { groupId: name, memberId, memberEpoch, subscribedTopicNames: [name] }
    // The coordinator can move during the wait.
    const answer = await withClient(await coordinatorOf(client, name), (coordinator) =>
      coordinator.request(shareGroupHeartbeat, 1, request),
    )
    errorCode = answer.errorCode
    memberEpoch = errorCode === 0 ? answer.memberEpoch : 0
    return (answer.assignment?.topicPartitions[0]?.partitions.length ?? 0) >= (isFirst ? partitions : 1)
  }
  await until(`a member of ${name} has its partitions`, hasPartitions, { state: () => `error ${errorCode}` })
}

export const leaveGroup = async (client: WireClient, { name }: Queue, memberId: string) =>
  withClient(await coordinatorOf(client, name), (coordinator) =>
    coordinator.request(shareGroupHeartbeat, 1, { groupId: name, memberId, memberEpoch: -1 }),
  )

/** Of the first partition. */
export const lagOf = (client: WireClient, { name }: Queue): Promise<number> =>
  until(`the offsets of ${name} are described`, async () => {
    const groups = [{ groupId: name, topics: [{ topicName: name, partitions: [0] }] }]
    const answer = await withClient(await coordinatorOf(client, name), (coordinator) =>
      coordinator.request(describeShareGroupOffsets, 1, { groups }),
    )
    const found = answer.groups[0]?.topics[0]?.partitions[0]
    return found?.errorCode === 0 ? found.lag : undefined
  })

export const untilFinished = (client: WireClient, queue: Queue): Promise<unknown> =>
  until(`all records of ${queue.name} are finished`, async () => (await lagOf(client, queue)) === 0)
