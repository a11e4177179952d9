/**
 * Copies the full segments of the partitions that this broker leads to the object store, oldest first.
 *
 * The metadata names an object before its upload begins, so no object is ever unknown. Each try has a new key.
 */
import { invariant } from "../../../core/base/assert.js"
import { ObjectStoreError } from "../../../core/env/objects.js"
import { backoffMs } from "../../../core/env/waiting.js"
import type { SegmentToCopy } from "../../storage/tiered/local-segments.js"
import { DamagedSegmentError, ObjectContent } from "../../storage/tiered/object-content.js"
import { checkWholeObject } from "../../storage/tiered/object-description.js"
import { noTrailer, type RemoteSegment, segmentStates, type TrailerPlace } from "../../storage/tiered/remote-segment.js"
import { testConditions } from "./condition-test.js"
import { commonEnd } from "./lineage.js"
import { isAboutObject, MetadataError, type TierContext } from "./tier-context.js"
import type { TieredReplica } from "./tiered-replica.js"

/** Partitions that are copied at the same time. The store limits the memory. */
const copiesMax = 10
/** Pauses of all uploads after the store has failed. They are Kafka's defaults. */
const firstPauseMs = 500
const pauseMsMax = 30_000
/** A quota that has changed takes effect after this time. */
const quotaCheckMs = 1000

class LeadershipEnded extends Error {}

export class SegmentCopier {
  /** Replicas that wait for their turn, in order. */
  readonly #queue = new Set<TieredReplica>()
  readonly #running = new Map<TieredReplica, Promise<void>>()
  /** Above 0 while the store fails. Then one upload at a time tries it, so that few segments must be cleaned up. */
  #failures = 0
  #hasTestedStore = false
  #isStopped = false

  constructor(private readonly context: TierContext) {}

  /** Copies what the replica has to copy, if anything. */
  wake(replica: TieredReplica): void {
    if (this.#running.has(replica)) return
    if (!this.#hasWork(replica)) return void replica.problems.delete("copy")
    this.#queue.add(replica)
    this.#startNext()
  }

  #hasWork(replica: TieredReplica): boolean {
    if (this.#isStopped || !replica.isInformedLeader) return false
    return this.#mayCopy(replica) || replica.inState(segmentStates.copying).length > 0
  }

  #mayCopy({ log, copiedEnd }: TieredReplica): boolean {
    return (
      !this.context.options.isReadOnly() &&
      log.config.remoteStorage &&
      !log.config.remoteCopyDisabled &&
      log.local.canCopy(copiedEnd)
    )
  }

  #startNext(): void {
    for (const replica of this.#queue) {
      if (this.#running.size >= (this.#failures > 0 ? 1 : copiesMax)) return
      this.#queue.delete(replica)
      if (!this.#hasWork(replica)) continue
      const turn = this.#turn(replica).then((goesOn) => {
        this.#running.delete(replica)
        if (goesOn) this.wake(replica)
        this.#startNext()
      })
      this.#running.set(replica, turn)
    }
  }

