/**
 * Runs tiered storage for the replicas of a broker, and answers what requests need to know about it.
 *
 * A round reads the lists of remote segments, applies the retention and starts the copies. No error ends the rounds,
 * and a store that does not answer delays neither the total retention nor other rounds.
 */
import type { Offset } from "../../../core/base/ids.js"
import { Slots } from "../../../core/base/slots.js"
import type { Timer } from "../../../core/env/env.js"
import { ObjectStoreError } from "../../../core/env/objects.js"
import { reasons } from "../../storage/deletion/deletion-reasons.js"
import type { RetentionLimits } from "../../storage/deletion/retention.js"
import type { Partition } from "../partition.js"
import { findLostSegments } from "./lost-segments.js"
import { RemoteReads } from "./remote-reads.js"
import { SegmentCopier } from "./segment-copier.js"
import { isAboutObject, MetadataError, TierContext, type TierOptions } from "./tier-context.js"
import { TieredReplica } from "./tiered-replica.js"
import { bytesOf, deleteExpired, expireRemote, remoteExpiry, removeCopied, skipDeleted } from "./tiered-retention.js"

export interface RemoteUsage {
  /** Exclusive. The log start offset if nothing is copied. */
  readonly remoteEndOffset: Offset
  readonly remoteSegments: number
  readonly remoteBytes: number
  readonly copyLagSegments: number
  readonly copyLagBytes: number
  /** Of segments below the log start offset whose deletion has not begun. */
  readonly deleteLagBytes: number
}

/** Replicas whose files or objects a round uses at the same time. */
const replicasAtOnce = 8
/** Changes of the metadata within this time share a round. */
const changeDelayMs = 200
/** Longest time until the lists are requested again after a failure. */
const retryMs = 2000

export class Tiering {
  readonly context: TierContext
  readonly reads: RemoteReads
  readonly #copier: SegmentCopier
  readonly #replicas = new WeakMap<Partition, TieredReplica>()
  readonly #diskSlots = new Slots(replicasAtOnce)
  readonly #storeSlots = new Slots(replicasAtOnce)
  /** Replicas whose work of an earlier round has not ended. */
  readonly #maintaining = new Set<TieredReplica>()
  readonly #usingStore = new Set<TieredReplica>()
  #next: { readonly timer: Timer; readonly atMs: number } | undefined
  #lastFullRoundMs = Number.NEGATIVE_INFINITY
  #isStopped = false

  constructor(private readonly options: TierOptions) {
    this.context = new TierContext(options)
    this.reads = new RemoteReads(this.context)
    this.#copier = new SegmentCopier(this.context)
  }

  replicaOf(partition: Partition): TieredReplica {
    let replica = this.#replicas.get(partition)
    if (replica === undefined) this.#replicas.set(partition, (replica = new TieredReplica(partition)))
    return replica
  }

  /** The replicas of tiered topics, and those that still have remote records. */
  *replicas(): Generator<TieredReplica> {
    for (const partition of this.options.partitions()) {
      const { config, logStartOffset, localStartOffset, offlineReason } = partition.log
      if (offlineReason !== undefined) continue
      if (config.remoteStorage || logStartOffset < localStartOffset) yield this.replicaOf(partition)
      else this.#replicas.delete(partition)
    }
  }

  /** Leaders or settings may have changed. */
  onMetadata(): void {
    this.#roundWithin(changeDelayMs)
  }

  #roundWithin(delayMs: number): void {
    const { clock, timers } = this.options.env
    const atMs = clock.monotonicMs() + delayMs
    if (this.#isStopped || (this.#next !== undefined && this.#next.atMs <= atMs)) return
    this.#next?.timer.cancel()
    this.#next = { atMs, timer: timers.after(delayMs, () => this.#round()) }
  }

