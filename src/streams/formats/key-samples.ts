/**
 * Samples the keys of source topics, with the partitions that they are in.
 *
 * The first records that the application will read show an earlier number of partitions. The last ones show the present
 * producers.
 */
import { createHash } from "node:crypto"
import type { ConsumerRecord } from "../../client/consumer/record.js"
import { murmur2, partitionOfKey } from "../../core/base/murmur2.js"
import { windowBytesOf } from "../codecs.js"
import type { TopicUse } from "../plan/graph.js"
import type { Plan } from "../plan/plan.js"
import type { EarlierRun } from "./earlier-run.js"
import { sampleSources } from "./source-samples.js"

/** Of a longer key only a hash is kept. */
const keptKeyBytesMax = 32

export interface SampledKey {
  /** Equal for equal keys. */
  readonly id: string
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
  /** murmur2 of the key without its window. */
  readonly hash: number
  /** A sink would choose this partition for it. */
  readonly isHashed: boolean
}

/** Returns the keys by topic. Errors: those of the client. */
export async function sampleKeys(
  run: EarlierRun,
  plan: Plan,
  sources: readonly TopicUse[],
): Promise<Map<string, SampledKey[]>> {
  const windowBytes = new Map(sources.map(({ name, key }) => [name, windowBytesOf(key)]))
  const samples = new Map(sources.map(({ name }): [string, SampledKey[]] => [name, []]))
  const take = async ({ topic, partition, offset, key }: ConsumerRecord): Promise<void> => {
    // librdkafka spreads empty keys over the partitions, as it does with records without a key.
    if (key === null || key.length === 0) return
    const id = (key.length > keptKeyBytesMax ? createHash("sha256").update(key).digest() : key).toString("latin1")
    const inner = key.subarray(0, key.length - windowBytes.get(topic)!)
    const isHashed = partitionOfKey(inner, run.topics.get(topic)!) === partition
    samples.get(topic)!.push({ id, topic, partition, offset, hash: murmur2(inner), isHashed })
  }
  await sampleSources(run, plan, [...samples.keys()], take)
  return samples
}
