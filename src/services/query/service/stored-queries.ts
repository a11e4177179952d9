/**
 * Stores the queries that must run in a compacted topic.
 *
 * A value is a signature, a space and JSON. The right to write all topics is common, and must not be enough to run a
 * query in the name of another user.
 */
import { createHmac, timingSafeEqual } from "node:crypto"
import * as v from "valibot"
import type { ConsumerRecord } from "../../../client/record.js"
import { BrokerError, ClientError } from "../../../client/errors.js"
import type { Lookup } from "../../../client/cluster/lookup.js"
import { Errors } from "../../../core/protocol/errors.js"
import { createTopic } from "../catalog.js"
import type { FrozenQuery, QuerySession } from "../contract.js"
import { requestTimeoutMs, type StoredQuery } from "./options.js"
import { seenTopics } from "./rights.js"
import { TopicCopy } from "./topic-copy.js"
import { queriesTopic } from "./topic-name.js"
import { type GrowingTopic, mayGrow } from "../../../client/admin/topics.js"

const entryBytesMax = 512 << 10
const topicBytesMax = 64 << 20
const replicasMax = 3
const signatureLength = 64

const names = v.array(v.string())
/** What the service itself reads. Other faults end only the process of the query. */
const entrySchema = v.object({
  version: v.literal(1),
  author: v.string(),
  query: v.object({
    id: v.string(),
    applicationId: v.pipe(v.string(), v.regex(/^ottla-sql-[\w-]+$/)),
    topic: v.string(),
    topicId: v.string(),
    sourceTopics: names,
    sourceTopicIds: names,
    definitions: v.array(v.object({})),
    subjects: names,
    result: v.object({}),
  }),
})

/** All instances see the same order, so it decides between queries that were accepted at the same time. */
export function storedBefore(all: readonly StoredQuery[], id: string): FrozenQuery[] {
  const index = all.findIndex(({ query }) => query.id === id)
  return all.slice(0, Math.max(0, index)).map(({ query }) => query)
}

export class StoredQueries {
  #copy: TopicCopy | undefined
  /** By offset. A query keeps its object until it is replaced. */
  #parsed = new Map<bigint, StoredQuery | undefined>()
  #hasWarned = false

  constructor(
    private readonly own: QuerySession,
    private readonly lookup: Lookup,
    private readonly secret: string,
  ) {}

  #signature(json: Buffer | string): string {
    return createHmac("sha256", this.secret).update(json).digest("hex")
  }

  #parse({ key, value }: ConsumerRecord): StoredQuery | undefined {
    const json = value!.subarray(signatureLength + 1)
    if (json.length === 0 || !timingSafeEqual(value!.subarray(0, signatureLength), Buffer.from(this.#signature(json))))
      return undefined
    const parsed = v.safeParse(v.pipe(v.string(), v.parseJson()), json.toString()).output
    return v.is(entrySchema, parsed) && parsed.query.id === String(key) ? (parsed as unknown as StoredQuery) : undefined
  }

  /** The oldest is first. Errors: ClientError. */
  async read(): Promise<StoredQuery[]> {
    const topic = (await seenTopics(this.lookup.cluster, [queriesTopic])).get(queriesTopic)!
    if (topic.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION) return []
    if (topic.errorCode !== Errors.NONE)
      throw new BrokerError(topic.errorCode, `the query service cannot read ${queriesTopic}`)
    const first = { ...topic, partitions: 1 }
    if (!this.#copy?.isOf(first)) {
      this.#copy = new TopicCopy(this.lookup, first, 0, () => this.#copy!.bytes > topicBytesMax)
      this.#parsed.clear()
    }
    const records = [...(await this.#copy.update())()].sort((a, b) => Number(a.offset - b.offset))
    const known = this.#parsed
    this.#parsed = new Map(
      records.map((each) => [each.offset, known.has(each.offset) ? known.get(each.offset) : this.#parse(each)]),
    )
    const valid = [...this.#parsed.values()].filter((each) => each !== undefined)
    if (valid.length < records.length && !this.#hasWarned) {
      this.#hasWarned = true
      this.own.env.log.log(
        "warn",
        `${queriesTopic} has entries of another secret or a newer version. They do not run here`,
      )
    }
    return valid
  }

  /** Null removes the query. Errors: ClientError. */
  async write(id: string, stored: StoredQuery | null): Promise<void> {
    const json = stored && JSON.stringify(stored)
    if (json !== null && Buffer.byteLength(json) > entryBytesMax)
      throw new ClientError("QUERY_LIMIT", `the query and its definitions have more than ${entryBytesMax} bytes`, false)
    if ((await seenTopics(this.lookup.cluster, [queriesTopic])).get(queriesTopic)!.errorCode !== Errors.NONE)
      await this.#createTopic(Math.min(replicasMax, await this.lookup.brokers()))
    const producer = this.own.client.producer({ linger: 0, deliveryTimeout: 2 * requestTimeoutMs })
    try {
      await producer.send({
        topic: queriesTopic,
        partition: 0,
        key: id,
        value: json && `${this.#signature(json)} ${json}`,
      })
    } finally {
      await producer.close()
    }
  }

  /** Takes the most replicas that the controller accepts. Only it knows which brokers share a machine. */
  async #createTopic(replicationFactor: number): Promise<void> {
    const configs = { "cleanup.policy": "compact" }
    try {
      const topic: GrowingTopic = { name: queriesTopic, partitions: 1, replicationFactor, configs, [mayGrow]: true }
      await createTopic(this.own, topic)
    } catch (error) {
      const isTooMany = error instanceof BrokerError && error.code === "INVALID_REPLICATION_FACTOR"
      if (!isTooMany || replicationFactor <= 1) throw error
      await this.#createTopic(replicationFactor - 1)
    }
  }
}
