/** Creates, changes, writes and trims the topics of the cleanup workload, and compares each replica with the model. */
import { zeroUuid } from "../../../src/core/base/ids.js"
import { batchLastOffset } from "../../../src/core/protocol/batch-header.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../src/core/protocol/message.js"
import { alterConfigs } from "../../../src/core/protocol/messages/alter-configs.js"
import { createTopics } from "../../../src/core/protocol/messages/create-topics.js"
import { deleteRecords } from "../../../src/core/protocol/messages/delete-records.js"
import { deleteTopics } from "../../../src/core/protocol/messages/delete-topics.js"
import { fetch } from "../../../src/core/protocol/messages/fetch.js"
import { metadata } from "../../../src/core/protocol/messages/metadata.js"
import { produce } from "../../../src/core/protocol/messages/produce.js"
import { batchesIn, buildBatch, recordsOf } from "../../../src/core/protocol/record-batch.js"
import { resourceTypes } from "../../../src/broker/metadata/image.js"
import { ViolationError } from "../../history.js"
import { brokerPort, type OperatedNode } from "../operations/operated-node.js"
import type { Operator } from "../operations/operator.js"
import { rulesOf, type SentRecord, type Settings, TopicModel } from "./model.js"

const timeoutMs = 3000
/** The last version of Produce and Fetch that names topics. */
const byName = 12
const value = Buffer.alloc(100)
/** Two records fill a segment. */
const common: Settings = { "internal.segment.bytes": "400", "min.cleanable.dirty.ratio": "0" }

const entries = (settings: Settings) => Object.entries(settings).map(([name, value]) => ({ name, value }))

/** What a replica serves. */
interface Content {
  readonly offsets: ReadonlySet<number>
  readonly highWatermark: number
}

export class Topics {
  readonly models = new Map<string, TopicModel>()
  acknowledged = 0
  /** The node that gets no requests. It could carry them out much later. */
  absent: OperatedNode | undefined
  #cluster: Settings = {}

  constructor(
    private readonly t: Operator,
    private readonly file: Settings,
  ) {}

