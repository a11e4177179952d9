/**
 * Fetches the records of all partitions that one broker of a source leads, as a consumer with a fetch session.
 *
 * One request is in flight while the previous response is written to the disk. A request names only the partitions
 * whose position has changed. Source: KIP-227.
 */
import { byTopic } from "../../../core/base/group-by.js"
import type { LeaderEpoch, Offset, Uuid } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { type Peer, PeerError } from "../../../core/net/peer.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { initialSessionEpoch, nextSessionEpoch } from "../../../core/protocol/session-epochs.js"
import { type PartitionData, SharedRelease } from "../fetch-answers.js"
import type { ByteBudget } from "../../../core/base/byte-budget.js"
import { peerSetback, type Setback, sourceError } from "./setback.js"

/** While a partition is about to return, requests wait only this long for records of the others. */
const shortWaitMs = 10
const shortWaitsForMs = 1000

export interface FetcherOptions {
  readonly env: Env
  readonly connect: () => Peer
  /** Returns a setting of the mirror. */
  readonly number: (setting: string) => number
  /** The rate limits of the broker and of the mirror. Other fetchers use them too. */
  readonly budgets: readonly ByteBudget[]
  readonly onBroken: (error: unknown) => void
}

/** A partition from its `add` to its `remove`. */
export interface Fetched {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
  readonly currentLeaderEpoch: LeaderEpoch
  readonly fetchOffset: Offset
  readonly lastFetchedEpoch: LeaderEpoch
  /** If records were appended, returns a promise that resolves when they are written. */
  take(data: PartitionData, frame: SharedRelease): Promise<void> | undefined
  fail(setback: Setback): void
}

type Place = Pick<Fetched, "topic" | "topicId" | "partition">

const keyOf = (topic: string, partition: number): string => `${topic} ${partition}`

export class SourceFetcher {
  /** Monotonic time of the last response. Partitions that it left out have no new records. */
  answeredMs = Number.NEGATIVE_INFINITY
  readonly #peer: Peer
  /** Those that got records last are at the end, so that a request without a session is fair. */
  readonly #members = new Map<string, Fetched>()
  readonly #changed = new Set<Fetched>()
  /** What the source's session has, including the request in flight. */
  readonly #inSession = new Map<string, Fetched>()
  readonly #removed = new Map<string, Place>()
  readonly #topicNames = new Map<Uuid, string>()
  #sessionId = 0
  #sessionEpoch = initialSessionEpoch
  #needsNewSession = false
  #shortWaitsUntilMs = 0
  #isRunning = false

  constructor(private readonly options: FetcherOptions) {
    this.#peer = options.connect()
  }

