/** Converts the results of jobs with the codec of the option `results`. */
import { inspect } from "node:util"
import { resultBytesMax, resultsTopicOf } from "../../core/config/results-topics.js"
import type { ConsumerRecord } from "../record.js"
import { CodecError, ConfigError } from "../errors.js"
import { thrownText } from "../thrown-text.js"
import { type Codec, json, type TopicCodec } from "../typed/codecs.js"
import { inTopic, isNotAboutRecord } from "../typed/topic.js"

export class ResultCodec {
  readonly #codec: TopicCodec<unknown, unknown>

  /** `true` means JSON. Errors: ConfigError. */
  constructor(group: string, given: true | Codec<unknown, never>) {
    if (given !== true && (typeof given?.encode !== "function" || typeof given.decode !== "function"))
      throw new ConfigError(`results: ${inspect(given)} is neither true, false nor a codec such as json()`)
    if (given !== true && "~standard" in given) throw new ConfigError("results: give a schema as json(schema)")
    const codec = given === true ? json() : (given as Codec<unknown>)
    this.#codec = inTopic(codec, { topic: resultsTopicOf(group), part: "value" })
  }

  /** Errors: CodecError with the record of the job, which is not tried again; SchemaRegistryError. */
  async encode(result: unknown, job: ConsumerRecord): Promise<Uint8Array | null> {
    if (result === undefined || result === null) return null
    try {
      const bytes = Buffer.from((await this.#codec.encode(result, undefined)) as Uint8Array)
      if (bytes.length <= resultBytesMax) return bytes
      throw `it has ${bytes.length} bytes, and may have ${resultBytesMax}. Store it elsewhere, and return its place`
    } catch (error) {
      if (isNotAboutRecord(error)) throw error
      throw new CodecError(`the result of the job cannot be stored: ${thrownText(error)}`, error, job)
    }
  }

  /** Errors: CodecError; SchemaRegistryError. */
  async decode(bytes: Buffer | null): Promise<unknown> {
    try {
      return bytes === null ? null : await this.#codec.decode(bytes, [])
    } catch (error) {
      if (isNotAboutRecord(error)) throw error
      throw new CodecError(`the result of the job cannot be decoded: ${thrownText(error)}`, error)
    }
  }
}
