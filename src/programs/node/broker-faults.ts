/**
 * Collects what keeps this broker from its work: full and hanging disks, missing metadata, broken links, and the
 * brokers for which its commits wait.
 *
 * The heartbeat reports it, and the controller moves the roles (`controller/rules/handicaps.ts`).
 */
import type { BrokerId, Offset, Uuid } from "../../core/base/ids.js"
import type { Clock } from "../../core/env/env.js"
import type { Condition } from "../../core/observe/conditions.js"
import type { CommitWait } from "../../broker/replication/commit-waits.js"
import { recentMs, rememberedMs } from "../../broker/replication/recent-waits.js"
import type { ReplicaManager } from "../../broker/replication/replica-manager.js"
import type { Backlog } from "../../broker/replication/slow-backlogs.js"
import type { LogManager } from "../../broker/storage/log-manager.js"
import { ranks } from "../../broker/storage/space/rules.js"
import { LoadGrace } from "./load-grace.js"

/** A broker that was stuck for this time loses its leaderships. */
export const handOverStallMs = 1500
/** A broker that has received none of the missing metadata for this time counts as stuck. */
export const metadataStallMs = 5000
/** A fault that returns within this time counts for `heldMs` after its end, so that roles stay in place. */
const returnsWithinMs = 60_000
const heldMs = 10_000
/** A usual duration of syncs from which operators are warned. */
const slowSyncMs = 500

/** The fields of BrokerHeartbeat. */
export interface FaultReport {
  readonly stalledMs: number
  readonly syncMs: number
  readonly fullLogDirs: Uuid[]
  readonly exhaustedLogDirs: Uuid[]
  readonly unreachableBrokers: BrokerId[]
  readonly commitWaits: CommitWait[]
  readonly graceMs: number
  readonly slowBrokers: BrokerId[]
  readonly backlogs: Backlog[]
}

export interface BrokerFaultsOptions {
  readonly clock: Clock
  readonly logs: LogManager
  /** This node has the committed metadata below it. It may not have applied all of it yet. */
  readonly metadataEnd: () => Offset
  /** How long the settings of followers can delay a commit on purpose. */
  readonly fetchDelayMs: number
  readonly replicas: Pick<
    ReplicaManager,
    "commitWaits" | "leadershipGainedMs" | "slowBacklogs" | "slowBrokers" | "workBytes"
  >
  /** The lengths of the delays of the event loop within this time. */
  readonly stallsMs: (withinMs: number) => readonly number[]
}

interface Sighting {
  readonly lastMs: number
  readonly hasReturned: boolean
  isOver: boolean
}

export class BrokerFaults {
  /** `BrokenLinks` keeps it up to date. */
  readonly unreachable = new Set<BrokerId>()
  readonly #sightings = new Map<string, Sighting>()
  /** The first and the last heartbeat that has found newer metadata than `end`. */
  #behind: { readonly end: Offset; readonly firstMs: number; lastMs: number } | undefined
  #isDiskSlow = false
  readonly grace: LoadGrace

  constructor(private readonly options: BrokerFaultsOptions) {
    this.grace = new LoadGrace(options.clock, () => options.replicas.workBytes)
  }

  /** The controller has committed the record at this offset. */
  onCommitted(offset: Offset): void {
    const nowMs = this.options.clock.monotonicMs()
    const end = this.options.metadataEnd()
    if (offset < end) this.#behind = undefined
    else if (this.#behind?.end === end) this.#behind.lastMs = nowMs
    else this.#behind = { end, firstMs: nowMs, lastMs: nowMs }
  }

  /** For how long metadata has been missing without any progress. */
  get behindMs(): number {
    return this.#behind?.end === this.options.metadataEnd() ? this.#behind.lastMs - this.#behind.firstMs : 0
  }

  get isBehind(): boolean {
    return this.behindMs >= metadataStallMs
  }

  /** As of the last report. */
  get isDiskSlow(): boolean {
    return this.#isDiskSlow
  }

  report(): FaultReport {
    const { logs, replicas, stallsMs } = this.options
    const pace = logs.diskPace()
    this.#isDiskSlow = this.#counts("slow", Math.max(pace.stalledMs, pace.syncMs) >= handOverStallMs)
    const stalledMs = Math.max(pace.stalledMs, this.isBehind ? this.behindMs : 0)
    const repeatedStallMs = [...stallsMs(rememberedMs)].sort((a, b) => b - a)[1] ?? 0
    const fullLogDirs: Uuid[] = []
    const exhaustedLogDirs: Uuid[] = []
    for (const { directoryId, full, space } of logs.directories) {
      if (this.#counts(`full ${directoryId}`, full)) fullLogDirs.push(directoryId)
      if (this.#counts(`exhausted ${directoryId}`, !space.takes(ranks.follower))) exhaustedLogDirs.push(directoryId)
    }
    return {
      stalledMs: Math.round(Math.max(stalledMs, repeatedStallMs, ...stallsMs(recentMs))),
      syncMs: Math.round(Math.max(stalledMs, pace.syncMs, this.#isDiskSlow ? handOverStallMs : 0)),
      fullLogDirs,
      exhaustedLogDirs,
      unreachableBrokers: [...this.unreachable],
      commitWaits: replicas.commitWaits.report(),
      graceMs: this.grace.measure(replicas.leadershipGainedMs) + this.options.fetchDelayMs,
      slowBrokers: [...replicas.slowBrokers],
      backlogs: replicas.slowBacklogs(),
    }
  }

  #counts(fault: string, isPresent: boolean): boolean {
    const nowMs = this.options.clock.monotonicMs()
    const last = this.#sightings.get(fault)
    if (isPresent) {
      const hasReturned = last?.isOver ? nowMs - last.lastMs < returnsWithinMs : last?.hasReturned === true
      this.#sightings.set(fault, { lastMs: nowMs, hasReturned, isOver: false })
      return true
    }
    if (last === undefined) return false
    last.isOver = true
    return last.hasReturned && nowMs - last.lastMs < heldMs
  }

  *conditions(): Iterable<Condition> {
    const { unreachable } = this
    if (this.isBehind)
      yield {
        kind: "metadata-behind",
        level: "reached",
        text: `has received no new metadata for ${Math.round(this.behindMs / 1000)} s, although the controller has some`,
        remedy: "check the disk of the metadata log, and the network to the controllers",
      }
    if (unreachable.size > 0)
      yield {
        kind: "broker-unreachable",
        level: "reached",
        text: `cannot reach broker ${[...unreachable].join(", ")}`,
        remedy: "check the network, the firewall and advertised.listeners between these brokers",
      }
  }
}

/** Also for nodes that are only controllers. */
export function* slowDiskConditions(logs: LogManager, wasSlow: boolean): Iterable<Condition> {
  const { stalledMs, syncMs } = logs.diskPace()
  const tookMs = Math.max(stalledMs, syncMs, wasSlow ? handOverStallMs : 0)
  if (syncMs >= slowSyncMs || tookMs >= handOverStallMs)
    yield {
      kind: "disk-slow",
      level: tookMs >= handOverStallMs ? "reached" : "near",
      text: `writes to a disk take ${(tookMs / 1000).toFixed(1)} s or more`,
      remedy: "check the disk and its limits of operations and throughput, or move partitions to other brokers",
    }
}