  add(member: Fetched): void {
    const key = keyOf(member.topic, member.partition)
    // A session does not repeat offsets that it has reported for the earlier member.
    if (this.#inSession.has(key)) this.#needsNewSession = true
    this.#members.set(key, member)
    this.#changed.add(member)
    if (this.#isRunning) return
    this.#isRunning = true
    this.options.env.timers.after(0, () => void this.#run().catch(this.options.onBroken))
  }

  remove(member: Fetched, returnsSoon: boolean): void {
    const key = keyOf(member.topic, member.partition)
    if (this.#members.get(key) !== member) return
    this.#members.delete(key)
    this.#changed.delete(member)
    if (this.#inSession.has(key)) this.#removed.set(key, member)
    if (returnsSoon) this.#shortWaitsUntilMs = this.options.env.clock.monotonicMs() + shortWaitsForMs
  }

  async #run(): Promise<void> {
    const { number, budgets, env } = this.options
    const timeoutMs = number("request.timeout.ms") + number("mirror.fetch.wait.max.ms")
    let writes: Promise<void>[] = []
    while (this.#members.size > 0) {
      const waitMs = Math.max(...budgets.map((budget) => budget.waitMs))
      if (waitMs > 0) {
        await Promise.all([pause(env.timers, waitMs), ...writes])
        continue
      }
      const earlierWrites = writes
      writes = []
      try {
        const named = this.#nextPartitions()
        const answer = await this.#peer.request(fetch, (version) => this.#request(named, version), { timeoutMs })
        const frame = new SharedRelease(answer.release)
        this.#take(answer.response, frame, writes)
        frame.release()
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
        if (error.code === "timed out" && !error.isUnsent)
          this.options.env.log.log("warn", "a fetch from the source of a mirror has timed out", {
            reason: error.message,
          })
        this.#failAll(peerSetback(error))
      }
      // Bounds the memory: at most two responses are not written yet.
      if (earlierWrites.length > 0) await Promise.all(earlierWrites)
      if (this.#members.size === 0 && writes.length > 0) await Promise.all(writes)
    }
    this.#isRunning = false
  }

  /** The positions are taken now, because the request is built only when the connection is ready. */
  #nextPartitions() {
    if (this.#needsNewSession) this.#sessionEpoch = initialSessionEpoch
    this.#needsNewSession = false
    const isFull = this.#sessionEpoch === initialSessionEpoch
    const forgotten = isFull ? [] : [...this.#removed.values()]
    if (isFull) {
      this.#inSession.clear()
      this.#topicNames.clear()
    }
    for (const key of this.#removed.keys()) this.#inSession.delete(key)
    const members = [...(isFull ? this.#members.values() : this.#changed)]
    this.#removed.clear()
    this.#changed.clear()
    const positions = members.map((member) => {
      const { topic, topicId, partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch } = member
      this.#inSession.set(keyOf(topic, partition), member)
      this.#topicNames.set(topicId, topic)
      return { topic, topicId, partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch }
    })
    return { positions, forgotten }
  }

  #request(
    { positions, forgotten }: { positions: readonly Omit<Fetched, "take" | "fail">[]; forgotten: readonly Place[] },
    version: number,
  ): RequestInputOf<typeof fetch> {
    const { number, env, budgets } = this.options
    const waitMs = number("mirror.fetch.wait.max.ms")
    const partitionMaxBytes = number("mirror.fetch.max.bytes")
    return {
      replicaId: -1,
      maxWaitMs: env.clock.monotonicMs() < this.#shortWaitsUntilMs ? Math.min(shortWaitMs, waitMs) : waitMs,
      minBytes: number("mirror.fetch.min.bytes"),
      maxBytes: budgets.reduce((bytes, budget) => budget.atMost(bytes), number("mirror.fetch.response.max.bytes")),
      isolationLevel: 0,
      sessionId: this.#sessionId,
      sessionEpoch: this.#sessionEpoch,
      topics: [...byTopic(positions).values()].map((partitions) => ({
        topic: partitions[0]!.topic,
        topicId: partitions[0]!.topicId,
        partitions: partitions.map(({ partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch }) => ({
          partition,
          currentLeaderEpoch,
          fetchOffset,
          lastFetchedEpoch: version >= 12 ? lastFetchedEpoch : -1,
          partitionMaxBytes,
        })),
      })),
      forgottenTopicsData: [...byTopic(forgotten).values()].map((places) => ({
        topic: places[0]!.topic,
        topicId: places[0]!.topicId,
        partitions: places.map(({ partition }) => partition),
      })),
    }
  }

  #take(response: ResponseOf<typeof fetch>, frame: SharedRelease, writes: Promise<void>[]): void {
    if (response.errorCode !== Errors.NONE) {
      const wasFull = this.#sessionEpoch === initialSessionEpoch
      this.#needsNewSession = true
      if (wasFull) this.#failAll(sourceError(response.errorCode))
      return
    }
    // A broker that throttles responds without partitions.
    const isThrottled = response.throttleTimeMs > 0 && response.responses.length === 0
    if (!isThrottled || this.#sessionEpoch !== initialSessionEpoch) {
      this.#sessionId = response.sessionId
      this.#sessionEpoch = response.sessionId === 0 ? initialSessionEpoch : nextSessionEpoch(this.#sessionEpoch)
    }
    let bytes = 0
    for (const { topic, topicId, partitions } of response.responses) {
      const name = topic || (this.#topicNames.get(topicId) ?? "")
      for (const data of partitions) {
        bytes += data.records?.length ?? 0
        const key = keyOf(name, data.partitionIndex)
        const member = this.#members.get(key)
        // The member may have been added after the request was sent.
        if (member === undefined || this.#inSession.get(key) !== member) continue
        const written = member.take(data, frame)
        if (written === undefined) continue
        writes.push(written)
        if (!this.#members.delete(key)) continue
        this.#members.set(key, member)
        this.#changed.add(member)
      }
    }
    for (const budget of this.options.budgets) budget.spend(bytes)
    if (!isThrottled) this.answeredMs = this.options.env.clock.monotonicMs()
  }

  #failAll(setback: Setback): void {
    this.#needsNewSession = true
    for (const member of [...this.#members.values()]) member.fail(setback)
  }

  close(): void {
    this.#peer.close()
  }
}
