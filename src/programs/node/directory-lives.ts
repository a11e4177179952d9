/**
 * Stores in each log directory which process of the broker uses it, and returns the reports about the directories for
 * the broker's registration.
 *
 * A process is identified by its incarnation id. This id is on the disk before the controller learns it, and the
 * information about earlier processes is deleted only when the controller has it. So after a crash at any step, a
 * directory has the id that the controller knows.
 */
import { byTopic } from "../../core/base/group-by.js"
import type { TopicPartition, Uuid } from "../../core/base/ids.js"
import type { RequestInputOf } from "../../core/protocol/message.js"
import type { brokerRegistration } from "../../core/protocol/messages/broker-registration.js"
import { confirmedLife, type SyncedTopics, withLife } from "../../broker/storage/recovery/life-record.js"
import type { LogDirectory } from "../../broker/storage/directory/log-directory.js"
import type { LogManager } from "../../broker/storage/log-manager.js"

type DirectoryReport = NonNullable<RequestInputOf<typeof brokerRegistration>["directories"]>[number]

/**
 * Stores the incarnation id, and resolves with the reports of the directories for the registration. The logs are open.
 */
export function beginLife(logs: LogManager, incarnationId: Uuid): Promise<DirectoryReport[]> {
  const online = logs.directories.filter(({ failureReason }) => failureReason === undefined)
  return Promise.all(online.map((directory) => beginIn(directory, logs, incarnationId)))
}

async function beginIn(directory: LogDirectory, logs: LogManager, incarnationId: Uuid): Promise<DirectoryReport> {
  const isWritten = await directory.changeLifeRecord((record) => withLife(record, incarnationId))
  const { incarnationIds, brokerEpoch, synced, lost, lostMore } = directory.lifeRecord
  const damaged = [...directory.logs].filter(
    (log) => log.offlineReason !== undefined || log.isIncomplete || log.isDoubted,
  )
  // An operator may have restored the folder, or moved it to another directory.
  const missing = lost.filter(({ topic, partition }) => logs.get(topic, partition) === undefined)
  // No crash cuts committed records of a synced topic. As a leader, this log would remove them from the other replicas.
  const wasSynced = (topicId: Uuid): boolean => synced?.isSynced === !synced?.otherTopicIds.includes(topicId)
  const cut = damaged.filter((log) => log.isCutBelowCommit && wasSynced(log.topicId))
  return {
    directoryId: directory.directoryId,
    isRecorded: isWritten && incarnationIds?.includes(incarnationId) === true,
    incarnationIds: incarnationIds ?? null,
    brokerEpoch,
    isSynced: synced === undefined ? -1 : synced.isSynced ? 1 : 0,
    otherTopicIds: synced?.otherTopicIds ?? [],
    lost: topicsOf([...missing, ...cut]),
    lostMore,
    damaged: topicsOf(damaged),
  }
}

/**
 * The controller has registered the process. `synced`: the topics whose records are acknowledged when they are synced.
 */
export async function lifeConfirmed(
  logs: LogManager,
  incarnationId: Uuid,
  brokerEpoch: number,
  synced: SyncedTopics,
): Promise<void> {
  await Promise.all(
    logs.directories.map((directory) =>
      directory.changeLifeRecord(() => confirmedLife(incarnationId, brokerEpoch, synced)),
    ),
  )
}

function topicsOf(partitions: readonly TopicPartition[]): { topic: string; partitions: number[] }[] {
  return [...byTopic(partitions)].map(([topic, all]) => ({ topic, partitions: all.map(({ partition }) => partition) }))
}
