/**
 * The progress of a group consumer for transactions, in which a transactional producer commits the offsets.
 *
 * Invariant: offsets are committed only if the consumer has had all partitions without interruption since it returned
 * their records. Otherwise another member may have processed the same records (KIP-447).
 */
import { type Deferred, deferred } from "../../../core/env/waiting.js"
import { Errors } from "../../../core/protocol/errors.js"
import { ConfigError, GroupError } from "../../errors.js"
import type { Handlers } from "../../handlers/handlers.js"
import type { Identity, Membership } from "./membership.js"
import type { OffsetToCommit } from "./offsets.js"
import type { Processed, Start } from "./processed.js"
import type { Starts } from "./starts.js"

export interface TransactionalReadingOptions {
  readonly groupId: string
  readonly instanceId: string | null
  /** Undefined: there are no automatic commits. */
  readonly autoCommitIntervalMs: number | undefined
}

export interface TransactionalReadingHost {
  /** The group has refused a request of the member with this epoch. */
  refused(errorCode: number, epoch: number): void
  /** Positions have changed. */
  moved(): void
  isClosed(): boolean
}

/** Offsets for a transaction, and the group member that commits them. */
export interface OffsetsOfGroup {
  readonly groupId: string
  readonly instanceId: string | null
  readonly offsets: readonly OffsetToCommit[]
  readonly identity: Identity
  /** Whether the member has had all partitions without interruption, so that it may try again. */
  isOurs(): boolean
  /** The group has refused the member with this epoch. */
  refused(errorCode: number, epoch: number): void
  /** The transaction with these offsets is committed. */
  committed(): void
}

export class TransactionalReading {
  /**
   * Called when `hasUncommittedStart` has become true.
   * @internal
   */
  onStart: (() => void) | undefined
  /**
   * Undefined: `process` is not running.
   * @internal
   */
  process: { readonly handlers: Handlers; readonly ended: Deferred } | undefined
  #starts: readonly Start[] = []

  constructor(
    private readonly processed: Processed,
    private readonly membership: Membership,
    private readonly starts: Starts,
    private readonly options: TransactionalReadingOptions,
    private readonly host: TransactionalReadingHost,
  ) {}

  get groupId(): string {
    return this.options.groupId
  }

  /**
   * Until `end`, the group waits for the commit of a transaction before partitions move to another member. Errors:
   * ConfigError.
   */
  begin(): void {
    this.#check()
    this.processed.isTransactional = true
  }

  /**
   * Like `begin`, for `process`. A `close` waits for its handlers.
   * @internal
   */
  beginProcess(handlers: Handlers): void {
    this.begin()
    this.process ??= { handlers, ended: deferred() }
  }

  /**
   * The group starts at the end of these partitions.
   * @internal
   */
  startsAtEnd(starts: readonly Start[]): void {
    this.#starts = this.hasUncommittedStart ? [...this.#starts, ...starts] : starts
    this.onStart?.()
  }

  /**
   * The next member would start at a later end of a partition, and skip the records in between.
   * @internal
   */
  get hasUncommittedStart(): boolean {
    this.#starts = this.#starts.filter((start) => start.isUncommitted())
    return this.#starts.length > 0
  }

  get isClosed(): boolean {
    return this.host.isClosed()
  }

  end(): void {
    this.processed.isTransactional = false
    this.process?.ended.resolve()
    this.process = undefined
    this.processed.endWaits()
  }

  #check(): void {
    const { groupId, autoCommitIntervalMs } = this.options
    if (autoCommitIntervalMs !== undefined)
      throw new ConfigError(
        `group ${groupId}: create the consumer with autoCommit: false. Otherwise it commits offsets outside of the transaction`,
      )
    if (this.processed.work !== undefined)
      throw new ConfigError(`group ${groupId}: read the records of a transaction with poll, not with run`)
  }

  /**
   * Returns the offsets after the records that the consumer has returned. Errors: ConfigError; GroupError if a
   * partition of these records has moved to another member.
   */
  offsets(): OffsetsOfGroup {
    this.#check()
    const { processed, membership, host } = this
    const { groupId, instanceId } = this.options
    // Until `process` commits its first records, it only marks where the group has begun.
    const marksStarts = this.process !== undefined && processed.all.every((each) => each.uncommittedFrom === undefined)
    const read = processed.all.flatMap((assigned) => {
      const { topic, partition, position, committed, isStartMark, lacksNote } = assigned
      const { returnedOffset: offset, life } = position
      if (life.isOver && assigned.uncommittedFrom === undefined) return []
      const isRepeated = marksStarts ? lacksNote : isStartMark
      if (offset < 0 || (offset === committed && isRepeated !== true)) return []
      const entry = { topic, partition, offset, leaderEpoch: position.epochFor(offset), metadata: "", life }
      return { assigned, entry: this.starts.noted(entry, marksStarts && committed < 0) }
    })
    const isOurs = () =>
      !processed.hasLostUncommitted &&
      membership.identity.epoch >= 0 &&
      read.every(({ assigned }) => processed.isStill(assigned))
    if (!isOurs() && (read.length > 0 || processed.hasLostUncommitted)) {
      processed.forgetLost()
      throw new GroupError(
        Errors.ILLEGAL_GENERATION,
        `group ${groupId}: the offsets are not added to the transaction`,
        "partitions of the records have moved to another member",
      )
    }
    return {
      groupId,
      instanceId,
      offsets: read.map(({ entry }) => entry),
      get identity() {
        return membership.identity
      },
      isOurs,
      refused: (errorCode, epoch) => host.refused(errorCode, epoch),
      committed: () => {
        for (const { assigned, entry } of read) processed.committed(assigned, entry)
        processed.endWaits()
      },
    }
  }

  /** Moves back to the first record of each partition that was returned and not committed. */
  rewind(): void {
    const { processed } = this
    for (const { position, uncommittedFrom } of processed.all) {
      if (uncommittedFrom === undefined) continue
      processed.forgetRecords(position)
      position.decodingFrom = undefined
      position.seek(uncommittedFrom, position.epochFor(uncommittedFrom))
    }
    for (const assigned of processed.all) assigned.uncommittedFrom = undefined
    processed.forgetLost()
    processed.endWaits()
    this.host.moved()
  }
}
