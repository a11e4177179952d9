/**
 * DescribePositions: returns the ranges of logs, and the age and size of the records from offsets on. An API of Ottla.
 *
 * Behaviour: a partition that this broker does not lead has -1 in all fields. So has that of a new leader which does
 *            not know the high watermark yet. Ages can need the disk, so those that are not read in time are -1.
 */
import { Errors } from "../../../core/protocol/errors.js"
import { describePositions } from "../../../core/protocol/messages/describe-positions.js"
import { type DescribedPosition, lagStepMsMax, type Position, unknownPosition } from "../lag/leaders.js"
import { recordAgeMs } from "../lag/record-age.js"
import { bytesFrom } from "../lag/record-bytes.js"
import { shareBacklog } from "../lag/share-backlog.js"
import { handler, type Services } from "../services.js"

export const describePositionsHandler = handler(describePositions, async (services, { positions }) => ({
  errorCode: Errors.NONE,
  positions: await describeLedPositions(services, positions),
}))

export async function describeLedPositions(
  services: Services,
  positions: readonly Position[],
): Promise<DescribedPosition[]> {
  const { env, replicas, tiered } = services
  const deadlineMs = env.clock.monotonicMs() + lagStepMsMax / 2
  const described: DescribedPosition[] = []
  for (const { topic, partition: index, offset, shareGroupId, asksBytes } of positions) {
    await env.longWork.step()
    const partition = replicas.partition(topic, index)
    if (partition?.servesAsLeader && partition.offsets.knowsCommitted) {
      const isMeasured = offset >= 0 && env.clock.monotonicMs() < deadlineMs
      let found = { ageMs: -1, delayed: 0 }
      if (isMeasured && shareGroupId) found = await shareBacklog(services, shareGroupId, partition, offset, deadlineMs)
      else if (isMeasured) found.ageMs = await recordAgeMs(partition, offset, env.clock.wallMs(), tiered?.tiering)
      const bytes = isMeasured && asksBytes ? await bytesFrom(partition, offset, tiered?.tiering) : -1
      described.push({ start: partition.logStartOffset, end: partition.highWatermark, ...found, bytes })
    } else described.push(unknownPosition)
  }
  return described
}
