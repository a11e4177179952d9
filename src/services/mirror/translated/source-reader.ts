/**
 * Fetches the committed batches of all partitions, with one loop for each leader of the source.
 *
 * Memory: `bufferBytesMax` and one response per leader, and as much again in the running transaction.
 */
import { byTopic } from "../../../core/base/group-by.js"
import { nameOf } from "../../../client/cluster/routing.js"
import type { Lane } from "../../../client/cluster/cluster.js"
import type { FetchedPartition } from "../../../client/cluster/lookup.js"
import { BrokerError } from "../../../client/errors.js"
import { thrownText } from "../../../client/thrown-text.js"
import { zeroUuid } from "../../../core/base/ids.js"
import { Pauses } from "../../../core/env/waiting.js"
import { AbortedTransactions } from "../../../core/protocol/aborted-transactions.js"
import {
  batchBaseOffset,
  batchLastOffset,
  batchLeaderEpoch,
  batchRecordCount,
  isControlBatch,
  isOldFormat,
} from "../../../core/protocol/batch-header.js"
import { errorByCode, Errors } from "../../../core/protocol/errors.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { batchEnd, hasValidChecksum } from "../../../core/protocol/record-batch.js"
import { ByteBudget } from "../../../core/base/byte-budget.js"
import type { Copy, Fetched } from "./copy.js"
import type { Link } from "./link.js"

const bufferBytesMax = 32 << 20
const responseBytesMax = 8 << 20
const partitionBytesMax = 2 << 20
const fetchWaitMs = 500
const superviseEveryMs = 100
const retryPauseMs = 500
/** After a small response, records collect in the source. */
const smallResponse = { bytes: 64 << 10, pauseMs: 20 }
const readCommitted = 1

/** Old brokers have no ids. */
export const areDifferentIds = (one: string, other: string): boolean =>
  one !== other && one !== zeroUuid && other !== zeroUuid

export class SourceReader {
  /** Size of the responses since the last `release`. */
  bufferedBytes = 0
  readonly #leaders = new Set<number>()
  /** Monotonic time until which a partition is left out, because its error would end each fetch at once. */
  readonly #resting = new Map<Copy, number>()
  readonly #room: Pauses
  readonly #lane: Lane
  readonly #budget: ByteBudget

