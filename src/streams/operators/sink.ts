/** Encodes records and writes them to a topic. */
import type { TopicCodec } from "../../client/typed/codecs.js"
import { partitionOfKey } from "../../core/base/murmur2.js"
import { inTopic } from "../../client/typed/topic.js"
import { windowBytesOf } from "../codecs.js"
import { OrderedCalls } from "../engine/ordered-calls.js"
import type { Message, Processor, Step } from "../engine/step.js"
import { internalName, type TopicUse } from "../plan/graph.js"
import { isThenable } from "../stores/store-codec.js"

export interface SinkSettings {
  topicOf(record: Message): TopicUse
  /** Gets the number of partitions, if it is known. Undefined: by the key. */
  readonly partitionOf?: ((record: Message, partitions: number | undefined) => number | undefined) | undefined
}

interface Target {
  readonly topic: string
  readonly key: TopicCodec<unknown, never>
  readonly value: TopicCodec<unknown, never>
  readonly windowBytes: number
}

type Bytes = string | Uint8Array | null
type Encoded = readonly [Target, key: Bytes, value: Bytes]

/** Number of records that an asynchronous codec encodes at a time. */
const encodingMax = 256

function checked(bytes: unknown): Bytes {
  if (bytes === null || typeof bytes === "string" || ArrayBuffer.isView(bytes)) return bytes as Bytes
  throw new TypeError(`the codec of the topic has returned a value of type ${typeof bytes} instead of text or bytes`)
}

export function sink(step: Step, { topicOf, partitionOf }: SinkSettings): Processor {
  const { task, counts } = step
  const { host } = task
  const targets = new WeakMap<TopicUse, Target>()
  const targetOf = (use: TopicUse): Target => {
    let target = targets.get(use)
    if (target === undefined) {
      const topic = internalName(task.applicationId, use)
      const [key, value] = [inTopic(use.key, { topic, part: "key" }), inTopic(use.value, { topic, part: "value" })]
      target = { topic, key, value, windowBytes: windowBytesOf(use.key) }
      targets.set(use, target)
    }
    return target
  }

  const encode = (record: Message): Encoded | Promise<unknown> => {
    const target = targetOf(topicOf(record))
    const key = record.key === null ? null : target.key.encode(record.key as never, record.headers)
    // If the value throws, nothing else waits for the key.
    if (isThenable(key)) key.then(undefined, () => {})
    const value = record.value === null ? null : target.value.encode(record.value as never, record.headers)
    return isThenable(key) || isThenable(value) ? Promise.all([target, key, value]) : [target, key, value]
  }

  const send = (record: Message, encoded: unknown): void => {
    const [{ topic, windowBytes }, key, value] = encoded as Encoded
    let partition = partitionOf?.(record, host.partitionCount(topic))
    if (partition === undefined && windowBytes > 0 && key instanceof Uint8Array) {
      const count = host.partitionCount(topic)
      if (count !== undefined) partition = partitionOfKey(key.subarray(0, -windowBytes), count)
    }
    const { timestamp, headers } = record
    host.send(
      { topic, partition, key: checked(key), value: checked(value), timestamp, headers },
      { operator: step.node.name, record: task.record },
    )
    counts.sent++
  }
  return new OrderedCalls(step, { concurrency: encodingMax }, encode, send).process
}
