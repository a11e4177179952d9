/**
 * Takes and gives up the partitions of a member, and tells the listeners.
 *
 * Invariant: a partition that is not lost is given up only after its records in work have ended and are committed, or
 * the time for that is over.
 */
import type { Env } from "../../../core/env/env.js"
import { ClientError, ClosedError } from "../../errors.js"
import { stopMsDefault } from "../../handlers/handlers.js"
import type { Fetcher } from "../fetcher.js"
import type { Until } from "../../options/options.js"
import type { TopicPartition } from "../record-reader.js"
import type { Commits } from "./commits.js"
import { finishedIn } from "../../positions/finished-records.js"
import { HandedOver } from "./handed-over.js"
import type { Membership } from "./membership.js"
import type { GroupOffsets } from "./offsets.js"
import type { Assigned, Processed, Start } from "./processed.js"
import { RebalanceListeners } from "./rebalance-listeners.js"
import type { Starts } from "./starts.js"

export interface AssignmentOptions {
  readonly groupId: string
  readonly rebalanceTimeoutMs: number
  readonly autoCommitIntervalMs: number | undefined
  readonly until?: Until<number> | undefined
}

export interface AssignmentParts {
  readonly env: Env
  readonly fetcher: Fetcher
  readonly membership: Membership
  readonly offsets: GroupOffsets
  readonly starts: Starts
  readonly processed: Processed
  readonly commits: Commits
  isClosing(): boolean
  /** A change has ended, or the group has finished partitions that this member has given up. */
  changed(hadPartitions: boolean): void
  commitStarts(starts: readonly Start[]): void
  /** The member cannot continue. */
  failed(error: ClientError): void
}

export class Assignment {
  readonly listeners: RebalanceListeners
  readonly #handedOver: HandedOver
  readonly #awaitedSinceMs = new WeakMap<Assigned, number>()
  /** Partitions whose revocation was reported to the listeners. */
  readonly #reportedRevoked = new WeakSet<Assigned>()
  /** Resolves when the listeners have handled the last revocation. */
  #revocationReported: Promise<void> | undefined
  /** `close` gives up all partitions, also those of a rebalance that has not reported them yet. */
  #isGivingUpAll = false
  #isChanging = false

  constructor(
    private readonly parts: AssignmentParts,
    private readonly options: AssignmentOptions,
  ) {
    const { env, offsets, changed } = parts
    this.listeners = new RebalanceListeners(env, options.groupId, options.rebalanceTimeoutMs)
    this.#handedOver = new HandedOver(env, offsets, () => changed(false))
  }

  /** The member has partitions, and no further ones are to be expected. */
  get isSettled(): boolean {
    return !this.#isChanging && this.parts.processed.all.length > 0 && this.#handedOver.isFinished
  }

  get isChanging(): boolean {
    return this.#isChanging
  }

  /** As `GroupConsumer.awaitedForMs`. */
  awaitedForMs(topic: string, partition: number): number {
    const assigned = this.parts.processed.of(topic, partition)
    if (assigned === undefined) return Number.POSITIVE_INFINITY
    const sinceMs = this.#awaitedSinceMs.get(assigned)
    return sinceMs === undefined ? 0 : Math.max(1, this.parts.env.clock.monotonicMs() - sinceMs)
  }

  assign(partitions: readonly TopicPartition[]): Promise<void> {
    return this.#changing(() => this.#assign(partitions))
  }

  revoke(partitions: readonly TopicPartition[], isLost: boolean): Promise<void> {
    return this.#changing(() => this.#revoke(partitions, isLost))
  }

  /** Gives up all partitions of a member that the group has refused. */
  loseAll(): Promise<void> {
    return this.#revoke(this.parts.processed.partitions, true)
  }

