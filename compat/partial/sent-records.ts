/** Remembers the values that were sent to a topic, and checks that no acknowledged one is lost, doubled or changed. */
import type { ConsumerRecord } from "../../src/client/index.js"

type Stored = Pick<ConsumerRecord, "partition" | "offset" | "value">

export class SentRecords {
  readonly #sent = new Set<string>()
  /** The offset of each acknowledged value, if the writer has learned it. */
  readonly #acknowledged = new Map<string, bigint | undefined>()

  constructor(readonly topic: string) {}

  get acknowledgedCount(): number {
    return this.#acknowledged.size
  }

  /** Returns a new value, which names its partition. */
  next(partition: number): string {
    const value = `${partition}/${this.#sent.size}`
    this.#sent.add(value)
    return value
  }

  acknowledge(value: string, offset?: bigint): void {
    this.#acknowledged.set(value, offset)
  }

  /** `records` are all committed records of the topic. */
  async violations(records: AsyncIterable<Stored> | Iterable<Stored>): Promise<string[]> {
    const violations: string[] = []
    const found = new Set<string>()
    for await (const { partition, offset, value } of records) {
      const [text, place] = [String(value), `${this.topic}-${partition} at offset ${offset}`]
      if (!this.#sent.has(text) || !text.startsWith(`${partition}/`)) violations.push(`${place} was never sent`)
      else if (found.has(text)) violations.push(`${place} is a duplicate`)
      else if ((this.#acknowledged.get(text) ?? offset) !== offset) violations.push(`${place} has moved`)
      found.add(text)
    }
    const lost = [...this.#acknowledged.keys()].filter((value) => !found.has(value))
    return [...violations, ...lost.map((value) => `the acknowledged record ${value} of ${this.topic} is lost`)]
  }
}
