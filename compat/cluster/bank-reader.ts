/** Follows the committed entries of a bank and writes them into its own book. */
import type { Client, Consumer } from "../../src/client/index.js"
import { until } from "../../verify/harness/until.js"
import type { Entry } from "./bank-entries.js"
import { BankBook } from "./bank-book.js"

export class BankReader {
  readonly book = new BankBook()
  readonly #consumer: Consumer
  readonly #ended: Promise<void>
  #failure: unknown

  constructor(
    client: Client,
    private readonly topic: string,
  ) {
    this.#consumer = client.consumer({ topics: [topic], from: "earliest", isolationLevel: "read_committed" })
    this.#ended = this.#follow().catch((error: unknown) => {
      this.#failure = error
    })
  }

  async #follow(): Promise<void> {
    for await (const { value } of this.#consumer.records()) this.book.add(JSON.parse(value!.toString()) as Entry)
  }

  /** Resolves when all records below these offsets, one for each partition, are in the book. */
  async readTo(ends: readonly number[]): Promise<void> {
    const isBehind = (end: number, partition: number) =>
      Number(this.#consumer.position(this.topic, partition) ?? -1) < end
    await until(`${this.topic} is read to its end`, () => {
      if (this.#failure !== undefined) throw this.#failure
      return !ends.some(isBehind)
    })
    await this.#consumer.close()
    await this.#ended
  }
}
