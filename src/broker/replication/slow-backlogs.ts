/**
 * Measures, on a leader, how much the slow brokers lack and how fast they copy it. Heartbeats report both, so that the
 * controller can tell operators what the failure of another node would cost.
 *
 * The number of records is exact. Their size is that of the records that the replica was sent while its broker is slow.
 */
import type { BrokerId, Offset } from "../../core/base/ids.js"
import type { Clock } from "../../core/env/env.js"
import type { Follower, LeaderState } from "./leader-state.js"
import { minIsrFor, type ReplicaSet, settledReplicas } from "../../core/base/min-isr.js"

/** The rate is measured over this time, from samples with at least this distance. */
const rateSpanMs = 5000
const sampleMsMin = 250

/** The fields are those of BrokerHeartbeat. */
export interface Backlog {
  readonly brokerId: BrokerId
  readonly records: number
  readonly bytes: number
  readonly bytesPerSecond: number
  /** Without another in-sync replica, one of these partitions would refuse writes until this broker has caught up. */
  readonly isNeeded: boolean
}

/** The parts of a partition that are measured. */
export interface ShortPartition {
  readonly leadership: LeaderState | undefined
  readonly state: ReplicaSet & { readonly isr: readonly BrokerId[] }
  readonly log: { readonly highWatermark: Offset; readonly config: { readonly minInsyncReplicas: number } }
}

interface Copying {
  bytes: number
  /** Earlier values of `bytes`, the oldest first. */
  readonly samples: { readonly atMs: number; readonly bytes: number }[]
  readonly byReplica: WeakMap<Follower, { bytes: number; records: number }>
}

export class SlowBacklogs {
  readonly #byBroker = new Map<BrokerId, Copying>()

  constructor(private readonly clock: Clock) {}

  /** From now on these brokers are measured. */
  follow(slowBrokers: ReadonlySet<BrokerId>): void {
    for (const id of this.#byBroker.keys()) if (!slowBrokers.has(id)) this.#byBroker.delete(id)
    for (const id of slowBrokers) {
      if (this.#byBroker.has(id)) continue
      const samples = [{ atMs: this.clock.monotonicMs(), bytes: 0 }]
      this.#byBroker.set(id, { bytes: 0, samples, byReplica: new WeakMap() })
    }
  }

  sent({ leadership }: ShortPartition, brokerId: BrokerId, bytes: number, records: number): void {
    const copying = this.#byBroker.get(brokerId)
    const follower = copying && leadership?.follower(brokerId)
    if (copying === undefined || follower === undefined) return
    const before = copying.byReplica.get(follower) ?? { bytes: 0, records: 0 }
    copying.byReplica.set(follower, { bytes: before.bytes + bytes, records: before.records + records })
    copying.bytes += bytes
  }

  /** Returns an entry for each slow broker that is out of sync in one of the partitions. New replicas do not count. */
  report(underReplicated: Iterable<ShortPartition>): Backlog[] {
    if (this.#byBroker.size === 0) return []
    const found = new Map<BrokerId, { records: number; bytes: number; isNeeded: boolean }>()
    for (const { leadership, state, log } of underReplicated)
      for (const follower of leadership?.followers ?? []) {
        const { brokerId, safeOffset } = follower
        const copying = this.#byBroker.get(brokerId)
        if (copying === undefined || safeOffset < 0) continue
        if (state.isr.includes(brokerId) || state.addingReplicas.includes(brokerId)) continue
        const sum = found.get(brokerId) ?? { records: 0, bytes: 0, isNeeded: false }
        const [records, sent] = [Math.max(0, log.highWatermark - safeOffset), copying.byReplica.get(follower)]
        sum.records += records
        if (sent !== undefined) sum.bytes += Math.round((records * sent.bytes) / Math.max(1, sent.records))
        sum.isNeeded ||= state.isr.length <= minIsrFor(log.config.minInsyncReplicas, settledReplicas(state))
        found.set(brokerId, sum)
      }
    return [...found].map(([brokerId, sum]) => ({ brokerId, ...sum, bytesPerSecond: this.#rateOf(brokerId) }))
  }

  #rateOf(brokerId: BrokerId): number {
    const { bytes, samples } = this.#byBroker.get(brokerId)!
    const atMs = this.clock.monotonicMs()
    if (atMs - samples.at(-1)!.atMs >= sampleMsMin) samples.push({ atMs, bytes })
    while (samples.length > 1 && atMs - samples[1]!.atMs >= rateSpanMs) samples.shift()
    return Math.round((1000 * (bytes - samples[0]!.bytes)) / Math.max(sampleMsMin, atMs - samples[0]!.atMs))
  }
}
