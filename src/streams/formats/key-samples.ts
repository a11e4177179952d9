/**
 * Samples the keys of source topics, with the partitions that they are in.
 *
 * The first records that the application will read show an earlier number of partitions. The last ones show the present
 * producers.
 */
import { createHash } from "node:crypto"
import type { ConsumerRecord } from "../../client/record.js"
import { isRegistryUnavailable } from "../../client/schema-errors.js"
import type { TopicCodec } from "../../client/typed/codecs.js"
import { inTopic } from "../../client/typed/topic.js"
import { murmur2, partitionOfKey } from "../../core/base/murmur2.js"
import { type Binary, binaryOfBytes } from "../binary.js"
import { windowBytesOf } from "../codecs.js"
import { isPlainObject, marked } from "../default-codec.js"
import type { TopicUse } from "../plan/graph.js"
import type { Plan } from "../plan/plan.js"
import type { EarlierRun } from "./earlier-run.js"
import { sampleSources } from "./source-samples.js"

/** Of a longer key only a hash is kept. */
const keptKeyBytesMax = 32

export interface SampledKey {
  /** Equal for equal bytes. */
  readonly id: string
  /** Equal for equal decoded keys: with the same order of fields, and with any. Undefined: not known. */
  readonly value: { readonly id: string; readonly sortedId: string } | undefined
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
  /** murmur2 of the key without its window. */
  readonly hash: number
  /** A sink would choose this partition for it. */
  readonly isHashed: boolean
}

const idOf = (bytes: Binary): string =>
  bytes.length > keptKeyBytesMax ? createHash("sha256").update(bytes, "latin1").digest("binary") : bytes

function withSortedFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedFields)
  if (typeof value !== "object" || value === null || !isPlainObject(value)) return value
  const names = Object.keys(value).sort()
  return Object.fromEntries(names.map((name) => [name, withSortedFields(value[name])]))
}

async function valueIds(codec: TopicCodec<unknown, never>, record: ConsumerRecord): Promise<SampledKey["value"]> {
  try {
    const value = (await codec.decode(record.key!, record.headers)) ?? null
    return value === null ? undefined : { id: idOf(marked(value)), sortedId: idOf(marked(withSortedFields(value))) }
  } catch (error) {
    if (isRegistryUnavailable(error)) throw error
    // `onError` decides about an invalid key when it is processed. Objects of other classes cannot be compared.
    return undefined
  }
}

/** Returns the keys by topic. Those of `decoded` get a `value`. Errors: those of the client. */
export async function sampleKeys(
  run: EarlierRun,
  plan: Plan,
  sources: readonly TopicUse[],
  decoded: readonly TopicUse[],
): Promise<Map<string, SampledKey[]>> {
  const windowBytes = new Map(sources.map(({ name, key }) => [name, windowBytesOf(key)]))
  const samples = new Map(sources.map(({ name }): [string, SampledKey[]] => [name, []]))
  const codecs = new Map(decoded.map(({ name, key }) => [name, inTopic(key, { topic: name, part: "key" })]))
  const take = async (record: ConsumerRecord): Promise<void> => {
    const { topic, partition, offset, key } = record
    // librdkafka spreads empty keys over the partitions, as it does with records without a key.
    if (key === null || key.length === 0) return
    const id = idOf(binaryOfBytes(key))
    const value = codecs.has(topic) ? await valueIds(codecs.get(topic)!, record) : undefined
    const inner = key.subarray(0, key.length - windowBytes.get(topic)!)
    const isHashed = partitionOfKey(inner, run.topics.get(topic)!) === partition
    samples.get(topic)!.push({ id, value, topic, partition, offset, hash: murmur2(inner), isHashed })
  }
  await sampleSources(run, plan, [...samples.keys()], take)
  return samples
}
