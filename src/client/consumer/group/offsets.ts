/**
 * Commits and reads the offsets of a group at its coordinator, with retries.
 *
 * Invariant: commits of a consumer are sent one after the other, so a later one always replaces an earlier one. A
 * commit is not retried once its partitions may belong to another member. No offset is stored for a later topic.
 */
import { byTopic } from "../../../core/base/group-by.js"
import { zeroUuid } from "../../../core/base/ids.js"
import { Slots } from "../../../core/base/slots.js"
import type { Env } from "../../../core/env/env.js"
import { Pauses } from "../../../core/env/waiting.js"
import { Errors, errorByCode } from "../../../core/protocol/errors.js"
import { offsetCommit } from "../../../core/protocol/messages/offset-commit.js"
import { offsetFetch } from "../../../core/protocol/messages/offset-fetch.js"
import type { Cluster } from "../../cluster/cluster.js"
import { BrokerError, ClosedError, ConnectionError, GroupError } from "../../errors.js"
import type { TopicPartition } from "../record-reader.js"
import type { Coordinator } from "../../cluster/coordinator.js"
import type { TopicLife } from "../../positions/topic-life.js"
import { missingTopics } from "./commit-topics.js"
import { type Identity, type Membership, partitionKey } from "./membership.js"

export interface OffsetToCommit extends TopicPartition {
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string
  /** The topic that the offset belongs to. Undefined: the member does not read it. */
  readonly life?: TopicLife | undefined
}

export interface CommittedOffset extends TopicPartition {
  /** -1: no offset is committed. */
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string
}

export interface OffsetsOptions {
  readonly groupId: string
  readonly instanceId: string | null
  readonly requestTimeoutMs: number
  readonly retryBackoffMs: number
}

/** The group has changed while the commit was in flight. The member may have joined again in the meantime. */
const movedOn: ReadonlySet<number> = new Set([
  Errors.ILLEGAL_GENERATION,
  Errors.STALE_MEMBER_EPOCH,
  Errors.REBALANCE_IN_PROGRESS,
])

/** The commit is too large. The membership is not affected. */
const aboutSize: ReadonlySet<number> = new Set([Errors.OFFSET_METADATA_TOO_LARGE, Errors.INVALID_COMMIT_OFFSET_SIZE])

/** Each task of a stream application asks for its own offsets, and a connection takes only so many requests. */
const fetchesAtOnce = 100
/** From this version on, OffsetCommit and OffsetFetch have topic ids. */
const topicIdsVersion = 10

