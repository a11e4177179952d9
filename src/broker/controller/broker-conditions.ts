/** Describes to operators the brokers that are slow or demoted. The active controller reports them. */
import { durationText } from "../../core/base/format.js"
import type { BrokerId } from "../../core/base/ids.js"
import type { Condition } from "../../core/observe/conditions.js"
import { isDemotedByOperator } from "../metadata/demotions.js"
import { isAlive, type MetadataImage } from "../metadata/image.js"
import type { Probation } from "./rules/slow-brokers.js"

export function* slowBrokerConditions(
  image: MetadataImage,
  slow: ReadonlyMap<BrokerId, Probation>,
  nowMs: number,
): Iterable<Condition> {
  for (const [brokerId, { evidence, untilMs }] of slow) {
    if (evidence === undefined || !isAlive(image, brokerId)) continue
    const { leaderId, waitMs, syncMs } = evidence
    const waits = `commits on broker ${leaderId} have waited ${durationText(waitMs)} for it`
    const left = durationText(Math.ceil((untilMs - nowMs) / 1000) * 1000)
    yield {
      kind: "slow-broker",
      brokerId,
      level: "near",
      text: `broker ${brokerId} is slow: ${waits}, and its syncs took ${durationText(syncMs)}. It is out of the in-sync replicas where enough others remain, until it has been fast for ${left} more`,
      remedy: `check the disk, the network and the processor of broker ${brokerId}`,
    }
  }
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
