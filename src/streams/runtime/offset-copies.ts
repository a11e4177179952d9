/**
 * Keeps a copy of each committed offset in a compacted topic, because brokers delete the offsets of an empty group.
 *
 * Invariant: a copy is written in the transaction of its offset, or after its commit. It is used only if the group has
 * no offset for its partition.
 */
import type { CommittedOffset, OffsetToCommit } from "../../client/consumer/group/offsets.js"
import type { TopicPartition } from "../../client/consumer/record-reader.js"
import { BrokerError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { OutputRecord } from "../engine/contract.js"
import { StreamsError } from "../errors.js"
import type { EarlierRun } from "../formats/earlier-run.js"
import { isJsonText } from "../formats/samples.js"
import { offsetCopiesTopic } from "../plan/own-topics.js"

export interface OffsetCopy extends CommittedOffset {
  readonly topicId: string
  readonly writtenAtMs: number
}

const version = 1
const compacted = { "cleanup.policy": "compact" }
/** Each commit adds records and a marker, and a reader needs the whole topic. */
const keptSmall = { ...compacted, "segment.bytes": String(4 << 20), "delete.retention.ms": "600000" }
/** How long the result of a read is used. No broker lets an offset expire sooner after its commit. */
const freshMs = 60_000
/** Its tombstone shows whether the topic may be written. */
const probeKey = "probe"

export const copyKey = ({ topic, partition }: TopicPartition): string => `${topic} ${partition}`

export class OffsetCopies {
  readonly topic: string
  #exists: boolean
  /** Why nothing is copied. */
  #refusal: Error | undefined
  #hasWarned = false
  /** The last known ids of the topics that are read. */
  readonly #ids = new Map<string, string>()
  #last: { readonly atMs: number; readonly copies: Promise<Map<string, OffsetCopy>> } | undefined

  constructor(private readonly run: EarlierRun) {
    this.topic = offsetCopiesTopic(run.settings.applicationId)
    this.#exists = run.topics.has(this.topic)
  }

  /** Creates the topic if it is missing, and deletes the `outdated` copies. Errors: those of the client. */
  async open(outdated: readonly OffsetCopy[]): Promise<void> {
    if (!this.#exists) await this.#create()
    if (!this.#exists) return
    const keys = [probeKey, ...outdated.map(copyKey)]
    await using producer = this.run.client.producer({ linger: 0, idempotent: false })
    const tombstones = keys.map((key) => ({ topic: this.topic, partition: 0, key, value: null }))
    await Promise.all(tombstones.map((record) => producer.send(record))).catch(this.#denied)
    const copies = await this.#last?.copies
    for (const key of keys) copies?.delete(key)
  }

  async #create(): Promise<void> {
    const { admin, settings } = this.run
    const topic = { name: this.topic, partitions: 1, replicationFactor: settings.replicationFactor || undefined }
    let { error } = (await admin.createTopics([{ ...topic, configs: keptSmall }]))[0]!
    if (error?.code === "POLICY_VIOLATION")
      error = (await admin.createTopics([{ ...topic, configs: compacted }]))[0]!.error
    if (error?.retriable) throw error
    this.#exists = error === undefined || error.code === "TOPIC_ALREADY_EXISTS"
    if (!this.#exists) this.#refusal = error
    if (error === undefined)
      this.run.client.cluster.env.log.log(
        "info",
        `the topic ${this.topic} was created for copies of the offsets, so that they outlast a long stop. ` +
          "A consumer whose pattern matches this name gets the copies and their tombstones: exclude it from the pattern",
      )
  }

  readonly #denied = (error: unknown): void => {
    if (!(error instanceof BrokerError) || error.code !== "TOPIC_AUTHORIZATION_FAILED") throw error
    this.#refusal = error
  }

  /** By `copyKey`. Errors: StreamsError; those of a consumer. */
  read(): Promise<ReadonlyMap<string, OffsetCopy>> {
    const atMs = this.run.client.cluster.env.clock.wallMs()
    if (this.#last === undefined || Math.abs(atMs - this.#last.atMs) >= freshMs)
      this.#last = { atMs, copies: this.#load() }
    return this.#last.copies
  }

  /** The next `read` asks the brokers, because another process may have deleted copies. */
  forget(): void {
    this.#last = undefined
  }

  async #load(): Promise<Map<string, OffsetCopy>> {
    const copies = new Map<string, OffsetCopy>()
    if (!this.#exists) return copies
    await this.run
      .visit(this.topic, 0, undefined, ({ key, value, timestamp }) => {
        if (value === null) copies.delete(String(key))
        else copies.set(String(key), this.#parse(value, timestamp))
      })
      .catch(this.#denied)
    return copies
  }

  #parse(value: Buffer, writtenAtMs: number): OffsetCopy {
    const { version: found, ...copy } = Object(isJsonText(value) ? JSON.parse(value.toString()) : undefined)
    if (found === version && Number.isSafeInteger(copy.offset) && typeof copy.metadata === "string")
      return { ...copy, leaderEpoch: -1, writtenAtMs }
    throw new StreamsError(
      "INCOMPATIBLE_STATE",
      `the topic ${this.topic} has a record that is not of the format version ${version}. ` +
        "Use the version of Ottla that has written it, or delete this topic",
    )
  }

  /** The copies for all partitions of the topics in which one of `offsets` is missing. Errors: as `read`. */
  async forMissing(offsets: readonly CommittedOffset[]): Promise<OffsetCopy[]> {
    const topics = offsets.flatMap(({ topic, offset }) => (offset < 0 ? topic : []))
    if (topics.length === 0) return []
    const ids = new Map(topics.map((topic) => [topic, this.#idOf(topic)]))
    return [...(await this.read()).values()].filter(({ topic, topicId }) => ids.get(topic) === topicId)
  }

  #idOf(topic: string): string {
    const id = this.run.client.cluster.topic(topic)?.topicId ?? this.#ids.get(topic) ?? ""
    this.#ids.set(topic, id)
    return id
  }

  /** The records to write with a commit. There are none if the application may not use the topic. */
  recordsOf(offsets: readonly OffsetToCommit[]): OutputRecord[] {
    if (this.#refusal !== undefined) {
      this.#warnOnce()
      return []
    }
    const timestamp = Math.floor(this.run.client.cluster.env.clock.wallMs())
    return offsets.map(({ topic, partition, offset, metadata, life }) => ({
      ...{ topic: this.topic, partition: 0, timestamp, headers: [] },
      key: copyKey({ topic, partition }),
      value: JSON.stringify({
        version,
        topic,
        topicId: life?.topicId ?? this.#idOf(topic),
        partition,
        offset,
        metadata,
      }),
    }))
  }

  #warnOnce(): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    this.run.client.cluster.env.log.log(
      "warn",
      "the offsets cannot be copied, so they expire if the application is stopped for offsets.retention.minutes. " +
        `Create the topic ${this.topic} with cleanup.policy=compact, and allow Read and Write on it`,
      { error: thrownText(this.#refusal) },
    )
  }
}