  get #nowMs(): number {
    return this.t.clients.env.clock.wallMs()
  }

  #ask<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    node = this.t.random.pick(this.t.brokers.filter((each) => each !== this.absent)),
    version?: number,
  ): Promise<ResponseOf<A> | undefined> {
    return this.t.records.wires.ask(node.address, brokerPort, api, request, version)
  }

  /** Repeats a request until it succeeds, or `done` says that an earlier attempt has. */
  #insist(what: string, attempt: () => Promise<number | undefined>, done: number = Errors.NONE): Promise<void> {
    return this.t.until(what, async () => {
      const code = await attempt()
      return code === Errors.NONE || code === done ? undefined : `error ${code}`
    })
  }

  /** Deletes the topic first, if it exists. */
  async create(name: string, own: Settings): Promise<void> {
    const deletion = { topics: [{ name, topicId: zeroUuid }], topicNames: [], timeoutMs }
    const remove = async () => (await this.#ask(deleteTopics, deletion))?.responses[0]?.errorCode
    if (this.models.has(name)) await this.#insist(`${name} is deleted`, remove, Errors.UNKNOWN_TOPIC_OR_PARTITION)
    const model = new TopicModel(name, own)
    this.models.set(name, model)
    model.requested(rulesOf(own, this.#cluster, this.file))
    const brokerIds = this.t.random.shuffle(this.t.brokers.map(({ id }) => id))
    const topic = { name, numPartitions: -1, replicationFactor: -1, configs: entries({ ...common, ...own }) }
    const topics = [{ ...topic, assignments: [{ partitionIndex: 0, brokerIds }] }]
    const create = async () => (await this.#ask(createTopics, { topics, timeoutMs }))?.topics[0]?.errorCode
    await this.#insist(`${name} is created`, create, Errors.TOPIC_ALREADY_EXISTS)
  }

  alter(name: string, own: Settings): Promise<void> {
    this.models.get(name)!.own = own
    return this.#replace(resourceTypes.topic, name, { ...common, ...own })
  }

  alterDefaults(cluster: Settings): Promise<void> {
    this.#cluster = cluster
    // The controller has set it, and refuses its removal.
    return this.#replace(resourceTypes.broker, "", { "min.insync.replicas": "1", ...cluster })
  }

  async #replace(resourceType: number, resourceName: string, settings: Settings): Promise<void> {
    for (const model of this.models.values()) model.requested(rulesOf(model.own, this.#cluster, this.file))
    const request = { resources: [{ resourceType, resourceName, configs: entries(settings) }], validateOnly: false }
    const alter = async () => (await this.#ask(alterConfigs, request))?.responses[0]?.errorCode
    await this.#insist(`the settings of "${resourceName}" are changed`, alter)
    for (const model of this.models.values()) model.committed(this.#nowMs)
  }

  async #leaderOf(name: string): Promise<OperatedNode | undefined> {
    const answer = await this.#ask(metadata, metadata.request.create({ topics: [{ name, topicId: zeroUuid }] }))
    const leaderId = answer?.topics[0]?.partitions[0]?.leaderId
    return this.t.brokers.find((node) => node.id === leaderId && node !== this.absent)
  }

  /** One attempt for each record. */
  async write(name: string, count: number, ageMs: number): Promise<void> {
    const leader = await this.#leaderOf(name)
    for (let left = count; left > 0 && leader !== undefined; left--) {
      const [key, timestamp] = [`k${this.t.random.int(3)}`, this.#nowMs - ageMs]
      const records = buildBatch({ timestamp, records: [{ key: Buffer.from(key), value }] })
      const record: SentRecord = { key, timestamp, bytes: records.length, sentMs: this.#nowMs, offset: undefined }
      this.models.get(name)!.records.push(record)
      const topicData = [{ name, topicId: zeroUuid, partitionData: [{ index: 0, records }] }]
      const answer = await this.#ask(produce, { transactionalId: null, acks: -1, timeoutMs, topicData }, leader, byName)
      const written = answer?.responses[0]?.partitionResponses[0]
      if (written?.errorCode !== Errors.NONE) return
      record.offset = written.baseOffset
      this.acknowledged += 1
    }
  }

  /** One attempt. */
  async trim(name: string): Promise<void> {
    const model = this.models.get(name)!
    const leader = await this.#leaderOf(name)
    if (leader === undefined) return
    const offset = this.t.random.int(model.records.length + 1)
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }]
    const answer = await this.#ask(deleteRecords, { topics, timeoutMs }, leader)
    const code = answer?.topics[0]?.partitions[0]?.errorCode
    if (code !== Errors.POLICY_VIOLATION && code !== Errors.OFFSET_OUT_OF_RANGE)
      model.trimmedBelow = Math.max(model.trimmedBelow, offset)
  }

  /** Undefined: the replica does not answer now. */
  async #read(name: string, node: OperatedNode): Promise<Content | undefined> {
    const offsets = new Set<number>()
    for (let fetchOffset = 0; ;) {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }]
      const topics = [{ topic: name, topicId: zeroUuid, partitions }]
      const answer = await this.#ask(
        fetch,
        { maxWaitMs: 0, minBytes: 0, forgottenTopicsData: [], topics },
        node,
        byName,
      )
      const data = answer?.responses[0]?.partitions[0]
      if (data?.errorCode === Errors.OFFSET_OUT_OF_RANGE && fetchOffset < this.models.get(name)!.records.length) {
        fetchOffset += 1
        continue
      }
      if (data?.errorCode !== Errors.NONE) return undefined
      const records = (data.records ?? Buffer.alloc(0)) as Buffer
      if (records.length === 0) return { offsets, highWatermark: data.highWatermark }
      for (const { start } of batchesIn(records)) {
        for (const { offset } of recordsOf(records, start)) if (offset >= fetchOffset) offsets.add(offset)
        fetchOffset = batchLastOffset(records, start) + 1
      }
    }
  }

  /** Returns the number of acknowledged records that a replica has. Throws if it lacks one without a reason. */
  async #kept(model: TopicModel, node: OperatedNode): Promise<number> {
    const acknowledged = model.records.filter(({ offset }) => offset !== undefined)
    let content: Content | undefined
    await this.t.until(`node ${node.id} serves all of ${model.name}`, async () => {
      content = await this.#read(model.name, node)
      const isComplete = content !== undefined && content.highWatermark > (acknowledged.at(-1)?.offset ?? -1)
      return isComplete ? undefined : `its high watermark is ${content?.highWatermark}`
    })
    const gone = acknowledged.filter(({ offset }) => !content!.offsets.has(offset!))
    const lost = gone.find((record) => !model.mayBeGone(record, this.#nowMs))
    if (lost !== undefined)
      throw new ViolationError(
        `offset ${lost.offset} of ${model.name} is gone on node ${node.id}, but no committed setting or request has allowed it`,
      )
    return acknowledged.length - gone.length
  }

  /** Checks each replica. Returns the number of records that they have together. */
  async check(): Promise<number> {
    let kept = 0
    for (const model of this.models.values()) for (const node of this.t.brokers) kept += await this.#kept(model, node)
    return kept
  }
}
