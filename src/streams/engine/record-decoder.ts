/** Decodes the records of a source topic, and finds their time. */
import type { TopicCodec } from "../../client/typed/codecs.js"
import type { ConsumerRecord } from "../../client/record.js"
import { inTopic } from "../../client/typed/topic.js"
import type { Failure } from "../errors.js"
import type { TimestampExtractor, TopicUse } from "../plan/graph.js"
import { isThenable } from "../stores/store-codec.js"
import { type Message, message } from "./step.js"
import { type Time, timeMs } from "../../client/options/time.js"

export class Refused {
  constructor(
    readonly kind: Failure["kind"],
    readonly error: unknown,
  ) {}
}

export class RecordDecoder {
  readonly #key: TopicCodec<unknown, never>
  readonly #value: TopicCodec<unknown, never>

  constructor(
    topic: string,
    { key, value }: TopicUse,
    private readonly extractor: TimestampExtractor | undefined,
  ) {
    this.#key = inTopic(key, { topic, part: "key" })
    this.#value = inTopic(value, { topic, part: "value" })
  }

  /** The message has the time of the record. The promise does not reject. */
  decode(record: ConsumerRecord): Message | Refused | Promise<Message | Refused> {
    const { timestamp, headers } = record
    let key: unknown
    try {
      key = record.key === null ? null : this.#key.decode(record.key, headers)
      const value = record.value === null ? null : this.#value.decode(record.value, headers)
      if (!isThenable(key) && !isThenable(value)) return message(key, value, timestamp, headers)
      return Promise.all([key, value]).then(
        ([key, value]) => message(key, value, timestamp, headers),
        (error: unknown) => new Refused("decode", error),
      )
    } catch (error) {
      if (isThenable(key)) key.then(undefined, () => {})
      return new Refused("decode", error)
    }
  }

  /** Returns the message with its final time. Undefined: the extractor has returned a negative time. */
  timed(
    record: ConsumerRecord,
    decoded: Message,
    partitionTime: number,
    timeMax: number,
  ): Message | Refused | undefined {
    let given: Time = record.timestamp
    if (this.extractor !== undefined) {
      const { key, value } = decoded
      try {
        given = this.extractor(
          { topic: record.topic, key, value, timestamp: record.timestamp, headers: record.headers },
          partitionTime,
        )
      } catch (error) {
        return new Refused("timestamp", error)
      }
      if (timeMs(given) < 0) return undefined
    }
    const time = timeMs(given)
    if (!Number.isSafeInteger(time) || time < 0)
      return refusedTime(
        `${String(given)} is not a time in milliseconds since 1970. The option \`timestamp\` of the source can compute one`,
      )
    if (time > timeMax)
      return refusedTime(
        `its time ${time} is further in the future than the option maxFuture allows, and would close all windows`,
      )
    return time === decoded.timestamp ? decoded : message(decoded.key, decoded.value, time, decoded.headers)
  }
}

const refusedTime = (text: string): Refused => new Refused("timestamp", new RangeError(text))