  /** `arrived` is called after a response with records. */
  constructor(
    private readonly link: Link,
    private readonly arrived: () => void,
  ) {
    this.#room = new Pauses(link.env.timers)
    this.#lane = link.source.cluster.ownLane()
    this.#budget = new ByteBudget(
      () => link.env.clock.monotonicMs(),
      () => link.settings.bytesPerSecondMax,
    )
  }

  /** The fetched batches have been taken. */
  release(): void {
    this.bufferedBytes = 0
    this.#room.wake()
  }

  async run(): Promise<void> {
    const { lifetime, copies } = this.link
    while (!lifetime.isOver) {
      for (const copy of copies.values()) {
        const leader = copy.isCopying ? this.#leaderOf(copy) : -1
        if (leader < 0 || this.#leaders.has(leader)) continue
        this.#leaders.add(leader)
        void this.#follow(leader).finally(() => this.#leaders.delete(leader))
      }
      await lifetime.pause(superviseEveryMs)
    }
    this.#room.end()
  }

  #leaderOf(copy: Copy): number {
    const { cluster } = this.link.source
    const topic = cluster.topic(copy.source.topic)
    const { leaderId = -1, leaderEpoch = -1 } = topic?.partitions[copy.source.partition] ?? {}
    // An old leader would report that the records of its successor do not exist.
    const isOld = leaderEpoch >= 0 && leaderEpoch < copy.position.epoch
    if (leaderId >= 0 && !isOld && !areDifferentIds(topic!.topicId, copy.progress.sourceId)) return leaderId
    if (cluster.failure !== undefined) copy.fetchProblem = `the source: ${thrownText(cluster.failure)}`
    else if (topic !== undefined) copy.fetchProblem = `${nameOf(copy.source)} has no leader in the source`
    cluster.refresh()
    return -1
  }

  async #follow(leader: number): Promise<void> {
    const { lifetime, copies, env, counters } = this.link
    let turn = 0
    while (!lifetime.isOver) {
      if (this.bufferedBytes >= bufferBytesMax) {
        await this.#room.pause(retryPauseMs)
        continue
      }
      const { waitMs } = this.#budget
      if (waitMs > 0) {
        await lifetime.pause(waitMs)
        continue
      }
      for (const [copy, untilMs] of this.#resting) if (untilMs <= env.clock.monotonicMs()) this.#resting.delete(copy)
      const own = [...copies.values()].filter(
        (copy) => copy.isCopying && !this.#resting.has(copy) && this.#leaderOf(copy) === leader,
      )
      if (own.length === 0) return
      // The first partitions of a request can fill its response.
      own.push(...own.splice(0, turn++ % own.length))
      try {
        if ((await this.#fetch(leader, own)) < smallResponse.bytes) await lifetime.pause(smallResponse.pauseMs)
      } catch (error) {
        if (lifetime.isOver) return
        counters.errors++
        for (const copy of own) copy.fetchProblem = `the source: ${thrownText(error)}`
        this.link.source.cluster.refresh()
        await lifetime.pause(retryPauseMs)
      }
    }
  }

  async #fetch(leader: number, own: readonly Copy[]): Promise<number> {
    const { cluster } = this.link.source
    const asked = own.map((copy) => ({ ...copy.source, copy, position: copy.position }))
    const topics = [...byTopic(asked)].map(([topic, partitions]) => ({
      topic,
      topicId: cluster.topic(topic)!.topicId,
      partitions: partitions.map(({ partition, position }) => ({
        partition,
        currentLeaderEpoch: cluster.topic(topic)!.partitions[partition]!.leaderEpoch,
        fetchOffset: position.offset,
        lastFetchedEpoch: position.epoch,
        partitionMaxBytes: partitionBytesMax,
      })),
    }))
    const limits = { maxWaitMs: fetchWaitMs, minBytes: 1, maxBytes: this.#budget.atMost(responseBytesMax) }
    const request = { ...limits, isolationLevel: readCommitted, topics, forgottenTopicsData: [] }
    const { errorCode, responses } = await cluster.ask(leader, fetch, request, undefined, this.#lane)
    if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `broker ${leader}`)
    const names = new Map(topics.map(({ topic, topicId }) => [topicId, topic]))
    const byName = new Map(asked.map((each) => [nameOf(each), each]))
    const outside: typeof asked = []
    let bytes = 0
    for (const { topic, topicId, partitions } of responses)
      for (const answer of partitions) {
        const each = byName.get(`${topic || names.get(topicId)}-${answer.partitionIndex}`)
        if (each === undefined || each.position !== each.copy.position || !each.copy.isCopying) continue
        if (answer.errorCode === Errors.OFFSET_OUT_OF_RANGE) outside.push(each)
        else bytes += this.#take(each.copy, answer)
      }
    this.bufferedBytes += bytes
    this.#budget.spend(bytes)
    if (bytes > 0) this.arrived()
    if (outside.length > 0) await this.#findRange(outside)
    return bytes
  }

  #rest(copy: Copy, problem: string): void {
    copy.fetchProblem = problem
    this.link.counters.errors++
    this.#resting.set(copy, this.link.env.clock.monotonicMs() + retryPauseMs)
  }

  #take(copy: Copy, answer: FetchedPartition): number {
    const { errorCode, divergingEpoch, highWatermark } = answer
    const { env, registry, source } = this.link
    if (errorCode !== Errors.NONE) {
      if (errorByCode(errorCode)?.retriable === true) source.cluster.refresh()
      this.#rest(copy, new BrokerError(errorCode, `${nameOf(copy.source)} of the source`).message)
      return 0
    }
    if (divergingEpoch.endOffset >= 0) {
      this.#lost(copy, divergingEpoch.endOffset)
      return 0
    }
    copy.fetchProblem = null
    const bytes = (answer.records as Buffer | null) ?? Buffer.alloc(0)
    const aborted = new AbortedTransactions(answer.abortedTransactions ?? [])
    for (let at = 0, end = batchEnd(bytes, at); end !== "cut"; at = end, end = batchEnd(bytes, at)) {
      if (end === "malformed" || !hasValidChecksum(bytes, at, end)) {
        const reason = `the batch at offset ${copy.position.offset} of the source is damaged (CORRUPT_MESSAGE)`
        if (at === 0) copy.fail({ reason }, registry.end)
        break
      }
      const isSkipped = aborted.passes(bytes, at, end) || isControlBatch(bytes, at)
      const next = batchLastOffset(bytes, at) + 1
      if (next <= copy.position.offset) continue
      const offsets = next - Math.min(copy.position.offset, batchBaseOffset(bytes, at))
      if (offsets > (isOldFormat(bytes, at) ? 1 : batchRecordCount(bytes, at)))
        copy.noteGap(highWatermark, env.clock.wallMs())
      const fetched = this.#advance(copy, next, batchLeaderEpoch(bytes, at))
      if (!isSkipped) fetched.batches.push(bytes.subarray(at, end))
    }
    copy.progress.sourceEnd = Math.max(highWatermark, copy.position.offset)
    if (copy.position.offset >= highWatermark) {
      copy.caughtUpMs = env.clock.wallMs()
      if (copy.fetched !== undefined) copy.fetched.completeMs = env.clock.wallMs()
      else if (copy.progress.next >= highWatermark) copy.completeMs = env.clock.wallMs()
    }
    return bytes.length
  }

  #advance(copy: Copy, next: number, epoch: number): Fetched {
    copy.fetched ??= { batches: [], from: copy.position.offset, next, epoch, completeMs: undefined }
    copy.position = { offset: next, epoch }
    return Object.assign(copy.fetched, { next, epoch })
  }

  #lost(copy: Copy, end: number): void {
    const reason = `the source has lost its records from offset ${end} on, as after an unclean election. The destination keeps those that were copied. To continue from there: ottla mirror recover`
    copy.fail({ reason, resumeAt: end }, this.link.registry.end)
  }

  async #findRange(outside: readonly { readonly copy: Copy; readonly position: Copy["position"] }[]): Promise<void> {
    const { source, registry, env } = this.link
    const partitions = outside.map(({ copy }) => copy.source)
    const [starts, ends] = await Promise.all([
      source.offsets(partitions, "earliest"),
      source.offsets(partitions, "latest"),
    ])
    for (const [index, { copy, position }] of outside.entries()) {
      const [start, end] = [starts[index]!, ends[index]!]
      if (position !== copy.position) continue
      if (typeof start === "number" && start > position.offset) {
        const text = `the source deleted the offsets ${position.offset} to ${start - 1} before they were copied`
        copy.progress.loss = { text, since: registry.end }
        env.log.log("warn", `${nameOf(copy.source)}: ${text}`)
        copy.noteGap(start, env.clock.wallMs())
        const fetched = this.#advance(copy, start, -1)
        if (fetched.batches.length === 0) fetched.from = start
      } else if (typeof end === "number" && end < position.offset) this.#lost(copy, end)
      else this.#rest(copy, `the source does not have offset ${position.offset} (OFFSET_OUT_OF_RANGE)`)
    }
  }
}
