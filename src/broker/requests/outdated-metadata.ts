/**
 * Sends clients to other brokers while this broker gets no metadata, because of its disk or its link to the controller.
 *
 * Such a broker would not learn that it has lost its leaderships, and its clients would wait for their time limits. So
 * it asks other machines. In a cluster without a controller none knows more, and all go on serving. If none answers,
 * this broker is either cut off or the last survivor. So it sends its clients away for a moment, again and again, and
 * serves those that stay. This only refuses requests. No acknowledgement depends on it.
 */
import type { BrokerId, Offset } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { backoffMs, Pauses } from "../../core/env/waiting.js"
import type { BrokerPeers } from "../../core/net/broker-peers.js"
import { PeerError } from "../../core/net/peer.js"
import { RareWarning } from "../../core/observe/rare-warning.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { describeLeaderships } from "../../core/protocol/messages/describe-leaderships.js"
import { machinesIn } from "../metadata/machines.js"
import type { Partition } from "../replication/partition.js"
import type { PublishedMetadata } from "./published-metadata.js"

/** Pauses between two questions. */
const askMsMin = 50
const askMsMax = 200
const answerMs = 1000
/** Brokers that are asked at the same time, because one of them may be unreachable. */
const askedMax = 2
/** How long a request waits until this broker has received the newer metadata. */
const catchUpMs = 100
/** A broker is alone after this time if no other one has accepted a connection, and otherwise after two questions. */
const aloneAfterMs = 500
/** A broker that is alone sends its clients away for the first part of each period. A new leader exists by its end. */
const awayMs = 3000
/** Periods double, because most clients have left after the first one. */
export const awayPeriodMs = 12_000
const awayPeriodMsMax = 60_000

export interface OutdatedMetadataOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly metadata: PublishedMetadata
  readonly peers: BrokerPeers
  readonly partitions: () => Iterable<Partition>
  /** Whether this broker may be missing metadata. */
  readonly isInDoubt: () => boolean
  /** False: this broker cannot store metadata, so the controller moves all leaderships that it can. */
  readonly takesMetadata: () => boolean
  /** Partitions were superseded, or no longer are. */
  readonly onChanged: () => void
  readonly onBroken: (error: unknown) => void
}

export class OutdatedMetadata {
  /** The newest offset that another broker has reported during this doubt. */
  #newestOffset: Offset = -1
  readonly #asked = new Set<BrokerId>()
  readonly #pauses: Pauses
  readonly #aloneWarning: RareWarning
  #isWatching = false
  /** Monotonic time of the last answer, or of the start of the doubt. */
  #answeredMs = 0
  #isAssumed = false
  /** Brokers that have refused the last connection. Their process has ended, so they lead nothing. */
  readonly #ended = new Set<BrokerId>()

  constructor(private readonly options: OutdatedMetadataOptions) {
    this.#pauses = new Pauses(options.env.timers)
    this.#aloneWarning = new RareWarning(options.env, "this broker reaches no other one: it sends its clients away")
  }

  get isInDoubt(): boolean {
    return machinesIn(this.options.metadata.image).count > 1 && this.options.isInDoubt()
  }

  get isOutdated(): boolean {
    return this.#isAssumed || this.options.metadata.image.offset < this.#newestOffset
  }

  /** No other machine answers, although this one has been asking them for a while. */
  get isAlone(): boolean {
    const { env, metadata } = this.options
    const silentMs = env.clock.monotonicMs() - this.#answeredMs
    return this.#isWatching && machinesIn(metadata.image).count > 1 && silentMs > 2 * answerMs
  }

  /**
   * False: a request for leaders must close its connection. No error code makes all clients ask another broker.
   */
  async catchesUp(request: { closingReason?: string | undefined }): Promise<boolean> {
    await this.options.metadata.until(() => !this.isOutdated, catchUpMs)
    if (this.isOutdated) request.closingReason = "other brokers have newer metadata"
    return !this.isOutdated
  }

