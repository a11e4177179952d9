/** Checks the records of a Produce request against the rules of their topic, on this thread or on others. */
import { batchCompression, batchHeaderBytes, batchRecordCount } from "../../../core/protocol/batch-header.js"
import {
  type BatchRules,
  recordRulesOf,
  type RefusedBatch,
  staysClosed,
  type ValidBatch,
  validateBatches,
} from "../../../core/protocol/batch-validator.js"
import type { Partition } from "../../replication/partition.js"
import { accessOf } from "../access/access.js"
import type { Services } from "../services.js"
import type { PartitionData, ProduceContext, ProduceRequest } from "./answers.js"
import { topicOf } from "./destination.js"

export type Checked = ValidBatch | RefusedBatch

/** What another thread has found when it checked the records of a partition under this `config`. */
interface ThreadResult {
  readonly config: Partition["log"]["config"]
  readonly maxTimestamp: number | undefined
}
export type ThreadResults = ReadonlyMap<PartitionData, ThreadResult>

/** The checks of a request on other threads. `results` is complete when all of `running` have resolved. */
interface ThreadChecks {
  readonly running: Promise<void>[]
  readonly results: Map<PartitionData, ThreadResult>
}

/** From this size on, the check of a compressed batch takes a large part of a slice. */
const longBatchBytesMin = 64 * 1024
/** A highly compressed batch is small, but usually has many records. */
export const longBatchRecordsMin = 500

export function hasLongCheck(request: ProduceRequest): boolean {
  for (const { partitionData } of request.topicData)
    for (const { records } of partitionData) {
      if (records === null || records.length < batchHeaderBytes || batchCompression(records) === 0) continue
      if (records.length >= longBatchBytesMin || batchRecordCount(records) >= longBatchRecordsMin) return true
    }
  return false
}

/** Gives compressed batches to other threads, as far as these take them. Quotas count their time too. */
export function checkOnThreads(
  services: Services,
  request: ProduceRequest,
  context: ProduceContext,
): ThreadChecks | undefined {
  const threads = services.env.recordThreads
  if (threads === undefined) return undefined
  let checks: ThreadChecks | undefined
  for (const topicData of request.topicData)
    for (const data of topicData.partitionData) {
      const { index, records } = data
      if (records === null || records.length < batchHeaderBytes || batchCompression(records) === 0) continue
      const topic = threads.takes(records) ? topicOf(services.image(), topicData, context.version) : undefined
      const partition = topic && services.replicas.partition(topic.name, index)
      if (partition === undefined || !accessOf(services, context).allows("write", "topic", partition.topic)) continue
      const rules = rulesOf(partition, context)
      if (staysClosed(records, rules)) continue
      const { config } = partition.log
      const check = threads.check(records, recordRulesOf(rules))
      checks ??= { running: [], results: new Map() }
      const { running, results } = checks
      running.push(
        check.then(({ maxTimestamp, busyMs }) => {
          results.set(data, { config, maxTimestamp })
          context.meter?.add(busyMs)
        }),
      )
    }
  return checks
}

/** Returns a promise if the records are checked in steps, or wait for the schema registry. */
export function checkRecords(
  services: Services,
  context: ProduceContext,
  records: Buffer | null,
  partition: Partition,
  threadResult: ThreadResult | undefined,
): Checked | Promise<Checked> {
  const valid = validateBatches(records, rulesOf(partition, context, threadResult))
  if (valid.ok !== "later") return checkSchemas(services, partition, valid)
  return services.largeBatches.check(valid).then(checkSchemas.bind(undefined, services, partition))
}

function checkSchemas(services: Services, { topic, log }: Partition, checked: Checked): Checked | Promise<Checked> {
  const { schemaRules } = log.config
  if (!checked.ok || schemaRules.length === 0) return checked
  const refused = services.schemaChecks.check(topic, schemaRules, checked.bytes)
  return refused instanceof Promise ? refused.then((found) => found ?? checked) : (refused ?? checked)
}

const rulesOf = (
  { log: { config } }: Partition,
  { version, nowMs }: ProduceContext,
  checked?: ThreadResult,
): BatchRules => ({
  checkedMaxTimestamp: checked?.config === config ? checked.maxTimestamp : undefined,
  produceVersion: version,
  maxMessageBytes: config.maxMessageBytes,
  segmentBytes: config.segmentBytes,
  isCompacted: config.cleanupPolicy.compact,
  timestampType: config.timestampType,
  beforeMaxMs: config.timestampBeforeMaxMs,
  afterMaxMs: config.timestampAfterMaxMs,
  compressionType: config.compressionType,
  compressionLevel: compressionLevel(config),
  nowMs,
  trustsCompression: config.batchValidation === "header" && config.schemaRules.length === 0,
})

function compressionLevel(config: Partition["log"]["config"]): number | undefined {
  switch (config.compressionType) {
    case "gzip":
      return config.compressionGzipLevel
    case "lz4":
      return config.compressionLz4Level
    case "zstd":
      return config.compressionZstdLevel
    default:
      return undefined
  }
}
