/** Finds the offsets and sizes of many partitions, with three requests to each leader. */
import { answerMsMax, askBroker, type TopicMetadata } from "../../../../client/admin/diagnosis/inquirer.js"
import { earliestTimestamp, latestTimestamp } from "../../../../client/cluster/lookup.js"
import { Errors } from "../../../../core/protocol/errors.js"
import { describeLogDirs } from "../../../../core/protocol/messages/describe-log-dirs.js"
import { listOffsets } from "../../../../core/protocol/messages/list-offsets.js"
import type { UserClients } from "../../handler.js"
import { clusterAllows } from "../brokers.js"

export interface Log {
  start: number | null
  end: number | null
  bytes: number | null
}

/** By the name of the topic, and then by partition. */
type Logs = Map<string, Map<number, Log>>

const logIn = (logs: Logs, topic: string, partition: number): Log =>
  logs.get(topic)?.get(partition) ?? { start: null, end: null, bytes: null }

/** Fills `logs`. Returns why values are missing. */
async function askLeader(
  clients: UserClients,
  id: number,
  logs: Logs,
  maySeeSizes: boolean,
): Promise<string | undefined> {
  const led = [...logs].map(([topic, partitions]) => ({ topic, partitions: [...partitions.keys()] }))
  const offsets = async (field: "start" | "end", timestamp: number): Promise<boolean> => {
    const topics = led.map(({ topic, partitions }) => ({
      name: topic,
      partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp })),
    }))
    const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: answerMsMax }
    const answer = await askBroker(clients, id, listOffsets, request)
    for (const { name, partitions } of answer?.topics ?? [])
      for (const { partitionIndex, errorCode, offset } of partitions)
        if (errorCode === Errors.NONE) logIn(logs, name, partitionIndex)[field] = Number(offset)
    return answer !== undefined
  }
  // The start is requested first, so it is never after the end.
  const [hasStarts, hasEnds, sizes] = await Promise.all([
    offsets("start", earliestTimestamp),
    offsets("end", latestTimestamp),
    maySeeSizes ? askBroker(clients, id, describeLogDirs, { topics: led }) : null,
  ])
  for (const { name, partitions } of sizes?.results.flatMap(({ topics }) => topics) ?? [])
    for (const { partitionIndex, partitionSize, isFutureKey } of partitions)
      if (!isFutureKey) logIn(logs, name, partitionIndex).bytes = Number(partitionSize)
  if (!hasStarts || !hasEnds || sizes === undefined) return `Broker ${id} does not respond, so some values are missing.`
  if ([...logs.values()].some((ofTopic) => [...ofTopic.values()].some(({ end }) => end === null)))
    return `Some partitions of broker ${id} are not ready, so their values are missing.`
  return sizes === null || sizes.errorCode === Errors.CLUSTER_AUTHORIZATION_FAILED
    ? "Sizes need the right Describe on the cluster."
    : undefined
}

export async function logsOf(clients: UserClients, topics: readonly TopicMetadata[]) {
  const byLeader = new Map<number, Logs>()
  for (const { name, partitions } of topics)
    for (const { partitionIndex, leaderId } of partitions) {
      if (leaderId < 0) continue
      const logs: Logs = byLeader.get(leaderId) ?? new Map()
      const ofTopic = logs.get(name!) ?? new Map<number, Log>()
      byLeader.set(leaderId, logs.set(name!, ofTopic.set(partitionIndex, { start: null, end: null, bytes: null })))
    }
  const maySeeSizes = await clusterAllows(clients, "describe")
  const gaps = await Promise.all([...byLeader].map(([id, logs]) => askLeader(clients, id, logs, maySeeSizes)))
  const none: Logs = new Map()
  return {
    gaps: [...new Set(gaps.flatMap((gap) => gap ?? []))],
    logOf: (topic: string, { leaderId, partitionIndex }: TopicMetadata["partitions"][number]): Log =>
      logIn(byLeader.get(leaderId) ?? none, topic, partitionIndex),
  }
}
