/** Creates the topic of `key-log.ts`, and appends to it with the rights of one caller. */
import type { Buffer } from "node:buffer"
import type { Admin } from "../../../client/admin/admin.js"
import { isNotFound } from "../../../client/cluster/routing.js"
import type { ClientError } from "../../../client/errors.js"
import type { Lookup } from "../../../client/cluster/lookup.js"
import type { Producer } from "../../../client/producer/producer.js"
import { mayRead, mayWrite, permitted } from "../../../client/queue/retry-topics.js"
import { keyLifeMs } from "../../../core/protocol/key-table.js"
import { Errors } from "../../../core/protocol/errors.js"
import { type KeyLogAccess, keyLogTopic, wrongSetting } from "./key-log.js"

/** Above the largest entry, which has 8 bytes for each line of a body. */
export const keyRecordBytesMax = 8 << 20
const replicasMax = 3
const checkEveryMs = 10_000
/** A gateway that starts reads all records. */
const needed: Readonly<Record<string, string>> = {
  "cleanup.policy": "delete",
  "message.timestamp.type": "LogAppendTime",
  "retention.ms": String(3 * keyLifeMs),
  "retention.bytes": "-1",
}
const wanted = { ...needed, "segment.ms": String(keyLifeMs), "max.message.bytes": String(keyRecordBytesMax) }

export class KeyTopic implements KeyLogAccess {
  #producer: Producer | undefined
  #refusal: Promise<string | undefined> | undefined
  #checkedMs = 0
  #missingUntilMs = 0

  constructor(
    readonly lookup: Lookup,
    private readonly admin: Admin,
    private readonly newProducer: () => Producer,
  ) {}

  async append(value: Buffer): Promise<number> {
    this.#producer ??= this.newProducer()
    return Number((await this.#producer.send({ topic: keyLogTopic, partition: 0, value })).offset)
  }

  /** Creates a missing topic. Resolves with why the caller may not use it. Errors: those that can pass; Problem. */
  refusal(): Promise<string | undefined> {
    const nowMs = this.lookup.env.clock.monotonicMs()
    if (this.#refusal !== undefined && nowMs < this.#checkedMs + checkEveryMs) return this.#refusal
    this.#checkedMs = nowMs
    this.#refusal = this.#check()
    this.#refusal.catch(() => (this.#refusal = undefined))
    return this.#refusal
  }

  /** Whether the topic exists for this caller. Errors: ConnectionError. */
  async isReadable(): Promise<boolean> {
    const nowMs = this.lookup.env.clock.monotonicMs()
    if (nowMs < this.#missingUntilMs) return false
    const { errorCode, topicAuthorizedOperations } = (await this.lookup.metadata([keyLogTopic], true)).topics[0]!
    if (errorCode === Errors.NONE && (topicAuthorizedOperations & mayRead) !== 0) return true
    this.#missingUntilMs = nowMs + checkEveryMs
    return false
  }

  async #check(): Promise<string | undefined> {
    if ((await permitted(this.lookup.cluster, [keyLogTopic], mayRead | mayWrite)).length === 0)
      return "the caller needs Read and Write on it"
    let { error } = (await this.admin.describeTopics([keyLogTopic]))[0]!
    if (isNotFound(error)) error = await this.#create()
    else if (error === undefined) await this.#checkSettings()
    if (error?.retriable === true) throw error
    return error?.message
  }

  /** Without DescribeConfigs, only a wrong type of timestamps and compaction are noticed, later. */
  async #checkSettings(): Promise<void> {
    const [described] = await this.admin.describeConfigs([
      { type: "topic", name: keyLogTopic, keys: Object.keys(needed) },
    ])
    if (described!.error !== undefined) return
    for (const { name, value } of described!.configs) {
      const least = needed[name]!
      const isEnough = name === "retention.ms" && (Number(value) < 0 || Number(value) >= Number(least))
      if (value !== least && !isEnough) throw wrongSetting(`${name}=${least}`)
    }
  }

  async #create(): Promise<ClientError | undefined> {
    const topic = { name: keyLogTopic, partitions: 1 }
    const replicationFactor = Math.min(replicasMax, await this.lookup.brokers())
    let error: ClientError | undefined
    // Hosted clusters allow only some settings.
    for (const choice of [{ replicationFactor, configs: wanted }, { configs: needed }]) {
      error = (await this.admin.createTopics([{ ...topic, ...choice }]))[0]!.error
      if (error === undefined || error.code === "TOPIC_ALREADY_EXISTS") return undefined
      if (error.retriable) break
    }
    return error
  }
}
