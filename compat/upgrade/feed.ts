/** Sends numbered records to a topic while the nodes are upgraded, and waits for the programs that read them. */
import { setTimeout as pause } from "node:timers/promises"
import type { Client, ConsumerRecord, Producer } from "ottla/client"
import { expect, expectEqual } from "../work.js"
import { numbered, type Stage, succeeded, waitFor } from "./stage.js"

/** A program that runs during an upgrade. */
export interface Load {
  /** Waits until it has processed records that are sent after this call. */
  advance(): Promise<void>
  /** Ends its input, and waits until it has processed all of that. */
  stop(): Promise<void>
  /** Checks the results with the client of `stage`, and returns their count in words. Call it after `stop`. */
  expectKept(stage: Stage): Promise<string>
}

export interface Pace {
  readonly roundRecords: number
  readonly roundPauseMs: number
}

/** Returns how many records of the feed a program has processed. */
export type Progress = () => number | Promise<number>

export const partitions = 6
/** So many rounds are sent and processed with each mix of versions. */
const stepRounds = 20
/** For programs that need more time for a record than a consumer. */
const slowPace: Pace = { roundRecords: 12, roundPauseMs: 100 }

export const recordText = (
  { partition, offset }: Pick<ConsumerRecord, "partition" | "offset">,
  value: unknown,
): string => `${partition}@${offset}=${value}`

export class Feed {
  /** As `recordText`, in the order of sending. */
  readonly acknowledged: string[] = []
  readonly #producing: Promise<void>
  #isProducing = true
  #failure: string | undefined

  private constructor(
    producer: Producer,
    readonly topic: string,
    private readonly pace: Pace,
  ) {
    this.#producing = this.watch("the producer", this.#produce(producer))
  }

  /** Creates the topic. The feed ends at the latest with `client`. */
  static async start(client: Client, topic: string, pace: Pace = slowPace): Promise<Feed> {
    succeeded(await client.admin().createTopics([{ name: topic, partitions }]))
    return new Feed(client.producer(), topic, pace)
  }

  async #produce(producer: Producer): Promise<void> {
    const { topic, pace } = this
    for (let round = 0; this.#isProducing; round++) {
      const values = numbered(pace.roundRecords, `${round}-`)
      const stored = await producer.sendAll(
        values.map((value, index) => ({ topic, partition: index % partitions, value })),
      )
      this.acknowledged.push(...stored.map((place, index) => recordText(place, values[index])))
      await pause(pace.roundPauseMs)
    }
  }

  /** A failure of `work` fails the present or next wait. The result does not reject. */
  async watch(name: string, work: Promise<unknown>): Promise<void> {
    await work.catch((error: unknown) => {
      this.#failure ??= `${name} of ${this.topic} has failed: ${error}`
    })
  }

  async #until(progress: Progress, count: number): Promise<void> {
    await waitFor(
      `${count} records of ${this.topic} are processed`,
      async () => this.#failure !== undefined || (await progress()) >= count,
    )
    expect(this.#failure === undefined, this.#failure!)
  }

  advance(progress: Progress): Promise<void> {
    return this.#until(progress, this.acknowledged.length + stepRounds * this.pace.roundRecords)
  }

  /** Stops producing, and waits until all records are processed. */
  async stop(progress: Progress): Promise<void> {
    this.#isProducing = false
    await this.#producing
    await this.#until(progress, this.acknowledged.length)
  }

  /** Expects each acknowledged record exactly once, and no other. */
  expectAll(found: readonly string[], what: string): void {
    const present = new Set(found)
    const lost = this.acknowledged.filter((each) => !present.has(each))
    expect(lost.length === 0, `${what}: ${lost.length} acknowledged records are missing, such as ${lost[0]}`)
    expectEqual(found.length, this.acknowledged.length, `the number of ${what}`)
  }

  /** Counts the committed records of a topic with results. It ends with `client`. */
  countOf(client: Client, topic: string): Progress {
    let count = 0
    const read = async (): Promise<void> => {
      for await (const _ of client.consumer({ topics: [topic], from: "earliest" })) count++
    }
    void this.watch(`the reader of the results in ${topic}`, read())
    return () => count
  }
}

export const textsOf = (records: readonly ConsumerRecord[]): string[] =>
  records.map((record) => recordText(record, record.value))
