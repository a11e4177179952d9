/**
 * Looks for the job of a waiter in the outboxes of its client, because the brokers do not know a job that is there.
 *
 * Invariant: when a check has passed, all rows of the key that were committed before it began are in their topic.
 */
import { ClientError } from "../errors.js"

export interface UnsentJob {
  /** The wall time until which it is delayed, or 0. */
  readonly notBeforeMs: number
  /** Errors: as `JobOutbox.newestOf`. */
  isSent(): Promise<boolean>
}

export interface JobOutbox {
  /** Both identify it. */
  readonly database: object
  readonly schema: string | undefined
  /** A store of this client has inserted rows. */
  isUsed: boolean
  /** The program has closed its database. */
  readonly isClosed: boolean
  /** Undefined: no job of the key is in the outbox. Errors: ClientError. */
  newestOf(topic: string, key: Uint8Array): Promise<UnsentJob | undefined>
}

/** The outboxes of the stores of one client. */
export class JobOutboxes {
  #all: JobOutbox[] = []

  /** Returns the known outbox with the same tables, or else this one. */
  add(outbox: JobOutbox): JobOutbox {
    const known = this.open().find(({ database, schema }) => database === outbox.database && schema === outbox.schema)
    if (known === undefined) this.#all.push(outbox)
    return known ?? outbox
  }

  open(): readonly JobOutbox[] {
    return (this.#all = this.#all.filter(({ isClosed }) => !isClosed))
  }
}

/** For one call of a waiter. */
export class OutboxCheck {
  /** Why a job in an outbox may be overlooked. */
  gap: string | undefined
  /** The job that the check waits for. */
  unsent: UnsentJob | undefined
  readonly #left: JobOutbox[]

  constructor(
    outboxes: JobOutboxes,
    private readonly topic: string,
    private readonly key: Uint8Array,
  ) {
    this.#left = [...outboxes.open()]
    if (this.#left.length === 0) this.gap = "only a client with the store of that database sees the outbox"
  }

  get hasPassed(): boolean {
    return this.#left.length === 0
  }

  /** Asks once. Undefined: the check has passed. Errors: ClientError. */
  async ask(): Promise<UnsentJob | undefined> {
    for (; !this.hasPassed; this.#left.shift()) {
      if (this.unsent === undefined) this.unsent = await this.#newestIn(this.#left[0]!)
      else if (await this.unsent.isSent()) this.unsent = undefined
      if (this.unsent !== undefined) return this.unsent
    }
    return undefined
  }

  /** A program that sends its jobs directly does not depend on its database, or on a right to read the outbox. */
  async #newestIn(outbox: JobOutbox): Promise<UnsentJob | undefined> {
    try {
      return await outbox.newestOf(this.topic, this.key)
    } catch (error) {
      if (outbox.isUsed || !(error instanceof ClientError)) throw error
      this.gap = error.message
      return undefined
    }
  }
}
