/** Warns of absent replicas for which compaction keeps tombstones and markers. Only the leader reports a partition. */
import type { ReplicaManager } from "../../broker/replication/replica-manager.js"
import { plural } from "../../core/base/format.js"
import type { BrokerId } from "../../core/base/ids.js"
import type { Condition } from "../../core/observe/conditions.js"

const namesMax = 3

export function compactionConditions(replicas: ReplicaManager): Condition[] {
  const names: string[] = []
  const brokers = new Set<BrokerId>()
  for (const partition of replicas.partitions()) {
    const { log, state } = partition
    if (!partition.isLeader || !log.compaction.isHeldBack || !log.config.cleanupPolicy.compact) continue
    // A running broker that copies a new replica needs no operator.
    const isCopying = (id: BrokerId): boolean => state.addingReplicas.includes(id) && replicas.isAlive(id)
    const absent = state.replicas.filter((id) => !state.isr.includes(id) && !isCopying(id))
    if (absent.length > 0) names.push(partition.name)
    for (const id of absent) brokers.add(id)
  }
  if (names.length === 0) return []
  const who = `${brokers.size === 1 ? "broker" : "brokers"} ${[...brokers].sort((a, b) => a - b).join(", ")}`
  const examples = names.slice(0, namesMax).join(", ") + (names.length > namesMax ? ", ..." : "")
  return [
    {
      kind: "compaction",
      level: "near",
      text: `compaction keeps the tombstones and transaction markers of ${plural(names.length, "partition")} (${examples}) until the replicas on ${who} are in sync`,
      remedy: `start or repair ${who}, or move the replicas to other brokers`,
    },
  ]
}
