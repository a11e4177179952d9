/** Begins the transactions of a store, creates their `tx`, and knows which of them have ended. */
import { ConfigError } from "../errors.js"
import { type Driver, hasMethod } from "./driver.js"
import { guarded, guardedFunction, guardIfDrizzle, savepoints } from "./guards.js"
import { unless } from "./pool.js"
import type { Wait } from "./watch.js"

export interface Transaction {
  /** What the driver needs for a statement. */
  connection: unknown
  /** What the program gets. */
  tx: unknown
  isEnded: boolean
  /** Undefined: it is not watched. */
  readonly wait?: Wait | undefined
  /** The id of the record that `once` handles in it. */
  cause?: string | undefined
}

/** Such a `tx` outlives its transaction, and the program can begin the next one on it. */
const isConnection = (tx: unknown): boolean => ["release", "end", "close"].some((name) => hasMethod(tx, name))

export const isPostgresJs = (tx: unknown): boolean => typeof tx === "function" && hasMethod(tx, "unsafe")

export class Transactions {
  readonly #byTx = new WeakMap<object, Transaction>()

  /** Errors: ConfigError. */
  constructor(
    readonly driver: Driver,
    private readonly wrap: ((connection: never) => unknown) | undefined,
  ) {
    if (wrap !== undefined && (typeof wrap !== "function" || !driver.givesConnections))
      throw new ConfigError("wrap: it must be a function, and needs a Pool of pg or a PGlite")
  }

  /** Commits when `work` resolves. Rolls back when it rejects, or without waiting for it when `givenUp` does. */
  async run(work: (transaction: Transaction) => Promise<void>, givenUp?: Promise<never>): Promise<void> {
    await this.driver.transaction(async (connection, wait) => {
      const transaction: Transaction = { connection, tx: connection, isEnded: false, wait }
      if (this.driver.givesConnections) this.#guard(transaction)
      else if (isPostgresJs(connection))
        transaction.tx = guardedFunction(connection as never, () => transaction.isEnded)
      else guardIfDrizzle(Object(connection), () => transaction.isEnded)
      const tx: object = Object(transaction.tx)
      this.#byTx.set(tx, transaction)
      try {
        await unless(givenUp, work(transaction))
      } finally {
        transaction.isEnded = true
        if (tx === connection && isConnection(tx)) this.#byTx.delete(tx)
      }
    }, givenUp)
  }

  #guard(transaction: Transaction): void {
    const { wrap } = this
    const connection = guarded(transaction.connection!, () => transaction.isEnded, wrap && savepoints())
    const tx = wrap === undefined ? connection : wrap(connection as never)
    if (Object(tx) !== tx || tx instanceof Promise || this.#byTx.has(tx!))
      throw new ConfigError("wrap: it must return a new object that uses the given connection")
    transaction.connection = connection
    transaction.tx = tx
  }

  /** Also for a transaction that the program has begun with its driver. Errors: ConfigError. */
  of(tx: object): Transaction {
    const known = this.#byTx.get(tx)
    if (known !== undefined) return known
    if (this.driver.givesConnections && !hasMethod(tx, "query"))
      throw new ConfigError(
        "outbox: give it the outer tx of this store's transaction or once, not one that another library has begun",
      )
    const transaction: Transaction = { connection: tx, tx, isEnded: false }
    this.#byTx.set(tx, transaction)
    return transaction
  }
}
