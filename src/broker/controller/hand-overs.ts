/**
 * Logs why leaderships move, and remembers which brokers have had to give up theirs until they lead again.
 *
 * This state is in no log. A new controller learns of a cause that lasts from the next heartbeats.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { Logger } from "../../core/env/env.js"
import type { Condition } from "../../core/observe/conditions.js"
import { type MetadataImage, topicById } from "../metadata/image.js"
import type { MetadataRecord } from "../metadata/records.js"
import { isLackedBy } from "./rules/returning-leaders.js"

const handOverCauses = {
  link: { reason: "its link to another broker is broken", check: "the network between the brokers" },
  full: { reason: "one of its log directories takes no records", check: "its free space and file descriptors" },
  stalled: { reason: "its process, its disk or its metadata stood still", check: "its processor, memory and disk" },
  slow: { reason: "commits have waited for it", check: "its disk, its network and its processor" },
  demoted: { reason: "an operator has demoted it", check: "that it works" },
} as const

type HandOverCause = keyof typeof handOverCauses

interface HandOver {
  cause: HandOverCause
  /** The figures of the report that has named the cause. */
  fields: Readonly<Record<string, number>>
  /** Causes that have been logged since the broker was last well. */
  readonly logged: Set<HandOverCause>
  hasMoved: boolean
}

/** The number of partitions that get another leader, or lose theirs. `image`: before the records. */
export function leadersMoved(image: MetadataImage, records: readonly MetadataRecord[]): number {
  let count = 0
  for (const { type, value } of records) {
    if (type !== "PartitionChangeRecord" || value.leader === -2) continue
    if (topicById(image, value.topicId)?.partitions[value.partitionId]?.leader !== value.leader) count++
  }
  return count
}

/** For decisions that have no line of their own. */
export function logMoves(
  log: Logger,
  image: MetadataImage,
  records: readonly MetadataRecord[],
  fields: { readonly reason: string; readonly brokerId?: BrokerId },
): void {
  const leaderships = leadersMoved(image, records)
  if (leaderships > 0) log.log("info", "leaderships move", { ...fields, leaderships })
}

export class HandOvers {
  readonly #byBroker = new Map<BrokerId, HandOver>()

  constructor(private readonly log: Logger) {}

  /** A heartbeat has shown a fault, which may or may not move anything. */
  impaired(brokerId: BrokerId, cause: HandOverCause, fields: HandOver["fields"]): void {
    const known = this.#byBroker.get(brokerId)
    if (known !== undefined) Object.assign(known, { cause, fields })
    else this.#byBroker.set(brokerId, { cause, fields, logged: new Set(), hasMoved: false })
  }

  /** The broker leaves partitions because of its last fault. Many decisions can follow from one fault. */
  stepsAside(brokerId: BrokerId, movesLeaders: boolean): void {
    const handOver = this.#byBroker.get(brokerId)
    if (handOver === undefined) return
    const { cause, fields, logged } = handOver
    handOver.hasMoved ||= movesLeaders
    if (logged.has(cause)) return
    logged.add(cause)
    const message = movesLeaders ? "a broker gives up its leaderships" : "a broker leaves its in-sync sets"
    this.log.log("warn", message, { brokerId, reason: handOverCauses[cause].reason, ...fields })
  }

  /** The broker may lead again. */
  recovered(image: MetadataImage, brokerId: BrokerId): void {
    const handOver = this.#byBroker.get(brokerId)
    if (handOver === undefined) return
    handOver.logged.clear()
    if (!handOver.hasMoved || !lacksLeaderships(image, brokerId)) this.forget(brokerId)
  }

  forget(brokerId: BrokerId): void {
    this.#byBroker.delete(brokerId)
  }

  /** `isExplained`: the broker has a condition of its own. */
  *conditions(image: MetadataImage, isExplained: (brokerId: BrokerId) => boolean): Iterable<Condition> {
    for (const [brokerId, { cause }] of this.#byBroker) {
      if (image.brokers.get(brokerId)?.fenced !== false || isExplained(brokerId)) continue
      if (!lacksLeaderships(image, brokerId)) continue
      const { reason, check } = handOverCauses[cause]
      yield {
        kind: "leaderships",
        level: "near",
        text: `broker ${brokerId} has had to give up its leaderships: ${reason}`,
        remedy: `check ${check}. Afterwards they return by themselves. With auto.leader.rebalance.enable=false, run \`ottla cluster balance --leaders-only\``,
      }
    }
  }
}

/** Whether another broker leads a partition whose preferred leader is this one. */
function lacksLeaderships({ topics }: MetadataImage, brokerId: BrokerId): boolean {
  for (const [, { partitions }] of topics.entries())
    if (partitions.some((partition) => isLackedBy(partition, brokerId))) return true
  return false
}
