/** Writes plain records and transactions to a topic while brokers fail, and checks what readers get afterwards. */
import { setTimeout as sleep } from "node:timers/promises"
import type { Client, ProducerRecord, RecordMetadata } from "../../src/client/index.js"
import { expect } from "../work.js"

/** `unknown`: a transaction whose end was not confirmed. */
type Fate = "committed" | "aborted" | "unknown"

export interface ReadRecord {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly value: string
}

const recordsPerStep = 30
const stepMs = 40
const textOf = (id: number): string => `${id} `.padEnd(1000, `${(id * 7919).toString(36)}.`)

export class History {
  /** By id. The records of a transaction share one object. */
  readonly #sent: { fate: Fate }[] = []
  readonly #acknowledged = new Map<number, string>()
  #isStopped = false
  readonly #writers: Promise<unknown>

  constructor(
    private readonly client: Client,
    readonly topic: string,
    readonly partitions: number,
  ) {
    this.#writers = Promise.all([this.#writePlain(), this.#writeTransactions()])
    this.#writers.catch(() => {})
  }

  get counts(): string {
    const aborted = this.#sent.filter(({ fate }) => fate === "aborted").length
    return `${this.#acknowledged.size} acknowledged records (${aborted} aborted)`
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#writers
  }

  #step(outcome: { fate: Fate }, send: (record: ProducerRecord) => Promise<RecordMetadata>): Promise<unknown> {
    const sent = Array.from({ length: recordsPerStep }, async () => {
      const id = this.#sent.push(outcome) - 1
      const { partition, offset } = await send({
        topic: this.topic,
        partition: id % this.partitions,
        value: textOf(id),
      })
      this.#acknowledged.set(id, `${partition}:${offset}`)
    })
    return Promise.all([...sent, sleep(stepMs)])
  }

  async #writePlain(): Promise<void> {
    const producer = this.client.producer()
    while (!this.#isStopped) await this.#step({ fate: "committed" }, (record) => producer.send(record))
    await producer.close()
  }

  /** Each third transaction is aborted, and each fifth is longer than a segment. */
  async #writeTransactions(): Promise<void> {
    const create = () => this.client.producer({ transactionalId: this.topic })
    let producer = create()
    // The last transaction has no error, so that none stays open.
    for (let count = 0, hasFailed = false; !this.#isStopped || hasFailed; count++) {
      const outcome: { fate: Fate } = { fate: "unknown" }
      try {
        const transaction = await producer.begin()
        for (let left = count % 5 === 0 ? 10 : 1; left > 0; left--)
          await this.#step(outcome, (record) => transaction.send(record))
        if (count % 3 === 0) outcome.fate = "aborted"
        await (count % 3 === 0 ? transaction.abort() : transaction.commit().then(() => (outcome.fate = "committed")))
        hasFailed = false
      } catch (error) {
        if (hasFailed && this.#isStopped) throw error
        hasFailed = true
        await producer.close().catch(() => {})
        producer = create()
      }
    }
    await producer.close()
  }

  /** `records`: the whole topic, in the order in which the reader got them. */
  check(reader: string, records: readonly ReadRecord[], isCommittedOnly: boolean): void {
    const found = new Set<number>()
    const lastOffsets = new Map<number, number>()
    for (const { partition, offset, value } of records) {
      const [id, at] = [Number.parseInt(value, 10), `${partition}:${offset}`]
      expect(this.#sent[id] !== undefined && value === textOf(id), `${reader}: the record at ${at} was not written`)
      expect(!found.has(id), `${reader}: record ${id} is there twice`)
      expect(offset > (lastOffsets.get(partition) ?? -1), `${reader}: ${at} is out of order`)
      const wanted = this.#acknowledged.get(id) ?? at
      expect(at === wanted, `${reader}: record ${id} is at ${at} instead of ${wanted}`)
      expect(!isCommittedOnly || this.#sent[id]!.fate !== "aborted", `${reader}: the record at ${at} was aborted`)
      found.add(id)
      lastOffsets.set(partition, offset)
    }
    for (const [id, at] of this.#acknowledged) {
      const isWanted = !isCommittedOnly || this.#sent[id]!.fate === "committed"
      expect(!isWanted || found.has(id), `${reader}: record ${id}, acknowledged at ${at}, is missing`)
    }
  }
}
