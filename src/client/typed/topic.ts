/** A topic whose keys and values have types: converts records before they are sent and after they are read. */
import { type Abortable, onlySignal } from "../abort.js"
import type { Codec, CodecContext, TopicCodec } from "./codecs.js"
import type { RecordReader } from "../consumer/record-reader.js"
import type { ConsumerRecord, Headers, RecordMetadata } from "../record.js"
import { advising, type ClientError, CodecError, ConfigError, copyOf, notStored } from "../errors.js"
import type { ProducerRecord } from "../producer-record.js"
import { detailsOf, problemOfShape } from "../producer/record-problems.js"
import { SchemaOptionError, SchemaRegistryError } from "../schema-errors.js"
import { forKeys } from "./codec-origins.js"
import { refuseUnknownOptions, unknownOptionIn } from "../options/unknown-options.js"
import { snapshotOf } from "../producer/snapshot.js"
import type { DecodingTopic } from "../options/read-topics.js"

/**
 * `K` and `V` are the types that are read. `SentK` and `SentV` are the types that are sent, if a codec accepts other
 * types than it returns.
 */
export interface TopicCodecs<K, V, SentK = K, SentV = V> {
  readonly key: Codec<K, SentK>
  readonly value: Codec<V, SentV>
}

export interface TypedRecord<K, V> extends Omit<ConsumerRecord, "key" | "value"> {
  readonly key: K | null
  /** null: a tombstone. */
  readonly value: V | null
}

export interface TypedProducerRecord<K, V> extends Omit<ProducerRecord, "topic" | "key" | "value" | "headers"> {
  readonly key?: K | null | undefined
  /** null: a tombstone. undefined is refused. */
  readonly value: V | null
  readonly headers?: Headers
}

type Coded = ProducerRecord["value"]

/** A producer or an open transaction. */
export interface RecordSender {
  send(record: ProducerRecord, options?: Abortable): Promise<RecordMetadata>
  /** Transactions have this method: they are not committed before the record is encoded and stored. */
  sendEncoded?(record: Promise<ProducerRecord>): Promise<RecordMetadata>
}

/** `_Name` lets readers tell topics apart. No member has it, so topics with equal codecs can replace each other. */
export class Topic<K, V, SentK = K, SentV = V, _Name extends string = string> {
  /**
   * For each producer, a promise that the next record waits for. Otherwise a record with a faster codec would be sent
   * first.
   */
  readonly #coming = new WeakMap<RecordSender, Promise<void>>()

  readonly #key: TopicCodec<K, SentK>
  readonly #value: TopicCodec<V, SentV>

  constructor(
    readonly name: string,
    readonly codecs: TopicCodecs<K, V, SentK, SentV>,
  ) {
    refuseUnknownOptions("a typed topic", codecs, { key: true, value: true })
    this.#key = inTopic(codecs.key, { topic: name, part: "key" })
    this.#value = inTopic(codecs.value, { topic: name, part: "value" })
  }

  /**
   * Encodes a record. Returns no promise if both codecs return none. Throws or rejects with CodecError or
   * SchemaRegistryError. Throws ConfigError for a record without a value.
   */
  encode(record: TypedProducerRecord<SentK, SentV>): ProducerRecord | Promise<ProducerRecord> {
    const problem = problemOfShape(record)
    if (problem !== undefined) throw notStored(new ConfigError(problem))
    const { key, value } = record
    let rest = detailsOf(record)
    const codedKey = this.#coded(this.#key, "key", key, rest.headers)
    let codedValue: Coded | Promise<Coded>
    try {
      codedValue = this.#coded(this.#value, "value", value, rest.headers)
    } catch (error) {
      // The error of the value is thrown, so that of the key is not needed.
      if (codedKey instanceof Promise) codedKey.catch(() => {})
      throw error
    }
    const whole = ([key, value]: readonly [Coded, Coded]): ProducerRecord => ({ ...rest, topic: this.name, key, value })
    if (!(codedKey instanceof Promise || codedValue instanceof Promise)) return whole([codedKey, codedValue])
    rest = snapshotOf(rest)
    return Promise.all([snapshotOf(codedKey), snapshotOf(codedValue)]).then(whole)
  }

