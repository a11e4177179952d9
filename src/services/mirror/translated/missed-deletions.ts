/**
 * Finds keys and records that the source has deleted, but that a copy still has.
 *
 * The source removes a tombstone after `delete.retention.ms`. A copy that comes later sees only a gap in the offsets,
 * as for any replaced record. So after such a gap the keys of both partitions are compared. The mirror then refuses
 * the topic. It deletes nothing itself, because the destination may have the only other copy.
 */
import { hash } from "node:crypto"
import { hasOwnRetention } from "../../../client/admin/mirror-rules.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { sourceSettings } from "../source-settings.js"
import type { Copy } from "./copy.js"
import type { Link } from "./link.js"
import { allowAdvice, lastRecord, type Pair } from "./placement.js"
import type { Runs } from "./runs.js"

/** About 100 MB. A partition with more keys is read several times. */
const keysInMemoryMax = 2_000_000

const hashOf = (key: Buffer): number => Number.parseInt(hash("sha256", key).slice(0, 13), 16)

async function retentionOf({ source }: Link, topic: string): Promise<Record<string, string>> {
  const names = ["cleanup.policy", "delete.retention.ms", "retention.bytes", "retention.ms"]
  const found = (await sourceSettings(source.admin, [topic], names))[0]!
  if (found.error !== undefined) throw found.error
  return found.values
}

/** Examines the copies that have caught up after a gap. */
export async function examineGaps(link: Link): Promise<void> {
  for (const copy of [...link.copies.values()]) {
    const { progress } = copy
    const { gap } = progress
    if (gap === undefined || !copy.isCopying || progress.next < gap.sourceEnd) continue
    const { "cleanup.policy": policy = "", "delete.retention.ms": keptMs = 0 } = await retentionOf(
      link,
      copy.source.topic,
    )
    // Half of the time, because the clocks differ.
    const isInDoubt = policy.includes("compact") && gap.lagMs >= Number(keptMs) / 2
    const count = isInDoubt ? await countSurplusKeys(link, copy, policy.includes("delete")) : 0
    const text = `partition ${progress.partition} of the destination has ${count} key${count === 1 ? "" : "s"} that the source has deleted or never had`
    if (count > 0 && !link.settings.allowsNonEmpty) {
      const reason = `${text}. To copy it anew, delete the topic ${progress.topic} in the destination. ${allowAdvice}. Then run: ottla mirror recover`
      for (const each of link.copies.values())
        if (each.source.topic === copy.source.topic) each.fail({ reason, resumeAt: "anew" }, link.registry.end)
      continue
    }
    if (count > 0) progress.loss = { text, since: link.registry.end }
    if (progress.gap === gap) progress.gap = undefined
  }
}

/** Counts the keys with a value in the copy and no record in the source. `expires`: old records do not count. */
export async function countSurplusKeys(
  { source, destination }: Pick<Link, "source" | "destination">,
  copy: Pick<Copy, "source" | "destination" | "runs">,
  expires: boolean,
  keysMax = keysInMemoryMax,
): Promise<number> {
  let count = 0
  // A part has the keys whose hash leaves this remainder.
  const parts = [{ divisor: 1, remainder: 0 }]
  for (const part of parts) {
    const offsets = new Map<number, number>()
    const isInPart = (id: number): boolean => id % part.divisor === part.remainder
    const forget = ({ key }: ConsumerRecord): void => void (key !== null && offsets.delete(hashOf(key)))
    const destinationEnd = await destination.scan(copy.destination, 0, (record) => {
      if (record.key === null || record.value === null) return forget(record)
      const id = hashOf(record.key)
      if (isInPart(id)) offsets.set(id, Number(record.offset))
      if (offsets.size <= keysMax) return
      parts.push({ divisor: 2 * part.divisor, remainder: part.divisor + part.remainder })
      part.divisor *= 2
      for (const each of offsets.keys()) if (!isInPart(each)) offsets.delete(each)
    })
    // Records that have arrived meanwhile can have replaced those that were not read yet.
    await source.scan(copy.source, await source.scan(copy.source, 0, forget), forget)
    await destination.scan(copy.destination, destinationEnd, forget)
    const from = expires ? (copy.runs.translate(await source.startOf(copy.source), 0) ?? 0) : 0
    for (const offset of offsets.values()) if (offset >= from) count++
  }
  return count
}

/** Returns why a partition is not continued: the source has deleted common records before their retention ended. */
export async function trimmedRefusal(
  link: Link,
  { source, destination }: Pair,
  runs: Runs,
): Promise<string | undefined> {
  const end = Math.min(destination.end, runs.translate(source.start, destination.start) ?? 0)
  const exclude = "mirror.topic.properties.exclude"
  if (source.start === 0 || end <= destination.start || hasOwnRetention(link.definition.settings[exclude] ?? ""))
    return undefined
  const start = runs.translate(0, destination.start) ?? destination.start
  const last = await lastRecord(link.destination, { ...destination, start, end })
  if (last === undefined) return undefined
  const values = await retentionOf(link, source.topic)
  const retentionMs = Number(values["retention.ms"])
  const hasExpired = retentionMs >= 0 && link.env.clock.wallMs() - last.timestamp >= retentionMs
  if (hasExpired || Number(values["retention.bytes"]) >= 0 || !values["cleanup.policy"]?.includes("delete"))
    return undefined
  const { topic, partition } = destination
  return `partition ${partition} of the destination has records that were deleted in the source. To delete them there too: ottla topic trim ${topic} -p ${partition} --before ${end}. To copy the topic anew, delete it there. To keep them, set ${exclude}=retention.*`
}