  /** Before the interval is over, a round serves only the replicas that lack their list. */
  #round(): void {
    const { env, gate, intervalMs, isSwitchedOff, reader } = this.options
    const nowMs = env.clock.monotonicMs()
    this.#next = undefined
    const isFull = nowMs - this.#lastFullRoundMs >= intervalMs()
    if (isFull) {
      this.#lastFullRoundMs = nowMs
      reader.tidy()
    }
    this.#roundWithin(Math.max(1, this.#lastFullRoundMs + intervalMs() - nowMs))
    for (const replica of this.replicas()) {
      const { partition, log, version, isInformedLeader } = replica
      const mayRemove = gate.passes(this.#repeatRound)
      if (!log.config.remoteStorage && isSwitchedOff(partition.topic)) {
        if (!mayRemove || !partition.log.hasPresentConfig) continue
        partition.offsets.deleteBefore(log.localStartOffset, reasons.tieringOff())
        if (log.durableStartOffset < log.logStartOffset)
          void this.#alone(
            this.#maintaining,
            replica,
            async () => void (await this.options.checkpointLogStart(partition)),
          )
      } else if (isFull || version < 0 || (partition.isLeader && !isInformedLeader))
        void this.#alone(this.#maintaining, replica, () => this.#maintain(replica))
    }
  }

  /** The last round has only copied, because the settings were in doubt. */
  readonly #repeatRound = (): void => {
    this.#lastFullRoundMs = Number.NEGATIVE_INFINITY
    this.#roundWithin(0)
  }

  async #alone(running: Set<TieredReplica>, replica: TieredReplica, work: () => Promise<void>): Promise<void> {
    if (running.has(replica)) return
    running.add(replica)
    try {
      await work()
    } catch (error) {
      if (this.#isStopped || replica.partition.isStopped) return
      const isAboutStore = error instanceof ObjectStoreError || isAboutObject(error)
      this.context.failed(replica, isAboutStore ? "verify" : "metadata", error)
      if (error instanceof MetadataError) this.#roundWithin(retryMs)
    } finally {
      running.delete(replica)
    }
  }

  /** The end of the remote records that these limits would delete, if no queue kept them. */
  async expiredEnd(partition: Partition, limits: RetentionLimits): Promise<Offset | undefined> {
    return (await remoteExpiry(this.context, this.replicaOf(partition), limits))?.end
  }

  async #maintain(replica: TieredReplica): Promise<void> {
    const { context } = this
    const { env, lists, trustedWallMs } = this.options
    await lists.sync(replica)
    const { log } = replica
    const { config } = log
    const expiredEnd = await this.#diskSlots.run(async () => {
      if (this.#isStopped) return 0
      skipDeleted(replica)
      if (replica.isInformedLeader) await expireRemote(context, replica)
      const isCopied = log.config.remoteStorage && !log.config.remoteCopyDisabled
      return isCopied ? log.local.expiredEnd(env.clock.wallMs(), trustedWallMs()) : 0
    })
    this.#copier.wake(replica)
    void this.#alone(this.#usingStore, replica, () =>
      this.#storeSlots.run(async () => {
        if (this.#isStopped || replica.log !== log) return
        if (expiredEnd > log.localStartOffset) await removeCopied(context, replica, expiredEnd, config)
        if (replica.isInformedLeader) await findLostSegments(context, replica)
        replica.problems.delete("verify")
        if (log.logStartOffset >= log.localStartOffset) replica.problems.delete("read")
      }),
    )
    if (replica.isInformedLeader) await deleteExpired(context, replica)
  }

  /** The end of the log's records in the object store. Undefined: the list of segments is not available. */
  async remoteEnd(partition: Partition): Promise<Offset | undefined> {
    const replica = this.replicaOf(partition)
    if (!replica.isInformedLeader) await this.options.lists.sync(replica).catch(() => {})
    return replica.isInformedLeader ? replica.lineage.end(replica.log, replica.log.localStartOffset) : undefined
  }

  /** Undefined: the list of segments is not known yet. */
  async usage(replica: TieredReplica): Promise<RemoteUsage | undefined> {
    const { log, lineage, copiedEnd, version } = replica
    if (version < 0) return undefined
    const pieces = [...lineage.chain(log, log.logStartOffset)]
    const expired = lineage.segments.filter(({ endOffset }) => endOffset <= log.logStartOffset)
    const isCopied = log.config.remoteStorage && !log.config.remoteCopyDisabled
    const usage = {
      remoteEndOffset: lineage.end(log, log.localStartOffset),
      remoteSegments: pieces.length,
      remoteBytes: pieces.reduce((total, piece) => total + bytesOf(piece, log.logStartOffset), 0),
      deleteLagBytes: expired.reduce((total, { bytes }) => total + bytes, 0),
    }
    const pending = isCopied ? await log.local.sizeFrom(copiedEnd).catch(() => undefined) : undefined
    return { ...usage, copyLagSegments: pending?.fullSegments ?? 0, copyLagBytes: pending?.fullBytes ?? 0 }
  }

  stop(): void {
    this.#isStopped = true
    this.#next?.timer.cancel()
    this.#copier.stop()
  }
}
