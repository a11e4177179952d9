/** Converts the results of jobs with the codec of the option `results`. */
import { inspect } from "node:util"
import { resultBytesMax, resultsTopicOf } from "../../core/config/results-topics.js"
import { CodecError, ConfigError } from "../errors.js"
import { thrownText } from "../thrown-text.js"
import { type Codec, json, type TopicCodec } from "../typed/codecs.js"
import { inTopic, isNotAboutRecord } from "../typed/topic.js"

/** Undefined: it is not too large. */
export const problemOfSize = ({ length }: Uint8Array): string | undefined =>
  length > resultBytesMax
    ? `the result has ${length} bytes, and may have ${resultBytesMax}. Store it elsewhere, and report its place`
    : undefined

function checked(coded: unknown): Uint8Array {
  const bytes = Buffer.from(coded as Uint8Array)
  const problem = problemOfSize(bytes)
  if (problem !== undefined) throw problem
  return bytes
}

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

  /** Returns no promise if the codec returns none. Throws or rejects with the error of the codec, or with a text. */
  encode(result: unknown): Uint8Array | null | Promise<Uint8Array> {
    if (result === undefined || result === null) return null
    const coded = this.#codec.encode(result, undefined)
    return coded instanceof Promise ? coded.then(checked) : checked(coded)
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
