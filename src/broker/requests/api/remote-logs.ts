/**
 * SyncRemoteSegments, ReadLocalStart and DescribeRemoteLogs: the APIs of Ottla's tiered storage.
 *
 * Behaviour: a broker without tiered storage answers SyncRemoteSegments with no partitions. The other two are answered
 *            by the leader of a partition.
 */
import { topicById } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeRemoteLogs } from "../../../core/protocol/messages/describe-remote-logs.js"
import { readLocalStart } from "../../../core/protocol/messages/read-local-start.js"
import { syncRemoteSegments } from "../../../core/protocol/messages/sync-remote-segments.js"
import type { Partition } from "../../replication/partition.js"
import { accessOf } from "../access/access.js"
import { locateLeader } from "../leader-lookup.js"
import { handler, type Services } from "../services.js"

export const syncRemoteSegmentsHandler = handler(syncRemoteSegments, async ({ tiered }, { brokerId, partitions }) => ({
  partitions:
    tiered === undefined ? [] : await Promise.all(partitions.map((each) => tiered.segments.sync(brokerId, each))),
}))

const noStart = (errorCode: number) => ({ errorCode, epochs: [], producers: Buffer.alloc(0) })

export const readLocalStartHandler = handler(readLocalStart, async (services, request) => {
  const name = topicById(services.image(), request.topicId)?.name ?? ""
  const found = locateLeader(services, name, request.partition, request.currentLeaderEpoch)
  if ("error" in found) return noStart(found.error)
  const { partition } = found
  const skipsCopied =
    request.isEmpty && services.configs.brokerText("follower.fetch.last.tiered.offset.enable") === "true"
  const copiedEnd = skipsCopied ? services.tiered?.tiering.replicaOf(partition).copiedEnd : undefined
  const state = await partition.log.local.startState(copiedEnd).catch(() => "failed" as const)
  const errorCode = state === "failed" ? Errors.KAFKA_STORAGE_ERROR : partition.checkLeader(request.currentLeaderEpoch)
  if (state === "failed" || errorCode !== Errors.NONE) return noStart(errorCode)
  return state === undefined ? noStart(Errors.OFFSET_OUT_OF_RANGE) : { errorCode, ...state }
})

export const describeRemoteLogsHandler = handler(describeRemoteLogs, async (services, request, context) => {
  const access = accessOf(services, context)
  const topics = []
  let probe: Promise<string | undefined> | undefined
  const storeProblem = () => (probe ??= services.tiered!.storeProblem())
  for (const { name, partitions } of request.topics) {
    const isAllowed = access.may("describe", "topic", name)
    const answers = []
    for (const partitionIndex of new Set(partitions)) {
      const found = isAllowed
        ? locateLeader(services, name, partitionIndex, -1)
        : { error: Errors.TOPIC_AUTHORIZATION_FAILED }
      const facts =
        "error" in found ? { errorCode: found.error } : await describe(services, found.partition, storeProblem)
      answers.push({ partitionIndex, ...facts })
    }
    topics.push({ name, partitions: answers })
  }
  return { store: services.tiered?.storeName ?? null, topics }
})

async function describe({ tiered }: Services, partition: Partition, storeProblem: () => Promise<string | undefined>) {
  const { log } = partition
  const { logStartOffset, localStartOffset, highWatermark } = log
  const isTiered = log.config.remoteStorage
  const localBytes = await log.sizeBytes().catch(() => -1)
  const local = { errorCode: Errors.NONE, isTiered, logStartOffset, localStartOffset, highWatermark, localBytes }
  if (!isTiered && logStartOffset === localStartOffset)
    return {
      ...local,
      remoteEndOffset: logStartOffset,
      remoteSegments: 0,
      remoteBytes: 0,
      copyLagSegments: 0,
      copyLagBytes: 0,
    }
  if (tiered === undefined)
    return {
      ...local,
      problem: "the broker has no tiered storage: it needs remote.log.storage.system.enable=true and a store",
    }
  const replica = tiered.tiering.replicaOf(partition)
  const usage = await tiered.tiering.usage(replica)
  return {
    ...local,
    ...usage,
    problem: [...new Set(replica.problems.values())].join("; ") || ((await storeProblem()) ?? null),
  }
}
