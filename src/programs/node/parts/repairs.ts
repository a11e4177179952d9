/** Creates the part of a broker that checks its logs in the background, repairs them, and reports both. */
import { Repairs } from "../../../broker/replication/repairs.js"
import { BackgroundCheck } from "../../../broker/storage/damage/background-check.js"
import { BrokerPeers } from "../../../core/net/broker-peers.js"
import {
  damageConditions,
  damagedPlaces,
  offlineLogConditions,
  placesNamedMax,
  type RepairedDamage,
} from "../damage-conditions.js"
import type { BrokerPart, PartContext } from "./part.js"

/** A disk that has changed bytes may do so again, so a repair is reported for this time. */
export const repairReportedMs = 24 * 3_600_000

export function repairsPart(context: PartContext): BrokerPart<"dataCheck"> {
  const { node, nodeId, logs, replicas, onBroken } = context
  const { env, configs } = node
  const repaired: RepairedDamage = { count: 0, evidence: "" }
  let repairedMs = Number.NEGATIVE_INFINITY
  const repairs = new Repairs({
    env,
    nodeId,
    peers: new BrokerPeers(context),
    isAlive: (brokerId) => replicas.isAlive(brokerId),
    onRepaired(evidence) {
      Object.assign(repaired, { count: repaired.count + 1, evidence })
      repairedMs = env.clock.monotonicMs()
    },
    onBroken,
  })
  replicas.repairs = repairs
  const readRate = (): number => configs.brokerNumber("ottla.log.check.bytes.per.second")
  let rate = 0
  // A disk in memory changes nothing.
  const directories = env.disk.isInMemory === true ? [] : logs.directories
  const checks = directories.map((directory) => new BackgroundCheck(directory, () => rate))
  const working = (): BackgroundCheck[] => checks.filter(({ directory }) => directory.failureReason === undefined)
  const ageMs = (): number | undefined => {
    const completeMs = Math.min(...working().map((check) => check.completeMs))
    return completeMs < 0 || working().length === 0 ? undefined : Math.max(0, env.clock.wallMs() - completeMs)
  }
  const followRate = (): void => {
    if (rate === readRate()) return
    rate = readRate()
    for (const check of checks) check.rateChanged()
  }
  let isStopped = false
  return {
    services: { dataCheck: () => (checks.length === 0 ? undefined : { ageMs: ageMs() }) },
    onMetadata: followRate,
    onServing() {
      followRate()
      if (!isStopped) for (const check of checks) check.start(onBroken)
    },
    conditions() {
      const isRecent = env.clock.monotonicMs() - repairedMs < repairReportedMs
      return [
        ...damageConditions(repairs, working(), isRecent ? repaired : undefined),
        ...offlineLogConditions(working()),
      ]
    },
    collect(samples) {
      const files = new Set<string>()
      for (const { log, located } of damagedPlaces(repairs)) {
        const file = log.damage.pathOf(located.segment)
        if (files.has(file) || files.size === placesNamedMax) continue
        files.add(file)
        const labels = {
          topic: log.topic,
          partition: String(log.partition),
          file: file.slice(file.lastIndexOf("/") + 1),
        }
        samples.add("ottla_topic_damaged_offset", located.damage.offset, labels)
      }
      if (files.size === 0) samples.add("ottla_topic_damaged_offset", -1, { topic: "", partition: "", file: "" })
      const checkedBytes = checks.reduce((sum, check) => sum + check.checkedBytes, 0)
      samples.add("ottla_log_repairs_total", repaired.count)
      samples.add("ottla_log_checked_bytes_total", checkedBytes)
      samples.add("ottla_log_check_age_seconds", (ageMs() ?? -1000) / 1000)
    },
    async stop() {
      isStopped = true
      repairs.stop()
      await Promise.all(checks.map((check) => check.stop()))
    },
  }
}