export class GroupOffsets {
  readonly #fetches = new Slots(fetchesAtOnce)
  #last: Promise<unknown> = Promise.resolve()
  readonly #pauses: Pauses
  /** The last response of the coordinator had topic ids. */
  #usesIds = false
  #isEnded = false

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly coordinator: Coordinator,
    private readonly membership: Membership,
    private readonly options: OffsetsOptions,
    /** A request of a member with this epoch was refused. */
    private readonly refused: (errorCode: number, epoch: number) => void,
  ) {
    this.#pauses = new Pauses(env.timers)
  }

  /**
   * Commits offsets after all earlier commits. `collect` returns the offsets when it is their turn. `isOurs` tells
   * whether the partitions were assigned to this consumer all the time. Retries for `withinMs`. Returns the committed
   * offsets. Those of a replaced topic are left out, because its deletion would have removed them anyway.
   * Errors: GroupError if the group no longer has this member; BrokerError; ConnectionError; ClosedError.
   */
  commit(
    collect: () => readonly OffsetToCommit[],
    withinMs: number,
    isOurs: (offsets: readonly OffsetToCommit[]) => boolean,
  ): Promise<readonly OffsetToCommit[]> {
    const commit = this.#last.then(() => this.#commit(collect(), withinMs, isOurs))
    this.#last = commit.catch(() => {})
    return commit
  }

  async #commit(
    all: readonly OffsetToCommit[],
    withinMs: number,
    isOurs: (offsets: readonly OffsetToCommit[]) => boolean,
  ): Promise<readonly OffsetToCommit[]> {
    const { clock } = this.env
    const endMs = clock.monotonicMs() + withinMs
    for (let failure: unknown; ;) {
      const offsets = all.filter(({ life }) => life?.isOver !== true)
      if (offsets.length === 0) return offsets
      if (failure !== undefined && !isOurs(offsets)) throw failure
      const { epoch } = this.membership.identity
      // A group without members would accept the commit of any consumer.
      if (epoch < 0) throw this.#refusal(Errors.UNKNOWN_MEMBER_ID, offsets, epoch)
      try {
        const errorCode = await this.#askForOwnTopics(offsets, Math.max(1, endMs - clock.monotonicMs()))
        if (errorCode === Errors.NONE) return offsets
        failure = this.#refusal(errorCode, offsets, epoch)
        const mayPass = errorByCode(errorCode)?.retriable === true || movedOn.has(errorCode)
        if (!mayPass) throw failure
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error
        failure = error
      }
      if (clock.monotonicMs() + this.options.retryBackoffMs >= endMs || this.#isEnded || !isOurs(offsets)) throw failure
      await this.#pauses.pause(this.options.retryBackoffMs)
    }
  }

  #refusal(errorCode: number, offsets: readonly OffsetToCommit[], epoch: number): BrokerError | GroupError {
    const { groupId } = this.options
    const names = offsets.slice(0, 3).map(({ topic, partition }) => `${topic}-${partition}`)
    const what = `group ${groupId}: offsets of ${names.join(", ")}${offsets.length > 3 ? ", ..." : ""} are not committed`
    if (!aboutSize.has(errorCode)) this.refused(errorCode, epoch)
    const isAboutMember =
      movedOn.has(errorCode) || errorCode === Errors.UNKNOWN_MEMBER_ID || errorCode === Errors.FENCED_INSTANCE_ID
    return isAboutMember ? new GroupError(errorCode, what) : new BrokerError(errorCode, what)
  }

  /** Like `#ask`. Also without topic ids in the request, an offset whose topic is gone gets UNKNOWN_TOPIC_ID. */
  async #askForOwnTopics(offsets: readonly OffsetToCommit[], leftMs: number): Promise<number> {
    const { identity } = this.membership
    const timeoutMs = Math.min(this.options.requestTimeoutMs, leftMs)
    const missing = this.#usesIds ? [] : await missingTopics(this.coordinator, offsets, timeoutMs)
    if (missing.length === 0) return this.#ask(offsets, identity, timeoutMs)
    this.cluster.refresh()
    const others = offsets.filter(({ topic }) => !missing.includes(topic))
    const errorCode = others.length === 0 ? Errors.NONE : await this.#ask(others, identity, timeoutMs)
    return errorCode === Errors.NONE ? Errors.UNKNOWN_TOPIC_ID : errorCode
  }

  /** Returns the most severe error code of the response. */
  async #ask(offsets: readonly OffsetToCommit[], { memberId, epoch }: Identity, timeoutMs: number): Promise<number> {
    const { groupId, instanceId } = this.options
    const topics = [...byTopic(offsets)].map(([name, partitions]) => ({
      name,
      topicId: partitions[0]!.life?.topicId ?? this.#topicId(name),
      partitions: partitions.map(({ partition, offset, leaderEpoch, metadata }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: leaderEpoch,
        committedMetadata: metadata,
      })),
    }))
    return this.coordinator.ask(
      "offsets",
      offsetCommit,
      { groupId, generationIdOrMemberEpoch: epoch, memberId, groupInstanceId: instanceId, topics },
      timeoutMs,
      (answer, version) => {
        this.#usesIds = version >= topicIdsVersion
        const codes = answer.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
        const errors = codes.filter((code) => code !== Errors.NONE)
        const errorCode = errors.find((code) => errorByCode(code)?.retriable !== true) ?? errors[0] ?? Errors.NONE
        this.#handleError(errorCode)
        return errorCode
      },
    )
  }

  #handleError(errorCode: number): void {
    if (errorCode === Errors.NOT_COORDINATOR || errorCode === Errors.COORDINATOR_NOT_AVAILABLE) this.coordinator.moved()
    if (errorCode === Errors.UNKNOWN_TOPIC_ID || errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION) this.cluster.refresh()
  }

  #topicId(name: string): string {
    return this.cluster.topic(name)?.topicId ?? zeroUuid
  }

  /** Stops all retries. */
  end(): void {
    this.#isEnded = true
    this.#pauses.wake()
  }

  /**
   * Returns the committed offset of each partition. Retries as long as `mayGoOn` returns true. Waits for open
   * transactions (KIP-447).
   * Errors: GroupError; BrokerError; ClosedError if `mayGoOn` returns false.
   */
  fetch(partitions: readonly TopicPartition[], mayGoOn: () => boolean): Promise<CommittedOffset[]> {
    return this.#fetchPatiently(partitions, mayGoOn, true)
  }

  /** Like `fetch`, for all partitions of these topics. It does not wait for the transactions of other members. */
  fetchTopics(topics: readonly string[], mayGoOn: () => boolean): Promise<CommittedOffset[]> {
    const partitions = topics.flatMap(
      (topic) => this.cluster.topic(topic)?.partitions.map((_, partition) => ({ topic, partition })) ?? [],
    )
    return this.#fetchPatiently(partitions, mayGoOn, false)
  }

  async #fetchPatiently(
    partitions: readonly TopicPartition[],
    mayGoOn: () => boolean,
    requireStable: boolean,
  ): Promise<CommittedOffset[]> {
    while (mayGoOn() && !this.#isEnded) {
      const { epoch } = this.membership.identity
      try {
        const found = await this.#fetches.run(() => this.#fetch(partitions, requireStable))
        if (typeof found !== "number") return found
        if (found === Errors.UNKNOWN_MEMBER_ID || found === Errors.STALE_MEMBER_EPOCH) this.refused(found, epoch)
        if (errorByCode(found)?.retriable !== true && found !== Errors.STALE_MEMBER_EPOCH) {
          const what = `group ${this.options.groupId}: its committed offsets cannot be read`
          throw found === Errors.UNKNOWN_MEMBER_ID ? new GroupError(found, what) : new BrokerError(found, what)
        }
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error
      }
      await this.#pauses.pause(this.options.retryBackoffMs)
    }
    throw new ClosedError("the consumer")
  }

  #fetch(partitions: readonly TopicPartition[], requireStable: boolean): Promise<CommittedOffset[] | number> {
    const { groupId, requestTimeoutMs } = this.options
    const { memberId, epoch } = this.membership.identity
    const who = this.membership.fetchesWithEpoch
      ? { memberId, memberEpoch: epoch }
      : { memberId: null, memberEpoch: -1 }
    const asked = [...byTopic(partitions)].map(([name, own]) => ({ name, topicId: this.#topicId(name), own }))
    const topics = asked.map(({ name, topicId, own }) => ({
      name,
      topicId,
      partitionIndexes: own.map(({ partition }) => partition),
    }))
    return this.coordinator.ask(
      "offsets",
      offsetFetch,
      { groupId: "", topics: [], groups: [{ groupId, ...who, topics }], requireStable },
      requestTimeoutMs,
      ({ groups }, version) => {
        this.#usesIds = version >= topicIdsVersion
        const group = groups[0]
        const answers = new Map<string, CommittedOffset>()
        const codes = [group?.errorCode ?? Errors.COORDINATOR_NOT_AVAILABLE]
        for (const answer of group?.topics ?? []) {
          // From version 10 on, the response identifies topics only by their id.
          const topic = answer.name !== "" ? answer.name : asked.find(({ topicId }) => topicId === answer.topicId)?.name
          if (topic === undefined) continue
          for (const {
            partitionIndex,
            committedOffset,
            committedLeaderEpoch,
            metadata,
            errorCode,
          } of answer.partitions) {
            codes.push(errorCode)
            answers.set(partitionKey(topic, partitionIndex), {
              topic,
              partition: partitionIndex,
              offset: committedOffset,
              leaderEpoch: committedLeaderEpoch,
              metadata: metadata ?? "",
            })
          }
        }
        const errorCode = codes.find((code) => code !== Errors.NONE)
        if (errorCode !== undefined) {
          this.#handleError(errorCode)
          return errorCode
        }
        const found = partitions.map(({ topic, partition }) => answers.get(partitionKey(topic, partition)))
        return found.every((each) => each !== undefined) ? found : Errors.COORDINATOR_NOT_AVAILABLE
      },
    )
  }
}
