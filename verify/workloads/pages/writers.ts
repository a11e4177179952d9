/** Creates one life of the topic, writes to it and changes it, and notes all of this in its history. */
import type { ClientCore } from "../../../src/client/core.js"
import type { Producer } from "../../../src/client/producer/producer.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import { deleteTopics } from "../../../src/core/protocol/messages/delete-topics.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { TopicHistory, Written } from "../../checkers/followed-records.js"
import { topic } from "./options.js"
import { clientError, type PagesSite } from "./site.js"

/** How long a fault can keep a broker from learning of a change. */
const behindMsMax = 10_000
const changesWithinMs = 60_000
/** More than the lead at which the live consumer of streams jumps. */
const burstRecords = 1_100
const compaction = { "cleanup.policy": "compact", "segment.ms": "400", "min.cleanable.dirty.ratio": "0" }

export const keyOf = (index: number): string => `key-${index}`

export class Writers {
  readonly #client: ClientCore
  /** The present partition of each key. */
  readonly #homes = new Map<string, number>()
  #history!: TopicHistory
  #partitions: number
  #endMs = 0

  constructor(
    private readonly site: PagesSite,
    private readonly random: SeededRandom,
  ) {
    this.#client = site.client()
    this.#partitions = site.histories.length === 0 ? site.options.partitions : random.between(1, 4)
  }