  /** Copies one segment. False: the replica waits for the next round. */
  async #turn(replica: TieredReplica): Promise<boolean> {
    const { leaderEpoch } = replica.partition
    try {
      await this.#settleInterrupted(replica, leaderEpoch)
      const { truncations } = replica.log.local
      const local = this.#mayCopy(replica) ? await replica.log.local.toCopy(replica.copiedEnd) : undefined
      if (local === undefined) return false
      await replica.log.damage.checkHeaders(local.startOffset)
      if (replica.log.damage.awaitsRepair(local.startOffset, local.endOffset)) return false
      await this.#copy(replica, local, leaderEpoch, truncations)
      this.#failures = 0
      replica.problems.delete("copy")
      if (this.context.options.store.mayIgnoreConditions === true && !this.#hasTestedStore) {
        this.#hasTestedStore = true
        await testConditions(this.context, replica, leaderEpoch)
      }
      return true
    } catch (error) {
      if (error instanceof LeadershipEnded) return false
      this.context.failed(replica, error instanceof MetadataError ? "metadata" : "copy", error)
      if (error instanceof DamagedSegmentError) replica.partition.onDamaged(error.message, replica.copiedEnd)
      if (!(error instanceof ObjectStoreError) || this.#isStopped) return false
      await this.context.pause(backoffMs(++this.#failures, firstPauseMs, pauseMsMax))
      return true
    }
  }

  /** An upload that has failed, or whose leader has changed, may have created its object all the same. */
  async #settleInterrupted(replica: TieredReplica, leaderEpoch: number): Promise<void> {
    for (const segment of replica.inState(segmentStates.copying)) {
      const { log, copiedEnd } = replica
      // After a restore, its object can be the only copy of its records. `findLostSegments` adds it then.
      if (
        segment.startOffset < log.localStartOffset &&
        replica.lineage.end(log, log.logStartOffset) < log.localStartOffset
      )
        continue
      const isUseful = segment.startOffset <= copiedEnd && commonEnd(segment, log, copiedEnd) > copiedEnd
      const footer = isUseful
        ? await this.#verified(replica, segment).catch((error: unknown) => {
            // Without the permission to list, S3 answers "denied" for a missing object.
            if (isAboutObject(error) || (error instanceof ObjectStoreError && error.problem === "denied"))
              return undefined
            throw error
          })
        : undefined
      await this.#finish(replica, segment, leaderEpoch, footer)
    }
  }

  /** Only an upload that succeeds is verified by the store. Undefined: the segment has no object. */
  async #verified(replica: TieredReplica, copying: RemoteSegment): Promise<TrailerPlace | undefined> {
    const { reader, store } = this.context.options
    const { key } = this.context.objectOf(replica, copying)
    const segment = await reader.describe(key)
    if (segment !== undefined) await checkWholeObject(store, { key, segment })
    return segment
  }

  async #copy(replica: TieredReplica, local: SegmentToCopy, leaderEpoch: number, truncations: number): Promise<void> {
    const { env, store, lists, copyQuota, deleteDelayMs } = this.context.options
    const { partition, log } = replica
    const { startOffset, endOffset, maxTimestamp, bytes, epochs } = local
    const segment: RemoteSegment = {
      ...{ segmentId: env.random.uuid(), state: segmentStates.copying, leaderEpoch, ...noTrailer },
      ...{ startOffset, endOffset, maxTimestamp, bytes, epochs, hasAborted: local.aborted.length > 0 },
    }
    const checkLeading = () => {
      const isSameLog = partition.log === log && log.local.truncations === truncations
      if (this.#isStopped || !isSameLog || !partition.isLeader || partition.leaderEpoch !== leaderEpoch)
        throw new LeadershipEnded()
    }
    const trailer = await local.withFile(async (file) => {
      checkLeading()
      let confirmedMs = env.clock.monotonicMs()
      await lists.sync(replica, { leaderEpoch, changes: [{ fromState: segmentStates.none, segment }] })
      const content = new ObjectContent(partition, segment, local, file)
      await store.put(this.context.objectOf(replica, segment).key, {
        bytesMax: content.bytesMax,
        lastChecksum: () => content.lastChecksum(),
        read: async (target) => {
          for (checkLeading(); copyQuota.waitMs() > 0; checkLeading())
            await this.context.pause(Math.min(quotaCheckMs, copyQuota.waitMs()))
          // A leader that was replaced without knowing it must end its upload before the next one deletes the object.
          if (env.clock.monotonicMs() - confirmedMs > deleteDelayMs / 5) {
            confirmedMs = env.clock.monotonicMs()
            await lists.sync(replica, { leaderEpoch, changes: [] })
          }
          const count = await content.read(target)
          copyQuota.take(count)
          return count
        },
      })
      return content.trailer
    })
    checkLeading()
    await this.#finish(replica, segment, leaderEpoch, trailer)
    this.context.counts.copiedBytes += bytes
    this.context.counts.copiedSegments++
  }

  /** Without a trailer, the object is to be deleted. */
  async #finish(
    replica: TieredReplica,
    copying: RemoteSegment,
    leaderEpoch: number,
    trailer: TrailerPlace | undefined,
  ): Promise<void> {
    invariant(copying.state === segmentStates.copying, "only a segment that is being copied can be finished")
    const { trailerPosition, trailerBytes, trailerChecksum } = trailer ?? noTrailer
    const state = trailer === undefined ? segmentStates.deleting : segmentStates.copied
    const segment = { ...copying, state, trailerPosition, trailerBytes, trailerChecksum }
    const changes = [{ fromState: segmentStates.copying, segment }]
    await this.context.options.lists.sync(replica, { leaderEpoch, changes })
  }

  stop(): void {
    this.#isStopped = true
    this.#queue.clear()
  }
}
