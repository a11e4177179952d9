/**
 * Sends requests to one broker of a source. Fetches have their own connection, because they wait for records.
 *
 * All errors are `Setback`.
 */
import { byTopic } from "../../../core/base/group-by.js"
import type { LeaderEpoch, Offset } from "../../../core/base/ids.js"
import type { LastMirrored } from "../../metadata/mirrors.js"
import type { Peer, PeerError } from "../../../core/net/peer.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../core/protocol/message.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { describeMirrors } from "../../../core/protocol/messages/describe-mirrors.js"
import { listOffsets } from "../../../core/protocol/messages/list-offsets.js"
import { offsetForLeaderEpoch } from "../../../core/protocol/messages/offset-for-leader-epoch.js"
import type { EpochEndOffset } from "../../storage/log/leader-epoch-cache.js"
import { Rounds } from "./rounds.js"
import { peerSetback, sourceError } from "./setback.js"
import { type FetcherOptions, SourceFetcher } from "./source-fetcher.js"

/** A partition at the source, and the epoch in which this broker is thought to lead it. */
export interface SourcePartition {
  readonly topic: string
  readonly partition: number
  readonly currentLeaderEpoch: LeaderEpoch
}

type Found<T> = (T & { readonly errorCode: number }) | undefined

export class SourceBroker {
  readonly fetcher: SourceFetcher
  readonly #peer: Peer
  readonly #epochEnds: Rounds<SourcePartition & { leaderEpoch: LeaderEpoch }, Found<EpochEndOffset>>
  readonly #starts: Rounds<SourcePartition, Found<{ offset: Offset }>>
  readonly #ends: Rounds<SourcePartition, Found<{ offset: Offset }>>
  readonly #times: Rounds<SourcePartition & { timestamp: number }, Found<{ offset: Offset }>>
  readonly #lastMirrored: Rounds<SourcePartition, LastMirrored | undefined>

  constructor(private readonly options: FetcherOptions) {
    const { timers } = options.env
    this.fetcher = new SourceFetcher(options)
    this.#peer = options.connect()
    this.#epochEnds = new Rounds(timers, async (asked) => {
      const topics = [...byTopic(lastOfEach(asked)).values()].map((partitions) => ({
        topic: partitions[0]!.topic,
        partitions,
      }))
      const answer = await this.ask(offsetForLeaderEpoch, { replicaId: -1, topics })
      return inOrder(
        asked,
        answer.topics.flatMap(({ topic, partitions }) => partitions.map((each) => ({ ...each, topic }))),
      )
    })
    this.#starts = new Rounds(timers, (asked) => this.#listOffsets(asked, -2))
    this.#ends = new Rounds(timers, (asked) => this.#listOffsets(asked, -1))
    this.#times = new Rounds(timers, (asked) => this.#listOffsets(asked, 0))
    this.#lastMirrored = new Rounds(timers, (asked) => this.#describeMirrors(asked))
  }

  async ask<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    timeoutMs = this.options.number("request.timeout.ms"),
  ): Promise<ResponseOf<A>> {
    const answer = await this.#peer.request(api, request, { timeoutMs }).catch((error: PeerError) => {
      throw peerSetback(error)
    })
    answer.release()
    return answer.response
  }

  /** Where the epoch, or the next lower one, ends in the source's log. */
  async endOfEpoch(partition: SourcePartition, leaderEpoch: LeaderEpoch): Promise<EpochEndOffset> {
    return accepted(await this.#epochEnds.ask({ ...partition, leaderEpoch }))
  }

  async logStartOffset(partition: SourcePartition): Promise<Offset> {
    return accepted(await this.#starts.ask(partition)).offset
  }

  async highWatermark(partition: SourcePartition): Promise<Offset> {
    return accepted(await this.#ends.ask(partition)).offset
  }

  /** The first offset whose record is not older than the time. -1: there is none. */
  async offsetAt(partition: SourcePartition, timestamp: number): Promise<Offset> {
    return accepted(await this.#times.ask({ ...partition, timestamp })).offset
  }

  /** Undefined: the source has not mirrored the partition, or does not tell. */
  lastMirrored(partition: SourcePartition): Promise<LastMirrored | undefined> {
    return this.#lastMirrored.ask(partition)
  }

  /** `timestamp`: for the questions that have none. */
  async #listOffsets(asked: readonly SourcePartition[], timestamp: number) {
    const topics = [...byTopic(lastOfEach(asked)).values()].map((partitions) => ({
      name: partitions[0]!.topic,
      partitions: partitions.map((each) => ({ timestamp, ...each, partitionIndex: each.partition })),
    }))
    const timeoutMs = this.options.number("request.timeout.ms")
    const answer = await this.ask(listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs })
    return inOrder(asked, flat(answer.topics))
  }

  async #describeMirrors(asked: readonly SourcePartition[]): Promise<(LastMirrored | undefined)[]> {
    // Apache Kafka closes the connection after an unknown API, so this asks first whether the source is Ottla.
    const probe = { includeClusterAuthorizedOperations: false, includeFencedBrokers: false, asksForLoad: true }
    const cluster = await this.#peer
      .request(describeCluster, probe, { timeoutMs: this.options.number("request.timeout.ms") })
      .catch((error: PeerError) => {
        if (error.code !== "unsupported") throw peerSetback(error)
      })
    cluster?.release()
    if (cluster?.response.isOttla !== true) return []
    const { topics } = await this.ask(describeMirrors, { topics: [...new Set(asked.map(({ topic }) => topic))] })
    return inOrder(asked, flat(topics)).map((each) =>
      each?.lastMirroredClusterId
        ? { clusterId: each.lastMirroredClusterId, epoch: each.lastMirroredEpoch, offset: each.lastMirroredOffset }
        : undefined,
    )
  }

  close(): void {
    this.#peer.close()
    this.fetcher.close()
  }
}

const flat = <T extends { partitionIndex: number }>(topics: readonly { name: string; partitions: readonly T[] }[]) =>
  topics.flatMap(({ name, partitions }) =>
    partitions.map((each) => ({ ...each, topic: name, partition: each.partitionIndex })),
  )

/** A partition can be asked twice if a step was started again. Only its last question is still awaited. */
const lastOfEach = <T extends SourcePartition>(asked: readonly T[]): Iterable<T> =>
  new Map(asked.map((each) => [`${each.topic} ${each.partition}`, each])).values()

function inOrder<T extends { topic: string; partition: number }>(
  asked: readonly SourcePartition[],
  answers: readonly T[],
): (T | undefined)[] {
  const found = new Map(answers.map((each) => [`${each.topic} ${each.partition}`, each]))
  return asked.map(({ topic, partition }) => found.get(`${topic} ${partition}`))
}

function accepted<T>(answer: Found<T>): T {
  if (answer?.errorCode !== Errors.NONE) throw sourceError(answer?.errorCode ?? Errors.UNKNOWN_TOPIC_OR_PARTITION)
  return answer
}
