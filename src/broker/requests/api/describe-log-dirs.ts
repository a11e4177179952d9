/**
 * DescribeLogDirs: returns the log directories with their replicas and free space.
 *
 * Behaviour: null topics selects all. A failed directory returns KAFKA_STORAGE_ERROR. While a replica moves to another
 *            directory, its new copy is returned too, and the lag is the number of records that the copy still lacks.
 *            The lag of all other replicas is 0. Versions: v4+ has total and usable bytes (KIP-827), v5+ cordoned
 *            directories (KIP-1066).
 */
import { Errors } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { describeLogDirs } from "../../../core/protocol/messages/describe-log-dirs.js"
import { handler } from "../services.js"

type Directory = ResponseInputOf<typeof describeLogDirs>["results"][number]

export const describeLogDirsHandler = handler(describeLogDirs, async (services, request) => {
  const wanted = new Map<string, Set<number>>()
  for (const { topic, partitions } of request.topics ?? []) {
    const indexes = wanted.get(topic) ?? new Set()
    wanted.set(topic, indexes)
    for (const partition of partitions) indexes.add(partition)
  }
  const results: Directory[] = []
  for (const directory of await services.replicas.describeDirectories(
    (topic, partition) => request.topics === null || wanted.get(topic)?.has(partition) === true,
  )) {
    if (directory.failed) {
      results.push({ errorCode: Errors.KAFKA_STORAGE_ERROR, logDir: directory.path, topics: [] })
      continue
    }
    const byTopic = new Map<
      string,
      { partitionIndex: number; partitionSize: number; offsetLag: number; isFutureKey: boolean }[]
    >()
    for (const { topic, partition, sizeBytes, offsetLag, isFuture } of directory.logs) {
      const partitions = byTopic.get(topic) ?? []
      byTopic.set(topic, partitions)
      partitions.push({ partitionIndex: partition, partitionSize: sizeBytes, offsetLag, isFutureKey: isFuture })
    }
    results.push({
      errorCode: Errors.NONE,
      logDir: directory.path,
      topics: [...byTopic].map(([name, partitions]) => ({ name, partitions })),
      totalBytes: directory.totalBytes,
      usableBytes: directory.freeBytes,
      isCordoned: directory.isCordoned === true,
    })
  }
  return { errorCode: Errors.NONE, results }
})
