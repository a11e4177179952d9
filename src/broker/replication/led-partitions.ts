/**
 * The partitions that this broker leads and others follow, with a recurring check for followers that have fallen
 * behind.
 *
 * Partitions without other replicas are not included, so a single broker does no work here.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { refusedLagMsMax } from "./leader-state.js"
import type { Partition } from "./partition.js"

/** How often leaders check for followers that are behind, per `replica.lag.time.max.ms`. */
export const lagChecksPerLagTime = 4

export class LedPartitions {
  /** Monotonic time at which this broker last became the leader of such a partition with records. */
  gainedMs = Number.NEGATIVE_INFINITY
  readonly #replicated = new Set<Partition>()
  /** Those with at least one replica that is not in sync. */
  readonly #underReplicated = new Set<Partition>()
  /** Those with a follower that the controller has refused. */
  readonly #refused = new Set<Partition>()
  #check: Timer | undefined
  #refusedCheck: Timer | undefined
  #stopped = false

  constructor(
    private readonly env: Env,
    private readonly lagTimeMaxMs: number,
  ) {}

  get underReplicated(): ReadonlySet<Partition> {
    return this.#underReplicated
  }

  /** The role or the in-sync set of the partition may have changed. */
  look(partition: Partition): void {
    const isReplicated = partition.isLeader && partition.state.replicas.length > 1
    const isGained = isReplicated && !this.#replicated.has(partition)
    if (isGained && partition.log.logEndOffset > 0) this.gainedMs = this.env.clock.monotonicMs()
    if (isReplicated) this.#replicated.add(partition)
    else this.#replicated.delete(partition)
    if (isReplicated && partition.isUnderReplicated) this.#underReplicated.add(partition)
    else this.#underReplicated.delete(partition)
    if (isReplicated && this.#check === undefined) this.#checkLater()
  }

  #checkLater(): void {
    if (this.#stopped || this.lagTimeMaxMs <= 0 || !Number.isFinite(this.lagTimeMaxMs)) return
    this.#check = this.env.timers.after(this.lagTimeMaxMs / lagChecksPerLagTime, () => {
      this.#check = undefined
      for (const partition of this.#replicated) partition.maybeShrinkIsr()
      for (const partition of this.#underReplicated) partition.followersChanged()
      if (this.#replicated.size > 0) this.#checkLater()
    })
  }

  /** A refused follower may send no further report, so a timer ends the wait for it, and proposes it again. */
  refused(partition: Partition): void {
    partition.offsets.advanceHighWatermark()
    this.#refused.add(partition)
    this.#checkRefusedLater()
  }

  #checkRefusedLater(): void {
    if (this.#stopped || this.#refused.size === 0) return
    this.#refusedCheck ??= this.env.timers.after(refusedLagMsMax / 2, () => {
      this.#refusedCheck = undefined
      for (const partition of this.#refused) {
        if (partition.leadership?.hasRefusedFollower) partition.followersChanged()
        else this.#refused.delete(partition)
      }
      this.#checkRefusedLater()
    })
  }

  /** Followers that are idle send no new reports, so the leader checks by itself whether they may join now. */
  brokersChanged(): void {
    for (const partition of this.#underReplicated) partition.followersChanged()
  }

  stop(): void {
    this.#stopped = true
    this.#check?.cancel()
    this.#refusedCheck?.cancel()
  }
}
