/** Names the damaged records of a broker, those that it has repaired, and those that it cannot check. */
import type { Repairs } from "../../broker/replication/repairs.js"
import type { BackgroundCheck } from "../../broker/storage/damage/background-check.js"
import type { LocatedDamage } from "../../broker/storage/damage/log-damage.js"
import type { Log } from "../../broker/storage/log/log.js"
import { plural } from "../../core/base/format.js"
import type { Condition } from "../../core/observe/conditions.js"

/** Damaged places that have a condition or a metric of their own. */
export const placesNamedMax = 10
const kind = "damaged-data"
const checkDisk = "check the disk and the memory of this machine, and replace the disk if this happens again"

export interface RepairedDamage {
  /** Since the start of the process. */
  count: number
  /** Of the last one. */
  evidence: string
}

export const damagedPlaces = (repairs: Repairs): { log: Log; located: LocatedDamage }[] =>
  [...repairs.damaged]
    .filter(({ isStopped }) => !isStopped)
    .flatMap(({ log }) => log.damage.list().map((located) => ({ log, located })))

/** Logs that could not be opened, in directories that work. */
export function offlineLogConditions(checks: readonly BackgroundCheck[]): Condition[] {
  const reasons = checks.flatMap(({ directory }) => [...directory.logs].flatMap((log) => log.offlineReason ?? []))
  const remedy =
    "the replica is copied again when another one is in sync. Without one, restore its files from a backup or from a folder that ends in -stray"
  return reasons
    .slice(0, placesNamedMax)
    .map((reason) => ({ kind, level: "reached", text: `a log is offline: ${reason}`, remedy }))
}

export function damageConditions(
  repairs: Repairs,
  checks: readonly BackgroundCheck[],
  repaired: RepairedDamage | undefined,
): Condition[] {
  const places = damagedPlaces(repairs)
  const conditions = places.slice(0, placesNamedMax).map(({ log, located }, index): Condition => {
    const { isLost, endOffset } = located.damage
    const others = index === placesNamedMax - 1 ? places.length - placesNamedMax : 0
    const awaited = repairs.awaitedBy(located.damage)
    const from = awaited.length === 0 ? "another replica" : `broker ${awaited.join(" or ")}`
    const state = isLost ? "no replica has an intact copy" : `its readers wait for a copy from ${from}`
    const text = `${log.damage.describe(located)}; ${state}${others > 0 ? `; ${plural(others, "more place")}` : ""}`
    const remedy = isLost
      ? `restore the file from a backup or from a -stray folder of a replica and restart the node, or let readers continue at offset ${endOffset}. A replica that lacks these records catches up only after \`ottla topic trim\` has deleted all records before that offset`
      : "start or repair the other replicas, or remove those from the partition that are gone"
    return { kind, level: "reached", text, remedy }
  })
  for (const { unreadable } of checks)
    if (unreadable !== undefined) conditions.push({ kind, level: "near", text: unreadable, remedy: checkDisk })
  if (repaired !== undefined) {
    const text = `${plural(repaired.count, "damaged place")} repaired from other replicas; the last: ${repaired.evidence}`
    conditions.push({ kind, level: "near", text, remedy: checkDisk })
  }
  return conditions
}
