/**
 * Limits the time for which a reading with `until` waits for an open transaction, and names the transaction.
 *
 * The time begins when the reader has no other records, so a slow program does not use it up.
 */
import type { Timer } from "../../core/env/env.js"
import { describeProducers } from "../admin/records.js"
import { Routing } from "../cluster/routing.js"
import { listTransactions } from "../admin/transactions.js"
import { inBackground } from "../background.js"
import type { Cluster } from "../cluster/cluster.js"
import { advising, ClientError, TimeoutError } from "../errors.js"
import type { Position } from "../positions/position.js"
import { isParked } from "./read-ahead.js"

/** For the requests that find the name. */
const namingMsMax = 5_000

interface Wait {
  readonly position: Position
  /** The first offset of the transaction. */
  readonly offset: number
  readonly timer: Timer
}

const waits = (position: Position): boolean => position.waitsForTransaction && !isParked(position)

export class TransactionWait {
  #wait: Wait | undefined

  constructor(
    private readonly cluster: Cluster,
    private readonly limitMs: number,
    private readonly positions: () => Iterable<Position>,
    private readonly failed: (error: ClientError) => void,
  ) {}

  /** Called when the reader has no records. */
  look(): void {
    if (this.#goesOn(this.#wait)) return
    this.end()
    const position = [...this.positions()].find(waits)
    if (position === undefined) return
    const { env } = this.cluster
    const timer = env.timers.after(this.limitMs, () => inBackground(env, "naming a transaction", this.#fail(wait)))
    const wait: Wait = { position, offset: position.lastStableOffset, timer }
    this.#wait = wait
  }

  end(): void {
    this.#wait?.timer.cancel()
    this.#wait = undefined
  }

  #goesOn(wait: Wait | undefined): boolean {
    if (wait === undefined || wait !== this.#wait || !waits(wait.position)) return false
    return wait.position.lastStableOffset === wait.offset && [...this.positions()].includes(wait.position)
  }

  async #fail(wait: Wait): Promise<void> {
    const name = this.#goesOn(wait) ? await this.#nameOf(wait) : undefined
    const isOver = this.#goesOn(wait)
    if (wait === this.#wait) this.#wait = undefined
    if (!isOver) return
    const { topic, partition } = wait.position
    const what = `${topic}-${partition} cannot be read to its end: ${name} is still open at offset ${wait.offset}`
    const advice = 'Raise maxBlock, or read with isolationLevel: "read_uncommitted"'
    const message = `${what} after ${this.limitMs} ms. \`ottla transaction abort\` ends it. ${advice}`
    this.failed(advising(advice, new TimeoutError(message)))
  }

  /** A reader may describe the producers of a partition, but needs a further permission to see transactional ids. */
  async #nameOf({ position: { topic, partition }, offset }: Wait): Promise<string> {
    const routing = new Routing(this.cluster.env, this.cluster, namingMsMax)
    const without = (error: unknown): [] => {
      if (!(error instanceof ClientError)) throw error
      return []
    }
    const [described] = await describeProducers(routing, [{ topic, partition }]).catch(without)
    const producers = described === undefined || described.error !== undefined ? [] : described.producers
    const producerId = producers.find((each) => each.transactionStartOffset === BigInt(offset))?.producerId
    if (producerId === undefined) return "a transaction"
    const listed = await listTransactions(routing, { states: ["Ongoing"] }).catch(without)
    const id = listed.find((each) => each.producerId === producerId)?.transactionalId
    return id === undefined ? `the transaction of producer ${producerId}` : `the transaction ${id}`
  }
}
