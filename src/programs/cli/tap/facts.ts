/**
 * Finds the important facts in a message of any API: groups, transactions, topics, partitions, records and errors.
 *
 * Searches for the field names that Kafka's messages use for these facts, so a newly declared API needs no code here.
 * Invariant: at most `partitionsMax` partitions are reported for a request and its response, whatever they contain.
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { MalformedError } from "../../../core/base/reader.js"
import { batchBaseOffset, batchRecordCount } from "../../../core/protocol/batch-header.js"
import { errorByCode } from "../../../core/protocol/errors.js"
import { batchesIn } from "../../../core/protocol/record-batch.js"
import type { PartitionFacts } from "./exchange.js"

/** Maximum number of partitions reported for one exchange. */
export const partitionsMax = 1000
const topicNamesMax = 100_000

/** Topic names by topic id, collected from responses. */
export class TopicNames {
  readonly #names = new Map<string, string>()

  learn(id: string, name: string): void {
    if (this.#names.size >= topicNamesMax) this.#names.clear()
    this.#names.set(id, name)
  }

  /** Returns the id itself if its name is not known yet. */
  of(id: string): string {
    return this.#names.get(id) ?? id
  }
}

export interface RecordsOfPartition {
  readonly topic: string
  readonly partition: number
  readonly bytes: Buffer
}

type Struct = Readonly<Record<string, unknown>>

/** Arrays whose elements contain the topic's name in the field `name`. */
const topicArrays = /^(topics|topicData|responses|topicResults|v3AndBelowTopics|resultsByTopicV3AndBelow)$/
const partitionFields = ["partitionIndex", "partition", "index"] as const
const offsetFields = /^(fetchOffset|baseOffset|committedOffset|offset)$/
const groupArrays = /^(groups|groupIds|groupsNames)$/

/** In FindCoordinator, a separate field tells whether the keys are groups or transactions. */
interface FindCoordinatorKeys {
  readonly keyType?: number
  readonly key?: string
  readonly coordinatorKeys?: readonly string[]
}
const transactionKeys = 1

export const errorName = (code: number): string => errorByCode(code)?.name ?? `error ${code}`

export class Facts {
  readonly groupIds = new Set<string>()
  readonly transactionalIds = new Set<string>()
  readonly errors = new Set<string>()
  readonly records: RecordsOfPartition[] = []
  readonly #partitions = new Map<string, PartitionFacts>()
  #isAnswer = false

  constructor(private readonly topicNames: TopicNames) {}

  /** Adds the facts of a decoded request or response. */
  add(message: unknown, side: "request" | "answer"): void {
    this.#isAnswer = side === "answer"
    const { keyType, key, coordinatorKeys = [] } = message as FindCoordinatorKeys
    if (keyType !== undefined)
      for (const each of [key, ...coordinatorKeys])
        if (each) (keyType === transactionKeys ? this.transactionalIds : this.groupIds).add(each)
    this.#struct(message as Struct, "", undefined, null)
  }

  /** Contains an entry for a whole topic only if there is none for a partition of this topic. */
  get partitions(): PartitionFacts[] {
    const all = [...this.#partitions.values()]
    const divided = new Set(all.filter(({ partition }) => partition !== null).map(({ topic }) => topic))
    return all.filter(({ topic, partition }) => partition !== null || !divided.has(topic))
  }

  #struct(struct: Struct, place: string, outerTopic: string | undefined, outerPartition: number | null): void {
    const ownTopic = this.#topicOf(struct, place)
    if (ownTopic !== undefined) this.#factsOf(ownTopic, null)
    const topic = ownTopic ?? outerTopic
    const partition = partitionOf(struct) ?? outerPartition
    for (const [name, value] of Object.entries(struct)) {
      if (value === null || value === undefined) continue
      if (Buffer.isBuffer(value)) {
        if (name === "records" && topic !== undefined && partition !== null) this.#addRecords(topic, partition, value)
      } else if (Array.isArray(value)) {
        for (const each of value)
          if (typeof each === "string" && groupArrays.test(name)) this.groupIds.add(each)
          else if (typeof each === "object" && each !== null) this.#struct(each, name, topic, partition)
      } else if (typeof value === "object") this.#struct(value as Struct, name, topic, partition)
      else if (typeof value === "number") {
        if (value !== 0 && /errorCode$/i.test(name)) this.#addError(errorName(value), topic, partition)
        else if (value >= 0 && offsetFields.test(name) && topic !== undefined && partition !== null) {
          const facts = this.#factsOf(topic, partition)
          if (facts !== undefined) facts.offset = value
        }
      } else if (typeof value === "string" && value !== "") {
        if (name === "groupId") this.groupIds.add(value)
        else if (/transactionalId$/i.test(name)) this.transactionalIds.add(value)
      }
    }
  }

  #topicOf(struct: Struct, place: string): string | undefined {
    const { topic, topicName, name, topicId } = struct
    const given = topic || topicName || (topicArrays.test(place) ? name : undefined)
    const id = typeof topicId === "string" && topicId !== zeroUuid ? topicId : undefined
    if (typeof given !== "string" || given === "") return id && this.topicNames.of(id)
    if (id !== undefined) this.topicNames.learn(id, given)
    return given
  }

  #factsOf(topic: string, partition: number | null): PartitionFacts | undefined {
    const key = `${partition ?? ""}/${topic}`
    let facts = this.#partitions.get(key)
    if (facts === undefined && this.#partitions.size < partitionsMax) {
      facts = { topic, partition, offset: null, records: null, bytes: null, error: null }
      this.#partitions.set(key, facts)
    }
    return facts
  }

  #addError(error: string, topic: string | undefined, partition: number | null): void {
    this.errors.add(error)
    const facts = topic === undefined ? undefined : this.#factsOf(topic, partition)
    if (facts !== undefined) facts.error = error
  }

  #addRecords(topic: string, partition: number, bytes: Buffer): void {
    if (bytes.length === 0) return
    this.records.push({ topic, partition, bytes })
    const facts = this.#factsOf(topic, partition)
    if (facts === undefined) return
    facts.bytes = bytes.length
    try {
      for (const { start } of batchesIn(bytes)) {
        facts.records = (facts.records ?? 0) + batchRecordCount(bytes, start)
        // Only responses have real offsets: in a producer's request, offsets begin at 0.
        if (this.#isAnswer) facts.offset ??= batchBaseOffset(bytes, start)
      }
    } catch (error) {
      // These records have the format from before record batches, which old topics of old brokers use.
      if (!(error instanceof MalformedError)) throw error
    }
  }
}

function partitionOf(struct: Struct): number | undefined {
  for (const name of partitionFields) if (typeof struct[name] === "number") return struct[name]
  return undefined
}