  #coded<Sent>(
    codec: TopicCodec<unknown, Sent>,
    part: string,
    given: Sent | null | undefined,
    headers: Headers | undefined,
  ): Coded | Promise<Coded> {
    if (given === null || given === undefined) return null
    const refuse = (error: unknown): never => {
      if (isNotAboutRecord(error)) throw notStored(copyOf(error))
      const message = `the ${part} of a record for ${this.name} cannot be encoded: ${messageOf(error)}`
      throw notStored(new CodecError(message, error))
    }
    try {
      const coded = codec.encode(given, headers)
      return coded instanceof Promise ? coded.then(definedBytes).catch(refuse) : definedBytes(coded)
    } catch (error) {
      return refuse(error)
    }
  }

  /** Decodes a record that a consumer returned. Rejects with CodecError or SchemaRegistryError. */
  async decode(record: ConsumerRecord): Promise<TypedRecord<K, V>> {
    return this.#decoded(record)
  }

  /** Returns no promise if both codecs return none. */
  #decoded(record: ConsumerRecord): TypedRecord<K, V> | Promise<TypedRecord<K, V>> {
    const key = decodePart(this.#key, "key", record.key, record)
    return key instanceof Promise ? key.then((ready) => this.#withValue(record, ready)) : this.#withValue(record, key)
  }

  #withValue(record: ConsumerRecord, key: K | null): TypedRecord<K, V> | Promise<TypedRecord<K, V>> {
    const value = decodePart(this.#value, "value", record.value, record)
    return value instanceof Promise
      ? value.then((ready) => ({ ...record, key, value: ready }))
      : { ...record, key, value }
  }

  /**
   * Sends a record. Records are sent in the order of the calls, also if their codecs take different times. Errors:
   * CodecError, and those of `Producer.send`.
   */
  send(
    producer: RecordSender,
    record: TypedProducerRecord<SentK, SentV>,
    options: Abortable = {},
  ): Promise<RecordMetadata> {
    const problem = unknownOptionIn("send", options, onlySignal)
    if (problem !== undefined) return Promise.reject(notStored(new ConfigError(problem)))
    const encoded = this.#encodedInOrder(producer, record)
    if (!(encoded instanceof Promise)) return producer.send(encoded, options)
    return producer.sendEncoded?.(encoded) ?? encoded.then((ready) => producer.send(ready, options))
  }

  #encodedInOrder(
    producer: RecordSender,
    record: TypedProducerRecord<SentK, SentV>,
  ): ProducerRecord | Promise<ProducerRecord> {
    let encoded: ProducerRecord | Promise<ProducerRecord>
    try {
      encoded = this.encode(record)
    } catch (error) {
      return Promise.reject(error)
    }
    const before = this.#coming.get(producer)
    if (before === undefined && !(encoded instanceof Promise)) return encoded
    const mine = Promise.all([snapshotOf(encoded), before])
    const over = mine.then(
      () => {},
      () => {},
    )
    this.#coming.set(producer, over)
    void over.then(() => {
      if (this.#coming.get(producer) === over) this.#coming.delete(producer)
    })
    return mine.then(([ready]) => ready)
  }

  /**
   * Returns the decoded records of a consumer one by one, until it is closed or `signal` aborts. `onInvalid` is called
   * for each record that cannot be decoded, and the record is skipped. Without `onInvalid`, or if it throws, the
   * iteration ends with the error. The next iteration starts with the same record, unless the consumer seeks past it.
   * The consumer must have the name of the topic, not the typed topic.
   */
  async *read(
    consumer: RecordReader,
    options: { readonly onInvalid?: (error: CodecError) => void | Promise<void>; readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<TypedRecord<K, V>> {
    refuseUnknownOptions("read", options, { onInvalid: true, signal: true })
    const { onInvalid, signal } = options
    // Decoded records would look invalid, and `onInvalid` would skip them all.
    if (consumer.hasTypedTopics)
      throw new ConfigError(`read: this consumer already decodes its records. Give it topics: ["${this.name}"]`)
    for await (const record of consumer.records({ signal })) {
      let typed: TypedRecord<K, V>
      try {
        const decoded = this.#decoded(record)
        typed = decoded instanceof Promise ? await decoded : decoded
      } catch (error) {
        try {
          if (!(error instanceof CodecError) || onInvalid === undefined) throw error
          await onInvalid(error)
        } catch (failure) {
          returnTo(consumer, record)
          throw failure
        }
        continue
      }
      yield typed
    }
  }
}

/** Creates a typed topic, for example `topic("orders", { key: string, value: json<Order>() })`. */
export const topic = <K, V, SentK = K, SentV = V, Name extends string = string>(
  name: Name,
  codecs: TopicCodecs<K, V, SentK, SentV>,
): Topic<K, V, SentK, SentV, Name> => new Topic(name, codecs)

export function inTopic<T, Sent>(given: Codec<T, Sent>, context: CodecContext): TopicCodec<T, Sent> {
  const codec = context.part === "key" ? forKeys(given) : given
  return codec?.inTopic?.(context) ?? { encode: (value) => codec.encode(value), decode: (bytes) => codec.decode(bytes) }
}

/** A producer would store a key that is undefined as null. */
function definedBytes(coded: Coded | undefined): Coded {
  if (coded === undefined) throw new TypeError("the codec has returned undefined")
  return coded
}

function decodePart<T>(
  codec: TopicCodec<T, never>,
  part: string,
  stored: Buffer | null,
  record: ConsumerRecord,
): T | null | Promise<T> {
  if (stored === null) return null
  try {
    const decoded = codec.decode(stored, record.headers)
    // It may be a promise of another library or of another realm.
    if (typeof (decoded as Partial<Promise<T>> | null)?.then !== "function") return decoded
    return Promise.resolve(decoded).catch((error) => Promise.reject(undecodable(error, part, record)))
  } catch (error) {
    throw undecodable(error, part, record)
  }
}

export const isNotAboutRecord = (error: unknown): error is ClientError =>
  error instanceof SchemaRegistryError || error instanceof SchemaOptionError

function undecodable(error: unknown, part: string, record: ConsumerRecord): Error {
  // The record may be valid, so it must not be skipped.
  if (isNotAboutRecord(error)) return error
  const { topic, partition, offset } = record
  const what = `the ${part} of the record at offset ${offset} of ${topic}-${partition}`
  const advice = `To skip this record, seek to offset ${offset + 1n}`
  return advising(advice, new CodecError(`${what} cannot be decoded: ${messageOf(error)}. ${advice}`, error, record))
}

/** Moves the consumer back, so that the record is read again after the error. */
function returnTo(consumer: RecordReader, { topic, partition, offset }: ConsumerRecord): void {
  try {
    consumer.seek(topic, partition, offset)
  } catch (error) {
    // The partition is now assigned to another member, which starts at the committed offset.
    if (!(error instanceof ConfigError)) throw error
  }
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

type Decoded<T> = T extends DecodingTopic<infer R> ? R : ConsumerRecord

// biome-ignore lint/suspicious/noExplicitAny: a topic is invariant in the types of its codecs
type NameOf<T> = T extends string ? T : T extends Topic<any, any, any, any, infer Name> ? Name : string

/** The records of these topics. If their types differ, `topic` tells them apart. */
export type RecordOf<T, All = T> = [All] extends [string]
  ? ConsumerRecord
  : T extends unknown
    ? [All] extends [T]
      ? Decoded<T>
      : Decoded<T> & { readonly topic: NameOf<T> }
    : never
