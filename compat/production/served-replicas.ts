/**
 * Reads each in-sync replica as a consumer of committed records would, and compares what they give.
 *
 * Each replica compacts and deletes at its own time, so their files may differ. They must agree in the newest value of
 * each key, or without compaction in each record. Writers may go on meanwhile.
 */
import { readState, topicSettings } from "../../src/client/admin/placement/read-state.js"
import type { BrokerConnection } from "../../src/client/connections/broker-connection.js"
import type { Admin } from "../../src/client/index.js"
import { crc32c } from "../../src/core/base/crc32c.js"
import type { Uuid } from "../../src/core/base/ids.js"
import {
  batchLastOffset,
  batchProducerId,
  isControlBatch,
  isTransactionalBatch,
} from "../../src/core/protocol/batch-header.js"
import { errorName } from "../../src/core/protocol/errors.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { batchesIn, recordsOf } from "../../src/core/protocol/record-batch.js"
import { eventually } from "../../verify/harness/until.js"
import { succeeded } from "../upgrade/stage.js"
import { expect } from "../work.js"
import type { Verdict } from "./work.js"

/** Small, because the writers of this process wait while a response is decoded. */
const fetchBytes = 256 * 1024
/** Retention, compaction or an open transaction can spoil one comparison. A real difference stays. */
const attempts = { withinMs: 5_000, everyMs: 100 }

interface Partition {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly isCompacted: boolean
}

interface Content {
  /** The newest record of each key, or without compaction of each offset. A tombstone has no hash. */
  readonly records: ReadonlyMap<string, { readonly offset: number; readonly hash: number | undefined }>
  /** The last stable offset. */
  readonly end: number
}

export async function compareServed(admin: Admin, which: "compacted" | "all"): Promise<Verdict> {
  const { brokers } = await readState(admin)
  const connections = new Map(brokers.map((broker) => [broker.id, admin.connectTo(broker)]))
  const topics = succeeded(await admin.describeTopics())
  const names = topics.map(({ name }) => name)
  const policies = await topicSettings(admin, names, "cleanup.policy")
  const violations: string[] = []
  let [compared, records] = [0, 0]
  for (const { name: topic, topicId, partitions } of topics) {
    const isCompacted = policies.get(topic)!.includes("compact")
    if (!isCompacted && which === "compacted") continue
    const ends = succeeded(await admin.listOffsets(partitions.map(({ partition }) => ({ topic, partition }))))
    for (const { partition, isr } of partitions) {
      const end = Number(ends.find((each) => each.partition === partition)!.offset)
      if (end === 0) continue
      const compare = async (): Promise<void> => {
        const start = Number(succeeded(await admin.listOffsets([{ topic, partition, at: "earliest" }]))[0]!.offset)
        const where: Partition = { topic, topicId: topicId as Uuid, partition, isCompacted }
        const contents = await Promise.all(isr.map((id) => contentOf(connections.get(id)!, where, start)))
        expectSame(contents, end)
        compared += isr.length
        records += contents[0]!.records.size
      }
      await eventually(`the replicas ${isr.join(", ")} of ${topic}-${partition} agree`, compare, attempts).catch(
        (error: Error) => violations.push(error.message),
      )
    }
  }
  for (const connection of connections.values()) connection.close()
  return { summary: `${compared} in-sync replicas compared in ${records} keys and committed records`, violations }
}

/** `highWatermark`: the leader's before the first attempt. All transactions below it must have ended. */
function expectSame(contents: readonly Content[], highWatermark: number): void {
  const ends = contents.map(({ end }) => end)
  const commonEnd = Math.min(...ends)
  expect(commonEnd >= highWatermark, `their committed records end at ${ends.join(", ")}, not at ${highWatermark}`)
  const valuesOf = (key: string): string[] =>
    contents.map(({ records }) => {
      const record = records.get(key)
      return record?.hash === undefined ? "absent" : `${record.hash.toString(16)} at offset ${record.offset}`
    })
  const differing = [...new Set(contents.flatMap(({ records }) => [...records.keys()]))]
    .filter((key) => contents.every(({ records }) => (records.get(key)?.offset ?? -1) < commonEnd))
    .filter((key) => new Set(valuesOf(key)).size > 1)
  const [first] = differing
  if (first !== undefined)
    throw new Error(`${differing.length} keys differ; ${JSON.stringify(first)} is ${valuesOf(first).join(", ")}`)
}

async function contentOf(connection: BrokerConnection, where: Partition, start: number): Promise<Content> {
  const { topic, topicId, partition, isCompacted } = where
  const records = new Map<string, { offset: number; hash: number | undefined }>()
  for (let next = start; ;) {
    const topics = [{ topic, topicId, partitions: [{ partition, fetchOffset: next, partitionMaxBytes: fetchBytes }] }]
    const request = { maxWaitMs: 0, minBytes: 0, isolationLevel: 1, topics, forgottenTopicsData: [] }
    const { response, release } = await connection.request(fetch, request, { timeoutMs: attempts.withinMs })
    try {
      const found = response.responses[0]!.partitions[0]!
      expect(found.errorCode === 0, `a fetch at offset ${next} gets ${errorName(found.errorCode)}`)
      const bytes = found.records ?? Buffer.alloc(0)
      let aborted = found.abortedTransactions ?? []
      const before = next
      for (const { start: at } of batchesIn(bytes)) {
        next = batchLastOffset(bytes, at) + 1
        const isOfBatch = ({ producerId, firstOffset }: (typeof aborted)[number]): boolean =>
          producerId === batchProducerId(bytes, at) && firstOffset < next
        if (isControlBatch(bytes, at)) aborted = aborted.filter((each) => !isOfBatch(each))
        else if (!isTransactionalBatch(bytes, at) || !aborted.some(isOfBatch))
          for (const { offset, key, value } of recordsOf(bytes, at)) {
            const hash = value === null ? undefined : crc32c(value, 0, value.length)
            records.set(`${isCompacted ? "" : `${offset} `}${key?.toString("latin1") ?? ""}`, { offset, hash })
          }
      }
      if (next >= found.lastStableOffset || next === before) return { records, end: found.lastStableOffset }
    } finally {
      release()
    }
  }
}
