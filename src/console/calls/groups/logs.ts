/** Reads the leaders and the first and last offsets of the partitions of topics. */
import { Errors } from "../../../protocol/errors.js"
import type { UserClients } from "../../handler.js"
import type { Place } from "../../shared/groups.js"
import { quickAdmin } from "../requests.js"
import { metadataOf } from "../brokers.js"

/** An unknown offset and a missing leader are -1. */
export interface Log extends Place {
  readonly topicId: string
  readonly leader: number
  start: number
  end: number
  /** The first offset of the oldest open transaction, or else the end. */
  stable: number
}

/** Topics that are deleted, or that the user may not describe, are omitted. The index of a log is its partition. */
export async function readLogs(clients: UserClients, topics: readonly string[]): Promise<Map<string, Log[]>> {
  const logs = new Map<string, Log[]>()
  if (topics.length === 0) return logs
  const metadata = await metadataOf(clients, topics)
  for (const { name: topic, topicId, errorCode, partitions } of metadata.topics) {
    if (topic === null || errorCode !== Errors.NONE) continue
    const own = partitions.map(({ partitionIndex: partition, leaderId: leader }) => {
      return { topic, topicId, partition, leader, start: -1, end: -1, stable: -1 }
    })
    logs.set(
      topic,
      own.sort((a, b) => a.partition - b.partition),
    )
  }
  const ask = async (some: readonly Log[], field: "start" | "end" | "stable") => {
    const at = field === "start" ? ("earliest" as const) : ("latest" as const)
    const queries = some.map(({ topic, partition }) => ({ topic, partition, at }))
    const found = await quickAdmin(clients).listOffsets(queries, { readCommitted: field === "stable" })
    for (const [index, each] of found.entries()) if (each.error === undefined) some[index]![field] = Number(each.offset)
  }
  const led = [...logs.values()].flat().filter(({ leader }) => leader >= 0)
  await ask(led, "end")
  const filled = led.filter(({ end }) => end > 0)
  await Promise.all([ask(filled, "start"), ask(filled, "stable")])
  for (const log of led) {
    if (log.end === 0) log.start = log.stable = 0
    if (log.start < 0 || log.stable < 0) log.end = -1
    log.stable = Math.min(log.stable, log.end)
  }
  return logs
}
