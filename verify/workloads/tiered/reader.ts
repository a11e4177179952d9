/** Reads a tiered topic from any replica, and compares each answer with the history of the partition. */
import { type MirrorSite, topic } from "../../../src/programs/node/fixtures/mirror-site.js"
import { batchLastOffset, batchMaxTimestamp } from "../../../src/core/protocol/batch-header.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import { describeRemoteLogs } from "../../../src/core/protocol/messages/describe-remote-logs.js"
import { fetch } from "../../../src/core/protocol/messages/fetch.js"
import { listOffsets } from "../../../src/core/protocol/messages/list-offsets.js"
import { batchesIn } from "../../../src/core/protocol/record-batch.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { expect } from "../mirror/model.js"
import { History } from "./history.js"

export class Reader {
  readonly histories: readonly History[]
  readonly counts = { fetches: 0, searches: 0, failedFetches: 0 }

  constructor(
    private readonly site: MirrorSite,
    private readonly random: SeededRandom,
    partitions: number,
  ) {
    this.histories = Array.from({ length: partitions }, (_, index) => new History(`partition ${index}`))
  }

  /** One attempt. Returns the next offset, or undefined without records. */
  async fetch(index: number, fetchOffset: number, brokerId = this.site.partition(index).leader, isolationLevel = 0) {
    const history = this.histories[index]!
    const partitionMaxBytes = this.random.pick([1, 300, 100_000, 1 << 20])
    const topics = [
      { topic, topicId: this.site.topicId, partitions: [{ partition: index, fetchOffset, partitionMaxBytes }] },
    ]
    const request = { maxWaitMs: 0, minBytes: 0, isolationLevel, topics, forgottenTopicsData: [] }
    const data = (await this.site.ask(brokerId, fetch, request))?.responses[0]?.partitions[0]
    this.counts.fetches++
    if (data?.errorCode !== Errors.NONE) {
      this.counts.failedFetches++
      const isLeader = brokerId === this.site.partition(index).leader
      const mustExist = isLeader && fetchOffset >= history.deletableBelow && fetchOffset < history.end
      const isLost = mustExist && data?.errorCode === Errors.OFFSET_OUT_OF_RANGE
      expect(
        !isLost || (await this.site.offset(index, -2)) <= fetchOffset,
        `partition ${index} has lost ${fetchOffset}`,
      )
      return isLost ? "out of range" : undefined
    }
    const records = Buffer.from(data.records ?? [])
    const batches = [...batchesIn(records)].map(({ start, end }) => records.subarray(start, end))
    if (batches.length === 0) return undefined
    expect(batches.length === 1 || records.length <= partitionMaxBytes, "a response exceeds its limit")
    history.saw(fetchOffset, batches)
    const next = batchLastOffset(batches.at(-1)!) + 1
    expect(next <= (isolationLevel === 1 ? data.lastStableOffset : data.highWatermark), "a read passes its limit")
    if (isolationLevel === 1) history.checkAborted(fetchOffset, next, data.abortedTransactions ?? [])
    return next
  }

  /** Reads the newest records while they are local, if the leader answers. */
  async follow(index: number): Promise<void> {
    const history = this.histories[index]!
    for (let offset: unknown = history.end; typeof offset === "number";) offset = await this.fetch(index, offset)
  }

  /** Reads some old record from some replica. */
  async sample(index: number): Promise<void> {
    const { end } = this.histories[index]!
    if (end > 0)
      await this.fetch(index, this.random.int(end), this.random.pick(this.site.brokerIds), this.random.int(2))
  }

  /** Reads all records. Returns the log start offset. */
  async all(index: number, isolationLevel: 0 | 1): Promise<number> {
    const { site } = this
    const end = await site.offset(index, -1, isolationLevel)
    let offset = await site.offset(index, -2)
    while (offset < end)
      offset = await site.until(`offset ${offset} of partition ${index} is readable`, async () => {
        const next = await this.fetch(index, offset, undefined, isolationLevel)
        expect(next !== "out of range", `partition ${index} says that its offset ${offset} is out of range`)
        const start = next === undefined ? await site.offset(index, -2) : -1
        return start > offset ? start : (next as number | undefined)
      })
    return site.offset(index, -2)
  }

  /** `timestamp` may be one of Kafka's special values. */
  async listOffset(index: number, timestamp: number): Promise<number> {
    const topics = [{ name: topic, partitions: [{ partitionIndex: index, timestamp }] }]
    const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 2500 }
    const found = await this.site.until(`partition ${index} answers for ${timestamp}`, async () => {
      const answer = await this.site.ask(this.site.partition(index).leader, listOffsets, request)
      const result = answer?.topics[0]?.partitions[0]
      return result?.errorCode === Errors.NONE && result
    })
    return found.offset
  }

  async search(index: number): Promise<void> {
    const history = this.histories[index]!
    if (history.batches.length === 0) return
    const timestamp = batchMaxTimestamp(this.random.pick(history.batches)) + this.random.int(2)
    const start = await this.site.offset(index, -2)
    const found = await this.listOffset(index, timestamp)
    await this.follow(index)
    const expected = history.offsetForTimestamp(timestamp, start)
    const isMoved = (await this.site.offset(index, -2)) !== start
    expect(found === expected || isMoved || expected < 0, `time ${timestamp} is found at ${found}, not ${expected}`)
    this.counts.searches++
  }

  /** What the leader reports. Undefined: it does not answer. */
  async describe(index: number) {
    const request = { topics: [{ name: topic, partitions: [index] }] }
    const answer = await this.site.ask(this.site.partition(index).leader, describeRemoteLogs, request)
    const found = answer?.topics[0]?.partitions[0]
    return found?.errorCode === Errors.NONE ? found : undefined
  }
}
