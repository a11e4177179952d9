/**
 * The progress of a group consumer for transactions, in which a transactional producer commits the offsets.
 *
 * Invariant: offsets are committed only if the consumer has had all partitions without interruption since it returned
 * their records. Otherwise another member may have processed the same records (KIP-447).
 */
import { type Deferred, deferred } from "../../../core/env/waiting.js"
import { Errors } from "../../../core/protocol/errors.js"
import { ConfigError, GroupError } from "../../errors.js"
import type { Identity, Membership } from "./membership.js"
import type { OffsetToCommit } from "./offsets.js"
import type { Processed, Start } from "./processed.js"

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
  preferCommitted(): void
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
  #starts: readonly Start[] = []
  #ended: Deferred | undefined

  constructor(
    private readonly processed: Processed,
    private readonly membership: Membership,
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
    this.host.preferCommitted()
    this.processed.isTransactional = true
    this.#ended ??= deferred()
  }

  /**
   * Resolves at `end`. Undefined: `process` is not running.
   * @internal
   */
  get ended(): Promise<void> | undefined {
    return this.#ended?.promise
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
    this.#ended?.resolve()
    this.#ended = undefined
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
    const read = processed.all.flatMap((assigned) => {
      const { topic, partition, position, committed } = assigned
      const offset = position.returnedOffset
      if (offset < 0 || offset === committed) return []
      return { assigned, entry: { topic, partition, offset, leaderEpoch: position.epochFor(offset), metadata: "" } }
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
        for (const { assigned, entry } of read) processed.committed(assigned, entry.offset)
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