  async #changing(change: () => Promise<void>): Promise<void> {
    const hadPartitions = this.parts.processed.all.length > 0
    this.#isChanging = true
    await change()
    this.#isChanging = false
    this.parts.changed(hadPartitions)
  }

  async #assign(partitions: readonly TopicPartition[]): Promise<void> {
    const { membership, fetcher, processed, starts, isClosing, failed } = this.parts
    const { epoch } = membership.identity
    const isMember = (): boolean => !isClosing() && membership.identity.epoch >= 0
    try {
      const found = await starts.of(partitions, isMember)
      if (!isMember()) return
      for (const start of found) {
        const { topic, partition, offset, leaderEpoch, metadata, from, isStartMark, lacksNote, stored } = start
        const position = fetcher.add(topic, partition, offset >= 0 ? offset : from, leaderEpoch, start.life)
        this.#handedOver.returned(position)
        position.finished = finishedIn(metadata, offset)
        const committedFinished = position.finished === undefined ? "" : metadata
        processed.add({
          topic,
          partition,
          position,
          committed: offset,
          committedFinished,
          isStartMark,
          lacksNote,
          stored,
        })
      }
      const lost = found.filter(({ hasLostCommit }) => hasLostCommit)
      const toStore = [...processed.withoutNotes(partitions), ...processed.atBeginning(lost)]
      if (toStore.length > 0) this.parts.commitStarts(toStore)
      await this.listeners.notify("assigned", partitions)
    } catch (error) {
      // If the error concerns the membership, the membership has received it too and joins again.
      if (error instanceof ClosedError || membership.identity.epoch !== epoch) return
      failed(error instanceof ClientError ? error : new ClientError("INTERNAL", String(error), false, error))
    }
  }

  async #revoke(partitions: readonly TopicPartition[], isLost: boolean): Promise<void> {
    const { env, fetcher, processed, commits, starts, isClosing } = this.parts
    const going = partitions.flatMap(({ topic, partition }) => processed.of(topic, partition) ?? [])
    if (going.length === 0) return
    const { rebalanceTimeoutMs } = this.options
    const positions = going.map(({ position }) => position)
    for (const each of going) this.#awaitedSinceMs.set(each, env.clock.monotonicMs())
    for (const position of positions) position.isHeld = true
    const { work, isTransactional } = processed
    if (work !== undefined) await work.drop(positions, isLost ? stopMsDefault : rebalanceTimeoutMs)
    else if (!isLost && (!isClosing() || isTransactional)) await processed.whenProcessed(positions, rebalanceTimeoutMs)
    if (!isLost && !this.#isGivingUpAll) await commits.byItself(going)
    if (this.#isGivingUpAll) return
    for (const each of going) this.#reportedRevoked.add(each)
    this.#revocationReported = this.listeners.notify(isLost ? "lost" : "revoked", going)
    await this.#revocationReported
    for (const each of going) this.#followIfUnfinished(each)
    for (const { position, committed } of going)
      if (committed < 0) starts.givenUp(position, processed.processedOffset(position))
    for (const each of going) if (processed.remove(each)) fetcher.remove(each.topic, each.partition)
  }

  #followIfUnfinished({ position }: Assigned): void {
    const { processed } = this.parts
    const { until, autoCommitIntervalMs } = this.options
    // Members that commit only after their end would wait for each other.
    const commitsEarly = autoCommitIntervalMs !== undefined || processed.isTransactional
    if (until === undefined || !commitsEarly || position.unknownEnds.length > 0) return
    if (processed.processedOffset(position) < position.endOffset) this.#handedOver.add(position)
  }

  /** Stops following the partitions that were given up. */
  end(): void {
    this.#handedOver.end()
  }

  /** Calls the listeners for the partitions that they do not know as revoked, and waits for all their calls. */
  async giveUpAll(): Promise<void> {
    this.#isGivingUpAll = true
    const going = this.parts.processed.all.filter((each) => !this.#reportedRevoked.has(each))
    const reported = going.length > 0 ? this.listeners.notify("revoked", going) : undefined
    await this.listeners.handlers.stop(Promise.all([reported, this.#revocationReported]), stopMsDefault)
  }
}
