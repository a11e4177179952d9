/** Reads the leaders and the first and last offsets of the partitions of topics. */
import { byTopic } from "../../../core/base/group-by.js"
import { earliestTimestamp, latestTimestamp } from "../../cluster/lookup.js"
import { Errors } from "../../../core/protocol/errors.js"
import { listOffsets } from "../../../core/protocol/messages/list-offsets.js"
import { allows, answerMsMax, askBroker, describableTopics, type Inquirer } from "./inquirer.js"
import type { Place } from "./types.js"

/** An unknown offset and a missing leader are -1. */
export interface Log extends Place {
  readonly topicId: string
  readonly leader: number
  readonly mayRead: boolean
  start: number
  end: number
  /** The first offset of the oldest open transaction, or else the end. */
  stable: number
}

/** Topics that are deleted, or that the user may not describe, are omitted. The index of a log is its partition. */
export async function readLogs(
  clients: Inquirer,
  topics: readonly string[],
  silent?: ReadonlySet<number>,
): Promise<Map<string, Log[]>> {
  const logs = new Map<string, Log[]>()
  if (topics.length === 0) return logs
  for (const each of await describableTopics(clients, topics)) {
    const { topicId, partitions } = each
    const [topic, mayRead] = [each.name!, allows(each.topicAuthorizedOperations, "read")]
    const own = partitions.map(({ partitionIndex: partition, leaderId: leader }) => {
      return { topic, topicId, partition, leader, mayRead, start: -1, end: -1, stable: -1 }
    })
    logs.set(
      topic,
      own.sort((a, b) => a.partition - b.partition),
    )
  }
  const ask = async (leader: number, some: readonly Log[], field: "start" | "end" | "stable") => {
    if (some.length === 0) return
    const timestamp = field === "start" ? earliestTimestamp : latestTimestamp
    const asked = [...byTopic(some)].map(([name, own]) => ({
      name,
      partitions: own.map(({ partition }) => ({ partitionIndex: partition, timestamp })),
    }))
    const request = { replicaId: -1, isolationLevel: field === "stable" ? 1 : 0, topics: asked, timeoutMs: answerMsMax }
    for (const { name, partitions } of (await askBroker(clients, leader, listOffsets, request))?.topics ?? [])
      for (const { partitionIndex, errorCode, offset } of partitions) {
        const log = logs.get(name)?.[partitionIndex]
        if (log !== undefined && errorCode === Errors.NONE) log[field] = Number(offset)
      }
  }
  const led = [...logs.values()].flat().filter(({ leader }) => leader >= 0 && !silent?.has(leader))
  await Promise.all(
    [...new Set(led.map(({ leader }) => leader))].map(async (leader) => {
      const own = led.filter((log) => log.leader === leader)
      await ask(leader, own, "end")
      const filled = own.filter(({ end }) => end > 0)
      await Promise.all([ask(leader, filled, "start"), ask(leader, filled, "stable")])
    }),
  )
  for (const log of led) {
    if (log.end === 0) log.start = log.stable = 0
    if (log.start < 0 || log.stable < 0) log.end = -1
    log.stable = Math.min(log.stable, log.end)
  }
  return logs
}
