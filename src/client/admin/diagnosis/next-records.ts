/**
 * Finds the offset and the time of the first record after committed offsets, with a few requests per broker.
 *
 * A broker returns nothing for a partition whose next batch is larger than the limit. So each round asks for more bytes
 * of fewer partitions. The results are kept, and a later call continues with the partitions that are left.
 */
import { byTopic } from "../../../core/base/group-by.js"
import { Position } from "../../positions/position.js"
import { Errors } from "../../../core/protocol/errors.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { batchEnd } from "../../../core/protocol/record-batch.js"
import { askBroker, type Inquirer, perUser, withoutResult } from "./inquirer.js"
import type { Log } from "./logs.js"

const rounds = [
  { partitionsMax: 200, bytes: 17 << 10 },
  { partitionsMax: 24, bytes: 128 << 10 },
  { partitionsMax: 4, bytes: 1100 << 10 },
] as const
const keptMax = 50_000
/** Compaction can remove a record, and a right can be granted. */
const keptMs = 600_000

export interface Unread {
  readonly log: Log
  readonly offset: number
}

export interface NextRecord {
  /** There is no committed record before it. */
  readonly offset: number
  /** Undefined: no record was found at `offset`. -1: the record has no time. */
  readonly timestamp?: number
}

interface Search extends Unread {
  found: NextRecord
  /** The broker refuses the request, or the record is unreadable. */
  hasFailed: boolean
  readonly beganMs: number
}

const keptOf = perUser(() => new Map<string, Search>())

/** `wanted` is in the order of importance. */
export async function nextRecords(clients: Inquirer, wanted: readonly Unread[]): Promise<NextRecord[]> {
  const kept = keptOf(clients)
  const nowMs = clients.env.clock.monotonicMs()
  if (kept.size > keptMax) kept.clear()
  const searches = await clients.env.longWork.map(wanted, ({ log, offset }) => {
    const key = `${log.topicId} ${log.topic} ${log.partition} ${offset}`
    const old = kept.get(key)
    const fresh = { offset, found: { offset }, hasFailed: false, beganMs: nowMs }
    const search: Search = Object.assign(old !== undefined && nowMs - old.beganMs < keptMs ? old : fresh, { log })
    kept.set(key, search)
    return search
  })
  const silent = new Set<number>()
  for (const { partitionsMax, bytes } of rounds) {
    // A request may contain a partition only once.
    const chosen = new Map<Log, Search>()
    for (const search of searches) {
      const { log, found, hasFailed } = search
      const isOpen = found.timestamp === undefined && found.offset < log.stable && log.mayRead && !hasFailed
      if (isOpen && chosen.size < partitionsMax && !chosen.has(log) && !silent.has(log.leader)) chosen.set(log, search)
    }
    const all = [...chosen.values()]
    await Promise.all(
      [...new Set(all.map(({ log }) => log.leader))].map(async (leader) => {
        const own = all.filter(({ log }) => log.leader === leader)
        if (!(await read(clients, leader, own, bytes))) silent.add(leader)
      }),
    )
  }
  return searches.map(({ found }) => found)
}

/** False: the broker does not respond. */
async function read(clients: Inquirer, leader: number, searches: readonly Search[], bytes: number) {
  const topics = byTopic(searches.map((search) => ({ ...search.log, search, from: search.found.offset })))
  const request = {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: bytes * searches.length,
    isolationLevel: 1,
    topics: [...topics].map(([topic, own]) => ({
      topic,
      topicId: own[0]!.topicId,
      partitions: own.map(({ partition, from }) => ({ partition, fetchOffset: from, partitionMaxBytes: bytes })),
    })),
    forgottenTopicsData: [],
  }
  const answer = await askBroker(clients, leader, fetch, request)
  for (const response of answer?.responses ?? []) {
    const own = topics.get(response.topic) ?? [...topics.values()].find(([one]) => one!.topicId === response.topicId)
    for (const { partitionIndex, errorCode, records, abortedTransactions } of response.partitions) {
      const asked = own?.find(({ partition }) => partition === partitionIndex)
      if (asked === undefined) continue
      const { search, topic, from } = asked
      search.hasFailed = errorCode === Errors.TOPIC_AUTHORIZATION_FAILED
      const batches = (records as Buffer | null) ?? Buffer.alloc(0)
      if (typeof batchEnd(batches, 0) !== "number") continue
      const rules = { isReadCommitted: true, checkCrcs: false, recordBytesMax: clients.env.recordBytesMax }
      const position = new Position(topic, partitionIndex, rules)
      position.seek(from)
      position.add(batches, abortedTransactions ?? [])
      try {
        const record = position.next()
        search.found = record
          ? { offset: Number(record.offset), timestamp: record.timestamp }
          : { offset: position.offset }
      } catch (error) {
        withoutResult(error)
        search.hasFailed = true
      }
    }
  }
  return answer !== undefined
}