  /** To be called regularly. */
  check(): void {
    if (!this.#isWatching && this.isInDoubt) this.#watch().catch(this.options.onBroken)
  }

  /** A new image is published. */
  onMetadata(): void {
    if (!this.isOutdated) this.#forget()
  }

  stop(): void {
    this.#pauses.end()
    this.options.peers.close()
  }

  async #watch(): Promise<void> {
    const { env, isInDoubt, peers, onBroken } = this.options
    this.#isWatching = true
    this.#answeredMs = env.clock.monotonicMs()
    for (let round = 1; !this.#pauses.isOver && isInDoubt(); round++) {
      const others = this.#others()
      this.#assume(this.#sendsAway(others))
      for (let turn = 0; turn < Math.min(askedMax, others.length); turn++)
        this.#ask(others[(round * askedMax + turn) % others.length]!).catch(onBroken)
      await this.#pauses.pause(backoffMs(round, askMsMin, askMsMax))
      // After a long turn of the event loop, timers run before sockets are read.
      await new Promise<void>((resolve) => env.timers.soon(resolve))
    }
    this.#isWatching = false
    peers.close()
    if (!this.#pauses.isOver) this.#forget()
  }

  /** One broker of each other machine. Those of this machine would answer although it is cut off. */
  #others(): BrokerId[] {
    const { metadata, nodeId } = this.options
    const machines = machinesIn(metadata.image)
    return [...machines.brokersByName]
      .filter(([name]) => name !== machines.of(nodeId))
      .map(([, brokers]) => (brokers.find(({ fenced }) => !fenced) ?? brokers[0]!).brokerId)
  }

  async #ask(brokerId: BrokerId): Promise<void> {
    if (this.#asked.has(brokerId)) return
    this.#asked.add(brokerId)
    try {
      const request = { brokerId: this.options.nodeId, metadataOffset: this.#knownOffset }
      const answer = await this.options.peers
        .of(brokerId)
        ?.request(describeLeaderships, request, { timeoutMs: answerMs })
      if (answer === undefined) return
      this.#answeredMs = this.options.env.clock.monotonicMs()
      this.#ended.delete(brokerId)
      this.#assume(false)
      const isNews = answer.response.metadataOffset > Math.max(request.metadataOffset, this.#knownOffset)
      if (isNews && this.#isWatching && !this.#pauses.isOver) this.#learn(answer.response)
      answer.release()
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      if (error.code === "refused") this.#ended.add(brokerId)
      else this.#ended.delete(brokerId)
    } finally {
      this.#asked.delete(brokerId)
    }
  }

  get #knownOffset(): Offset {
    return Math.max(this.#newestOffset, this.options.metadata.image.offset)
  }

  #learn({ metadataOffset, topics }: ResponseOf<typeof describeLeaderships>): void {
    const { env, metadata } = this.options
    if (!this.isOutdated)
      env.log.log("warn", "other brokers have newer metadata: this broker sends its clients to them", {
        offset: metadata.image.offset,
        newestOffset: metadataOffset,
      })
    this.#newestOffset = metadataOffset
    const led = new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)]))
    this.#supersede(({ topicId, partition }) => led.get(topicId)?.has(partition) !== true)
  }

  #sendsAway(others: readonly BrokerId[]): boolean {
    const { env, peers, takesMetadata } = this.options
    const silentMs = env.clock.monotonicMs() - this.#answeredMs
    if (silentMs < aloneAfterMs) return false
    // Without file descriptors, a broker can neither store metadata nor ask another one.
    if (silentMs > 2 * answerMs && !takesMetadata()) return true
    if (others.every((id) => this.#ended.has(id))) return false
    const isOnlyLate = others.some((id) => this.#asked.has(id) && peers.of(id)?.isAccepted === true)
    if (isOnlyLate && !this.#isAssumed && silentMs <= 2 * answerMs) return false
    let inPeriodMs = silentMs - aloneAfterMs
    for (let periodMs = awayPeriodMs; periodMs < awayPeriodMsMax && inPeriodMs >= periodMs; periodMs *= 2)
      inPeriodMs -= periodMs
    return inPeriodMs % awayPeriodMsMax < awayMs
  }

  /** Acts as if other brokers had taken over, or ends that. What another broker has reported comes first. */
  #assume(isAssumed: boolean): void {
    if (isAssumed === this.#isAssumed || (isAssumed && this.isOutdated)) return
    if (!isAssumed) {
      this.#forget()
      return
    }
    this.#isAssumed = true
    this.#aloneWarning.log({})
    this.#supersede(({ state }) => state.isr.length > 1)
  }

  #forget(): void {
    if (this.#newestOffset === -1 && !this.#isAssumed) return
    this.#isAssumed = false
    this.#newestOffset = -1
    this.#supersede(() => false)
  }

  #supersede(isLedElsewhere: (partition: Partition) => boolean): void {
    for (const partition of this.options.partitions()) partition.supersede(isLedElsewhere(partition))
    this.options.onChanged()
  }
}
