/** Sends records to a cluster all the time, and checks afterwards that it has stored each acknowledged one once. */
import type { Client } from "../../src/client/index.js"
import { until } from "../../verify/harness/until.js"
import { expect, expectEqual } from "../work.js"

export const topic = "load"
export const partitions = 6
const waitMsMax = 60_000

/** Sends records to all partitions until `stop`. */
export class Load {
  /** Keys by `partition/offset`. */
  readonly acknowledged = new Map<string, string>()
  readonly #running: Promise<void>
  #failure: unknown
  #isStopped = false

  constructor(client: Client) {
    this.#running = this.#run(client).catch((error: unknown) => {
      this.#failure = error
    })
  }

  async #run(client: Client): Promise<void> {
    const producer = client.producer()
    const value = Buffer.alloc(1000)
    for (let next = 0; !this.#isStopped;) {
      const records = Array.from({ length: 10 * partitions }, (_, index) => ({
        topic,
        partition: index % partitions,
        key: String(next++),
        value,
      }))
      for (const [index, { partition, offset }] of (await producer.sendAll(records)).entries())
        this.acknowledged.set(`${partition}/${offset}`, records[index]!.key)
      expectEqual(this.acknowledged.size, next, "number of different acknowledged offsets")
    }
  }

  /** Waits for further acknowledgements. Rejects if a record has failed. */
  async progress(): Promise<void> {
    const wanted = this.acknowledged.size + 1000
    await until("acknowledgements", () => this.#failure !== undefined || this.acknowledged.size >= wanted)
    expect(this.#failure === undefined, `a record has failed: ${this.#failure}`)
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#running
  }
}

export async function expectStored(client: Client, acknowledged: ReadonlyMap<string, string>): Promise<void> {
  const consumer = client.consumer({ topics: [topic], from: "earliest" })
  const limit = setTimeout(() => void consumer.close(), waitMsMax).unref()
  let count = 0
  for await (const { partition, offset, key } of consumer) {
    expectEqual(String(key), acknowledged.get(`${partition}/${offset}`), `record ${partition}/${offset}`)
    if (++count === acknowledged.size) break
  }
  clearTimeout(limit)
  expectEqual(count, acknowledged.size, "number of stored records")
}
