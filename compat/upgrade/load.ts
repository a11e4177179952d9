/** Produces and consumes with the release's client, and checks that the upgrade loses and repeats nothing. */
import { setTimeout as pause } from "node:timers/promises"
import type { ConsumerRecord } from "ottla/client"
import { expect, expectEqual } from "../work.js"
import { optionsFor } from "./option-names.js"
import { numbered, type Stage, succeeded, waitFor } from "./stage.js"

const topic = "load"
const partitions = 6
const roundRecords = 60
const roundPauseMs = 20
/** So many records are produced and consumed with each mix of versions. */
const stepRecords = 1_200

export const recordText = (
  { partition, offset }: Pick<ConsumerRecord, "partition" | "offset">,
  value: unknown,
): string => `${partition}@${offset}=${value}`

export class Load {
  readonly #acknowledged: string[] = []
  readonly #consumed = new Set<string>()
  readonly #producing: Promise<void>
  #isProducing = true
  #failure: unknown

  private constructor(old: Stage) {
    const fail = (error: unknown): void => {
      this.#failure ??= error
    }
    this.#producing = this.#produce(old).catch(fail)
    this.#consume(old).catch(fail)
  }

  /** The load ends at the latest with the client of `old`. */
  static async start(old: Stage): Promise<Load> {
    succeeded(await old.admin.createTopics([{ name: topic, partitions }]))
    return new Load(old)
  }

  async #produce({ producer }: Stage): Promise<void> {
    for (let round = 0; this.#isProducing; round++) {
      const values = numbered(roundRecords, `${round}-`)
      const stored = await producer.sendAll(
        values.map((value, index) => ({ topic, partition: index % partitions, value })),
      )
      this.#acknowledged.push(...stored.map((place, index) => recordText(place, values[index])))
      await pause(roundPauseMs)
    }
  }

  async #consume({ client, root }: Stage): Promise<void> {
    const options = optionsFor(root, "consumer", { group: "load", topics: [topic], from: "earliest" })
    for await (const record of client.consumer(options)) this.#consumed.add(recordText(record, record.value))
  }

  async #untilConsumed(count: number): Promise<void> {
    await waitFor(
      `the load has consumed ${count} records`,
      () => this.#failure !== undefined || this.#consumed.size >= count,
    )
    expect(this.#failure === undefined, `the client of the release has failed: ${this.#failure}`)
  }

  advance(): Promise<void> {
    return this.#untilConsumed(this.#acknowledged.length + stepRecords)
  }

  /** Stops producing, and waits until all records are consumed. */
  async stop(): Promise<void> {
    this.#isProducing = false
    await this.#producing
    await this.#untilConsumed(this.#acknowledged.length)
  }

  /** Returns the number of acknowledged records. Call it after `stop`. */
  async expectStored(stage: Stage): Promise<number> {
    const stored = new Set((await stage.read(topic)).map((record) => recordText(record, record.value)))
    const lost = this.#acknowledged.filter((each) => !stored.has(each))
    expect(lost.length === 0, `${lost.length} acknowledged records are lost, such as ${lost[0]}`)
    expectEqual(stored.size, this.#acknowledged.length, "stored records of the load")
    expectEqual(
      [...this.#consumed].filter((each) => !stored.has(each)),
      [],
      "consumed records that are not stored",
    )
    return stored.size
  }
}