  async createTopic(): Promise<void> {
    const { site } = this
    const isCompacted = site.options.removal === "compact"
    const wanted = { name: topic, partitions: this.#partitions, configs: isCompacted ? compaction : {} }
    await site.eventually(changesWithinMs, async () => {
      // The response to an attempt that has succeeded may be lost.
      await this.#client.admin().createTopics([wanted]).catch(clientError)
      const { topicId } = (await site.observer.topics(topic))[0]!
      if (site.histories.some((each) => each.topicId === topicId)) return "the deleted topic still exists"
      this.#history = { topicId, isCompacted, records: [], trims: [], deletedMs: Number.POSITIVE_INFINITY, ends: [] }
      if (site.histories.length > 0) this.#history.contestedUntilMs = site.world.nowMs + behindMsMax
      site.histories.push(this.#history)
      return undefined
    })
  }

  /** It names the id, so that a late request cannot delete the next topic. */
  async deleteTopic(): Promise<void> {
    const { site } = this
    this.#history.deletedMs = site.world.nowMs
    const request = { topics: [{ name: null, topicId: this.#history.topicId }], topicNames: [], timeoutMs: 3_000 }
    await site.eventually(changesWithinMs, async () => {
      const { errorCode } = (await site.observer.askAny(deleteTopics, request)).responses[0]!
      return errorCode === Errors.NONE || errorCode === Errors.UNKNOWN_TOPIC_ID ? undefined : "the topic is not deleted"
    })
  }

  /** Afterwards no transaction is open. */
  async write(forMs: number): Promise<void> {
    const { world, options, histories } = this.site
    this.#endMs = world.nowMs + forMs
    const ids = Array.from({ length: options.transactionalWriters }, (_, index) => `${histories.length}-${index}`)
    await Promise.all([this.#writePlainly(), this.#change(), ...ids.map((id) => this.#writeTransactions(id))])
    await this.#client.close()
  }

  /** Completes the history with the log, which tells the outcome of failed calls. */
  async readLog(): Promise<void> {
    const { site } = this
    const byId = new Map(this.#history.records.map((each) => [each.id, each]))
    await site.eventually(changesWithinMs, async () => {
      const ends = (await site.observer.topics(topic))[0]!.partitions.map(({ endOffset }) => Number(endOffset))
      if (this.#history.records.some(({ partition, offset = -1 }) => offset >= (ends[partition] ?? 0)))
        return "the log lacks acknowledged records"
      this.#history.ends = ends
      for (const record of await site.observer.records(topic, { isolationLevel: "read_committed" })) {
        const offset = Number(record.offset)
        const written = byId.get(Number.parseInt(record.value!.toString("latin1", 0, 10), 10))
        if (written === undefined || written.outcome === "aborted" || (written.offset ?? offset) !== offset)
          return `the log has a record at offset ${offset} that was not committed there`
        Object.assign(written, { offset, outcome: "committed" })
      }
      return undefined
    })
  }

  get #isOver(): boolean {
    return this.site.world.nowMs >= this.#endMs
  }

  #draw(count: number, hotBytesMax = this.site.options.hotBytesMax): Written[] {
    const { site, random } = this
    return Array.from({ length: count }, () => {
      const index = random.chance(0.3) ? 0 : random.int(site.options.keys)
      const key = keyOf(index)
      if (!this.#homes.has(key) || random.chance(0.15)) this.#homes.set(key, random.int(this.#partitions))
      const bytes = 10 + random.int(index === 0 ? hotBytesMax : 100)
      const id = site.counts.written ?? 0
      site.count("written")
      const written: Written = {
        ...{ id, key, partition: this.#homes.get(key)!, bytes },
        ...{ sentMs: site.world.nowMs, outcome: "unknown" },
      }
      this.#history.records.push(written)
      return written
    })
  }

  async #send(sender: Pick<Producer, "sendAll">, records: readonly Written[]): Promise<void> {
    const sent = await sender.sendAll(
      records.map(({ id, key, partition, bytes }) => ({ topic, key, partition, value: `${id}`.padEnd(bytes) })),
    )
    for (const [index, { offset }] of sent.entries()) records[index]!.offset = Number(offset)
  }

  async #writePlainly(): Promise<void> {
    const { site, random } = this
    const producer = this.#client.producer({ linger: 0 })
    let burstMs = site.options.hasBurst ? random.between(Math.ceil(site.world.nowMs), Math.ceil(this.#endMs)) : Infinity
    while (!this.#isOver) {
      const isBurst = site.world.nowMs >= burstMs
      if (isBurst) burstMs = Number.POSITIVE_INFINITY
      const records = isBurst ? this.#draw(burstRecords, 10) : this.#draw(random.magnitude(1, 12))
      await this.#send(producer, records).then(() => settle(records, "committed"), clientError)
      await site.world.sleep(random.magnitude(20, 800))
    }
  }

  /** After a failure, a new producer with the same id ends the open transaction. */
  async #writeTransactions(transactionalId: string): Promise<void> {
    const { site, random } = this
    const pause = (): Promise<void> => site.world.sleep(random.magnitude(20, 1_200))
    let producer = this.#client.producer({ transactionalId, linger: 0 })
    for (let mayBeOpen = false; mayBeOpen || !this.#isOver; await pause()) {
      const records: Written[] = []
      let outcome: Written["outcome"] = "aborted"
      try {
        const transaction = await producer.begin()
        for (let left = random.between(1, 2); left > 0; left--) {
          const more = this.#draw(random.between(1, 3))
          for (const each of more) each.transactionalId = transactionalId
          records.push(...more)
          await this.#send(transaction, more)
          await pause()
        }
        if (random.chance(0.6)) {
          outcome = "unknown"
          await transaction.commit()
          outcome = "committed"
        } else await transaction.abort()
        mayBeOpen = false
      } catch (error) {
        clientError(error)
        mayBeOpen = true
        await producer.close().catch(clientError)
        producer = this.#client.producer({ transactionalId, linger: 0 })
      }
      settle(records, outcome)
    }
  }

  async #change(): Promise<void> {
    const { site, random } = this
    const { options, world } = site
    const changes = [
      ...(options.brokers > 1 && options.faults !== "calm" ? [() => this.#moveLeader()] : []),
      ...(options.addsPartitions ? [() => this.#addPartition()] : []),
      ...(options.removal === "trim" ? [() => this.#trim()] : []),
    ]
    while (changes.length > 0 && !this.#isOver) {
      await world.sleep(random.between(200, 2_500))
      await random.pick(changes)().catch(clientError)
    }
  }

  async #moveLeader(): Promise<void> {
    const admin = this.#client.admin({ timeout: 5_000 })
    const place = { topic, partition: this.random.int(this.#partitions) }
    const replicas = this.random.shuffle(this.site.cluster.members.map(({ id }) => id))
    await admin.alterPartitionReassignments([{ ...place, replicas }])
    if ((await admin.electLeaders([place]))[0]?.error === undefined) this.site.count("leaderMoves")
  }

  async #addPartition(): Promise<void> {
    const count = this.#partitions + 1
    const [result] = await this.#client.admin({ timeout: 5_000 }).createPartitions([{ name: topic, count }])
    if (result!.error === undefined) this.#partitions = count
  }

  async #trim(): Promise<void> {
    const stored = this.#history.records.filter(({ offset }) => offset !== undefined).slice(-30)
    if (stored.length === 0) return
    const { partition, offset } = this.random.pick(stored)
    this.#history.trims.push({ partition, before: offset! + 1, atMs: this.site.world.nowMs })
    await this.#client.admin({ timeout: 5_000 }).deleteRecords([{ topic, partition, before: BigInt(offset! + 1) }])
  }
}

function settle(records: readonly Written[], outcome: Written["outcome"]): void {
  for (const each of records) each.outcome = outcome
}
