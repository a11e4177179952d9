/**
 * DeleteRecords: increases the log start offset of partitions.
 *
 * Behaviour: the offset -1 means the high watermark. A request is refused for internal topics
 *            (INVALID_TOPIC_EXCEPTION), for topics that are only compacted (POLICY_VIOLATION), and for an offset above
 *            the high watermark (OFFSET_OUT_OF_RANGE). The response comes when the new start is on the disk, so that a
 *            restart cannot restore the records, and when all live replicas have it too (KIP-107).
 *            KAFKA_STORAGE_ERROR: the new start could not be written. REQUEST_TIMED_OUT: a replica did not follow in
 *            time; the records are deleted on this broker nevertheless.
 */
import { writeRefusal } from "../../metadata/mirrors.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { deleteRecords } from "../../../core/protocol/messages/delete-records.js"
import { reasons } from "../../storage/deletion/deletion-reasons.js"
import { accessOf } from "../access/access.js"
import { isInternalTopic } from "../internal-topics.js"
import type { Partition } from "../../replication/partition.js"
import { handler, type Services } from "../services.js"

const highWatermark = -1

export const deleteRecordsHandler = handler(deleteRecords, async (services, request, context) => {
  const access = accessOf(services, context)
  return {
    topics: await Promise.all(
      request.topics.map(async ({ name, partitions }) => ({
        name,
        partitions: await Promise.all(
          partitions.map(async ({ partitionIndex, offset }) => ({
            partitionIndex,
            ...(access.may("delete", "topic", name)
              ? await moveStart(services, name, partitionIndex, offset, request.timeoutMs)
              : { lowWatermark: -1, errorCode: Errors.TOPIC_AUTHORIZATION_FAILED }),
          })),
        ),
      })),
    ),
  }
})

async function moveStart(
  services: Services,
  name: string,
  index: number,
  offset: number,
  timeoutMs: number,
): Promise<{ lowWatermark: number; errorCode: ErrorCode }> {
  const failed = (errorCode: ErrorCode) => ({ lowWatermark: -1, errorCode })
  const topic = services.image().topics.get(name)
  if (topic === undefined) return failed(Errors.UNKNOWN_TOPIC_OR_PARTITION)
  if (isInternalTopic(name)) return failed(Errors.INVALID_TOPIC_EXCEPTION)
  if (writeRefusal(services.image(), topic.topicId, index) !== undefined) return failed(Errors.INVALID_REQUEST)
  const partition = services.replicas.partition(name, index)
  if (partition === undefined) return failed(services.replicas.absenceOf(topic, index).errorCode)
  const refused = partition.checkLeader(-1)
  if (refused !== Errors.NONE) return failed(refused)
  // A move between directories would miss a change after its last check of the old copy.
  if (partition.appendsResumed !== undefined) return failed(Errors.NOT_LEADER_OR_FOLLOWER)
  const { cleanupPolicy } = partition.log.config
  if (cleanupPolicy.compact && !cleanupPolicy.delete) return failed(Errors.POLICY_VIOLATION)
  const wanted = offset === highWatermark ? partition.highWatermark : offset
  if (wanted < 0 || !partition.offsets.deleteBefore(wanted, reasons.deleteRecords(partition)))
    return failed(Errors.OFFSET_OUT_OF_RANGE)
  const lowWatermark = partition.logStartOffset
  // The partitions of a request share one write.
  if (!(await services.replicas.checkpointLogStartOffset(partition))) return failed(Errors.KAFKA_STORAGE_ERROR)
  // A former leader cannot know what the other replicas have deleted.
  const deposed = partition.checkLeader(-1)
  if (deposed !== Errors.NONE) return failed(deposed)
  const error = await deletedEverywhere(services, partition, Math.min(wanted, lowWatermark), timeoutMs)
  return error === Errors.NONE
    ? { lowWatermark: partition.offsets.lowWatermark, errorCode: Errors.NONE }
    : failed(error)
}

function deletedEverywhere(
  services: Services,
  partition: Partition,
  offset: number,
  timeoutMs: number,
): ErrorCode | Promise<ErrorCode> {
  if (partition.offsets.lowWatermark >= offset) return Errors.NONE
  return new Promise((resolve) => {
    const deadline = services.env.timers.after(timeoutMs, () => {
      parked.cancel()
      resolve(Errors.REQUEST_TIMED_OUT)
    })
    const parked = partition.offsets.deletedEverywhere.park(offset, (error) => {
      deadline.cancel()
      resolve(error ?? Errors.NONE)
    })
  })
}
