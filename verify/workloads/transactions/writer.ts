/**
 * A program that runs transactions one after the other: most are committed, others are aborted, exceed their time limit
 * or are left open by a process that is replaced.
 *
 * The replaced process continues for a while. The writer notes each outcome as its client reports it.
 */
import type { ClientCore } from "../../../src/client/core.js"
import { TransactionError } from "../../../src/client/errors.js"
import type { Transaction as OpenTransaction } from "../../../src/client/transactions/transaction.js"
import type { TransactionalProducer } from "../../../src/client/transactions/transactional-producer.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import type { Transaction } from "../../checkers/transactions/effects.js"
import type { TransactionsOptions } from "./options.js"

export const recordsTopic = "t"
export const compactedTopic = "k"
const keysMax = 3
/** Attempts to learn the outcome of a commit. */
const commitsMax = 50
const commitPauseMs = 200

export interface WriterParts {
  readonly world: World
  readonly options: TransactionsOptions
  readonly random: SeededRandom
  /** All transactions of all writers. */
  readonly transactions: Transaction[]
  client(): ClientCore
}

export class Writer {
  #number = 0
  readonly #ends: Promise<unknown>[] = []

  constructor(
    private readonly parts: WriterParts,
    readonly name: string,
  ) {}

  async run(): Promise<void> {
    const { options, client } = this.parts
    while (this.#number < options.transactions) {
      const own = client()
      const producer = own.producer({
        transactionalId: this.name,
        transactionTimeout: options.timeoutMs,
        maxBlock: 20_000,
        linger: 0,
      })
      let isUsable = true
      while (isUsable && this.#number < options.transactions) isUsable = await this.#transact(producer)
      this.#ends.push(own.close())
    }
    await Promise.all(this.#ends)
  }

  #pause(): Promise<void> {
    const { world, random, options } = this.parts
    return random.chance(0.5) ? world.sleep(random.between(0, options.pauseMs)) : Promise.resolve()
  }

  /** Returns whether the producer can continue. */
  async #transact(producer: TransactionalProducer): Promise<boolean> {
    const { random, transactions, world, options } = this.parts
    const note: Transaction = {
      ...{ writer: this.name, number: ++this.#number, outcome: "aborted" },
      ...{ records: [], keyed: [], hasOffset: false },
    }
    let transaction: OpenTransaction
    try {
      transaction = await producer.begin()
    } catch (error) {
      return nextStepOf(error) !== "new producer"
    }
    transactions.push(note)
    await this.#fill(transaction, note)
    const fate = random.int(100)
    if (fate < 10) {
      await transaction.abort().catch(() => {})
      return transaction.isOpen || random.chance(0.9)
    }
    if (fate < 20) {
      // The next process replaces this one, which does not know it.
      this.#ends.push(
        this.#pause()
          .then(() => this.#fill(transaction, note))
          .then(() => this.#commit(transaction, note)),
      )
      return false
    }
    if (fate < 25) await world.sleep(options.timeoutMs * (1 + random.int(100) / 100))
    return this.#commit(transaction, note)
  }

  async #fill(transaction: OpenTransaction, note: Transaction): Promise<void> {
    const { random, options } = this.parts
    const { writer, number } = note
    const sent: Promise<unknown>[] = []
    for (let count = random.between(1, 4); count > 0; count--) {
      const partition = random.int(options.partitions)
      const value = `${writer}/${number}/${note.records.length}`
      note.records.push({ partition: `${recordsTopic}-${partition}`, value })
      sent.push(transaction.send({ topic: recordsTopic, partition, value }))
      if (random.chance(0.3)) {
        const key = `${writer}/${random.int(keysMax)}`
        const newest = random.chance(0.2) ? null : value
        note.keyed.push({ key, value: newest })
        sent.push(transaction.send({ topic: compactedTopic, partition: 0, key, value: newest }))
      }
      await this.#pause()
    }
    if (!note.hasOffset && random.chance(0.5)) {
      note.hasOffset = true
      const offset = { topic: recordsTopic, partition: 0, offset: BigInt(number) }
      sent.push(transaction.sendOffsets({ groupId: writer, offsets: [offset] }))
    }
    await Promise.allSettled(sent)
  }

  async #commit(transaction: OpenTransaction, note: Transaction): Promise<boolean> {
    note.outcome = "unknown"
    for (let attempt = 1; attempt <= commitsMax; attempt++) {
      try {
        await transaction.commit()
        note.outcome = "committed"
        return true
      } catch (error) {
        const nextStep = nextStepOf(error)
        if (nextStep === "new producer") return false
        if (nextStep === "abort") {
          note.outcome = "aborted"
          await transaction.abort().catch(() => {})
          return true
        }
      }
      await this.parts.world.sleep(commitPauseMs)
    }
    return false
  }
}

function nextStepOf(error: unknown): TransactionError["nextStep"] {
  if (error instanceof TransactionError) return error.nextStep
  throw error
}
