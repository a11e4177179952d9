/** Describes to operators the brokers that are slow or demoted. The active controller reports them. */
import { bytesText, durationText, plural } from "../../core/base/format.js"
import type { BrokerId } from "../../core/base/ids.js"
import { probationSetting } from "../../core/config/demoted-brokers.js"
import type { Condition } from "../../core/observe/conditions.js"
import { isDemotedByOperator } from "../metadata/demotions.js"
import { isAlive, type MetadataImage } from "../metadata/image.js"
import type { Backlog, Evidence, Probation } from "./rules/slow-brokers.js"

export function* slowBrokerConditions(
  image: MetadataImage,
  slow: ReadonlyMap<BrokerId, Probation>,
  backlogOf: (brokerId: BrokerId) => Backlog | undefined,
  nowMs: number,
): Iterable<Condition> {
  for (const [brokerId, { evidence, untilMs }] of slow) {
    if (evidence === undefined || !isAlive(image, brokerId)) continue
    const left = durationText(Math.ceil((untilMs - nowMs) / 1000) * 1000)
    yield {
      kind: "slow-broker",
      brokerId,
      level: "near",
      text: `${evidenceText(brokerId, evidence)}. It is out of the in-sync replicas where enough others remain, until it has been fast for ${left} more${backlogText(backlogOf(brokerId))}`,
      remedy: `check the disk, the network and the processor of broker ${evidence.brokerId}. To let commits wait for slow brokers: \`ottla config set broker ${probationSetting}=false\``,
    }
  }
}

function evidenceText(subject: BrokerId, { brokerId, leaderId, waitMs, syncMs, wasOut }: Evidence): string {
  if (brokerId !== subject) return `broker ${subject} is on the machine of the slow broker ${brokerId}`
  const waits = `commits on broker ${leaderId} ${wasOut ? "would have" : "have"} waited ${durationText(waitMs)} for it`
  return `broker ${brokerId} is slow: ${waits}, and its syncs took ${durationText(syncMs)}`
}

function backlogText(backlog: Backlog | undefined): string {
  if (backlog === undefined) return ""
  const { records, bytes, bytesPerSecond, isNeeded } = backlog
  if (records === 0) return ". It lacks no records"
  const isCopying = bytes > 0 && bytesPerSecond > 0
  const pace = isCopying
    ? `, about ${bytesText(bytes)}, and copies ${bytesText(bytesPerSecond)}/s`
    : ", and copies none"
  const lacks = `. It lacks ${plural(records, "record")}${pace}`
  if (!isNeeded) return lacks
  const time = isCopying ? `for about ${durationText(Math.ceil(bytes / bytesPerSecond) * 1000)}` : "until it has them"
  return `${lacks}. If another node failed now, writes with acks=all would stop ${time}`
}

export function* demotionConditions(image: MetadataImage): Iterable<Condition> {
  for (const brokerId of image.brokers.keys())
    if (isDemotedByOperator(image, brokerId))
      yield {
        kind: "leaderships",
        brokerId,
        level: "near",
        text: `broker ${brokerId} is demoted, and leads only partitions that no other broker can lead`,
        remedy: `when it works again, run \`ottla cluster demote ${brokerId} --undo\``,
      }
}
