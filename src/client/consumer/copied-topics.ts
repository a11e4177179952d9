/**
 * Decides whether a topic with another id in another cluster is a copy in which a reader's offsets still hold.
 *
 * A broker that has lost its data looks the same as the copy of a mirror. So the records that the reader has got are
 * compared with those at their offsets. Without a proof the topic is a new one, because a repetition skips nothing.
 */
import { Errors } from "../../core/protocol/errors.js"
import { batchesAt } from "../cluster/batch-reads.js"
import type { Cluster } from "../cluster/cluster.js"
import { Routing } from "../cluster/routing.js"
import { BrokerError, UnreadableError } from "../errors.js"
import { Position } from "../positions/position.js"
import { type RecordSample, sampleOf } from "../positions/record-samples.js"

const comparedPartitionsMax = 8

/** Undefined: the topic has no record at this offset, as in a copy that is behind. */
async function hasRecord(routing: Routing, { topic, partition }: Position, sample: RecordSample) {
  const reads = { readCommitted: false, partitionMaxBytes: 1 }
  const [read] = await batchesAt(routing, [{ topic, partition, offset: sample.offset }], reads, routing.begin())
  const absent: readonly number[] = [Errors.OFFSET_OUT_OF_RANGE, Errors.UNKNOWN_TOPIC_OR_PARTITION]
  if (read!.error instanceof BrokerError && (absent.includes(read!.error.errorCode) || !read!.error.retriable)) return
  if (read!.error !== undefined) throw read!.error
  const { recordBytesMax } = routing.cluster.env
  const position = new Position(topic, partition, { isReadCommitted: false, checkCrcs: true, recordBytesMax })
  position.seek(sample.offset)
  position.add(read!.value.bytes)
  try {
    const record = position.next()
    const found = record && sampleOf(record)
    if (found?.offset !== sample.offset) return undefined
    return found.timestamp === sample.timestamp && found.checksum === sample.checksum
  } catch (error) {
    if (error instanceof UnreadableError) return undefined
    throw error
  }
}

/** `positions`: those of one topic. Errors: ClientError if a leader does not respond. */
export async function isCopy(cluster: Cluster, positions: readonly Position[]): Promise<boolean> {
  const routing = new Routing(cluster.env, cluster, cluster.options.requestTimeoutMs, true)
  const read = positions.filter(({ samples }) => samples.length > 0).slice(0, comparedPartitionsMax)
  const verdicts = await Promise.all(
    read.flatMap((position) => position.samples.map((sample) => hasRecord(routing, position, sample))),
  )
  return verdicts.includes(true) && !verdicts.includes(false)
}
