/** Collects the metrics of a broker's partitions, directories, metadata and transactions on request, in short turns. */
import type { MetadataImage } from "../../broker/metadata/image.js"
import { hasLetters } from "../../broker/queues/letter-owners.js"
import type { Samples } from "../../core/observe/exposition.js"
import type { LongWork } from "../../core/env/long-work.js"
import type { Partition, TopicTraffic } from "../../broker/replication/partition.js"
import type { ReplicaManager } from "../../broker/replication/replica-manager.js"
import type { TransactionCoordinator } from "../../broker/coordinator/transaction/transaction-coordinator.js"
import { endReasons } from "../../broker/coordinator/transaction/transaction-shard.js"
import type { LogCleaner } from "../../broker/storage/compaction/log-cleaner.js"
import type { LogManager } from "../../broker/storage/log-manager.js"
import { effectiveMinIsr } from "../../core/base/min-isr.js"

export async function collectPartitions(
  samples: Samples,
  replicas: ReplicaManager,
  image: MetadataImage,
  longWork: LongWork,
): Promise<void> {
  const topics = new Map<string, TopicTraffic>()
  let count = 0
  let led = 0
  let underReplicated = 0
  let underMinIsr = 0
  let atMinIsr = 0
  for (const partition of [...replicas.partitions()]) {
    const pause = longWork.step()
    if (pause !== undefined) await pause
    const { topic, partition: index, log } = partition
    const labels = { topic, partition: index }
    samples.add("ottla_log_start_offset", log.logStartOffset, labels)
    samples.add("ottla_log_end_offset", log.logEndOffset, labels)
    samples.add("ottla_log_size_bytes", await sizeOf(log), labels)
    count++
    topics.set(topic, partition.traffic)
    if (!partition.servesAsLeader) continue
    led++
    const { isr, replicas: assigned, addingReplicas } = partition.state
    // Replicas that a reassignment adds are not in sync yet.
    if (assigned.some((id) => !isr.includes(id) && !addingReplicas.includes(id))) underReplicated++
    const minIsr = effectiveMinIsr(log.config.minInsyncReplicas, assigned, addingReplicas)
    if (isr.length < minIsr) underMinIsr++
    if (isr.length === minIsr) atMinIsr++
  }
  for (const [topic, { bytesIn, recordsIn, bytesOut, failedWrites, failedBytes }] of topics) {
    samples.add("ottla_topic_bytes_in_total", bytesIn, { topic })
    samples.add("ottla_topic_records_in_total", recordsIn, { topic })
    if (hasLetters(image, topic)) samples.add("ottla_topic_dead_letters_total", recordsIn, { topic })
    samples.add("ottla_topic_bytes_out_total", bytesOut, { topic })
    samples.add("ottla_topic_failed_produce_requests_total", failedWrites, { topic })
    samples.add("ottla_topic_rejected_bytes_total", failedBytes, { topic })
  }
  samples.add("ottla_partitions", count)
  samples.add("ottla_leader_partitions", led)
  samples.add("ottla_under_replicated_partitions", underReplicated)
  samples.add("ottla_under_min_isr_partitions", underMinIsr)
  samples.add("ottla_at_min_isr_partitions", atMinIsr)
}

/** The log may be deleted, or its disk fail, in the meantime. */
const sizeOf = (log: Partition["log"]): Promise<number> => log.sizeBytes().catch(() => Number.NaN)

export function collectDirectories(samples: Samples, logs: LogManager): void {
  for (const { path, failureReason, syncLatency } of logs.directories) {
    samples.add("ottla_log_directory_online", failureReason === undefined ? 1 : 0, { directory: path })
    samples.add("ottla_sync_duration_seconds", syncLatency.counts(), { directory: path })
  }
  for (const { path, space, full } of logs.allDirectories) {
    samples.add("ottla_log_directory_free_bytes", space.freeBytes, { directory: path })
    samples.add("ottla_log_directory_size_bytes", space.sizeBytes, { directory: path })
    samples.add("ottla_log_directory_reserve_bytes", space.reserveBytes, { directory: path })
    samples.add("ottla_log_directory_full", full ? 1 : 0, { directory: path })
  }
}

export function collectCleaner(samples: Samples, { counts, uncleanable }: LogCleaner): void {
  samples.add("ottla_cleaner_dirty_bytes", counts.dirtyBytes)
  samples.add("ottla_cleaner_read_bytes_total", counts.readBytes)
  samples.add("ottla_cleaner_removed_bytes_total", counts.removedBytes)
  samples.add("ottla_cleaner_uncleanable_partitions", uncleanable.length)
  samples.add("ottla_cleaner_last_run_timestamp_seconds", counts.lastRunMs / 1000)
}

/** In seconds. Kafka's default limit for a transaction is a minute for clients and 15 minutes for brokers. */
const transactionAges = [0, 10, 60, 900] as const

export async function collectTransactions(
  samples: Samples,
  transactions: TransactionCoordinator,
  nowMs: number,
): Promise<void> {
  for (const reason of endReasons) samples.add("ottla_transactions_ended_total", transactions.ended[reason], { reason })
  const open = await transactions.openSinceMs()
  if (typeof open === "number") return
  for (const seconds of transactionAges) {
    const count = seconds === 0 ? open.length : open.filter((sinceMs) => nowMs - sinceMs > seconds * 1000).length
    samples.add("ottla_transactions_open", count, { older_than_seconds: seconds })
  }
}

export function collectMetadata(samples: Samples, image: MetadataImage, nodeId: number): void {
  let offline = 0
  for (const [, { partitions }] of image.topics.entries())
    for (const { leader } of partitions) if (leader < 0) offline++
  samples.add("ottla_offline_partitions", offline)
  samples.add("ottla_metadata_applied_offset", image.offset + 1)
  samples.add("ottla_broker_fenced", image.brokers.get(nodeId)?.fenced === false ? 0 : 1)
}
