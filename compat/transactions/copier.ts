/**
 * `npm run compat -- copier-kill-loop --kills 40`: Kafka's transactional message copier copies a topic while it and the
 * broker are killed with kill -9.
 *
 * One copier for each partition writes the records and its position in one transaction, and aborts a third of them. At
 * the end a consumer of committed records must read every record exactly once and in order.
 */
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { until } from "../../verify/harness/until.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { startKafkaTool } from "../kafka.js"
import { positive } from "../options.js"
import { SeededRandom } from "../random.js"
import { RestartableBroker } from "../restartable-broker.js"
import type { RunningTool } from "../../verify/harness/running-tool.js"
import { expect, expectEqual } from "../work.js"
import { committedRecords } from "./committed.js"

const inputTopic = "copied-from"
const outputTopic = "copied-to"
const partitions = 2
const recordsPerKill = 1500
const recordsPerTransaction = 20
const transactionTimeoutMs = 10_000
const errorsMax = 20

const brokerSettings = {
  "offsets.topic.replication.factor": "1",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
}

/** Runs the copier of one partition again and again, until it has copied everything. */
class Copier {
  kills = 0
  /** The last lines of copiers that ended with an error. */
  readonly errors: string[] = []
  #tool: RunningTool | undefined
  #isCopying = false
  #isInputComplete = false
  readonly #finished: Promise<void>

  constructor(
    private readonly bootstrap: string,
    readonly partition: number,
  ) {
    this.#finished = this.#run()
    // The error is thrown when `finish` waits for it.
    this.#finished.catch(() => {})
  }

  async #run(): Promise<void> {
    for (let isLast = false; !isLast;) {
      // A copier reads up to the end that the partition has when the copier starts.
      const isInputComplete = this.#isInputComplete
      const killsBefore = this.kills
      const tool = await startKafkaTool("transactional-message-copier", [
        ...["--broker-list", this.bootstrap, "--input-topic", inputTopic, "--output-topic", outputTopic],
        ...["--input-partition", String(this.partition), "--consumer-group", "copiers"],
        ...["--transactional-id", `copier-${this.partition}`, "--transaction-size", String(recordsPerTransaction)],
        // A copier that starts again first waits for its position, until the transaction of its predecessor has ended.
        ...["--transaction-timeout", String(transactionTimeoutMs)],
        "--enable-random-aborts",
      ])
      tool.onLine((line) => {
        if (/"totalProcessed":[1-9]/.test(line)) this.#isCopying = true
      })
      this.#tool = tool
      const code = await tool.ended()
      this.#isCopying = false
      if (code !== 0 && this.kills === killsBefore) {
        this.errors.push(tool.output.split("\n").findLast((line) => line.includes("unexpected error")) ?? tool.output)
        expect(this.errors.length <= errorsMax, `copiers end with errors again and again: ${this.errors.at(-1)}`)
      }
      isLast = code === 0 && isInputComplete
    }
  }

  /** Resolves when the current process has committed a transaction. */
  async copies(): Promise<void> {
    const state = (): string => this.#tool?.lastLines ?? ""
    await until(`partition ${this.partition} is copied`, () => this.#isCopying, { everyMs: 10, state })
  }

  async kill(): Promise<void> {
    this.kills += 1
    await this.#tool!.kill()
  }

  async finish(): Promise<void> {
    this.#isInputComplete = true
    await this.#finished
  }
}

export async function copierKillLoop(options: Readonly<Record<string, string>>): Promise<boolean> {
  const kills = positive(options, "kills", 40)
  const seed = positive(options, "seed", Date.now() % 1_000_000_007)
  const against = options.against === "kafka" ? "kafka" : "ottla"
  const random = new SeededRandom(seed)
  process.stdout.write(`copier-kill-loop: ${kills} kills, seed ${seed}, ${against}\n`)
  const broker = await RestartableBroker.start({ against, brokerSettings })
  const startedMs = Date.now()
  return broker.during(async () => {
    const address = parseAddress(broker.bootstrap)
    let written = 0
    const write = async () => {
      const client = await WireClient.connect(address)
      const records = Array.from({ length: recordsPerKill }, (_, i) => ({ value: Buffer.from(String(written + i)) }))
      for (let partition = 0; partition < partitions; partition++)
        await client.produceToLeader(inputTopic, partition, buildBatch({ records, timestamp: Date.now() }))
      written += recordsPerKill
      client.close()
    }
    const client = await WireClient.connect(address)
    for (const topic of [inputTopic, outputTopic]) await client.createTopic(topic, partitions)
    client.close()
    await write()
    const copiers = Array.from({ length: partitions }, (_, partition) => new Copier(broker.bootstrap, partition))
    let brokerKills = 0
    for (let kill = 1; kill <= kills; kill++) {
      await write()
      const copier = copiers[random.int(partitions)]!
      await copier.copies()
      await new Promise((resolve) => setTimeout(resolve, random.int(300)))
      const killed = random.int(4)
      if (killed < 3) await copier.kill()
      if (killed > 1) {
        brokerKills += 1
        await broker.killAndStart()
      }
      const seconds = ((Date.now() - startedMs) / 1000).toFixed(0)
      if (kill % 5 === 0) process.stdout.write(`copier-kill-loop: ${kill} kills, ${seconds} s\n`)
    }
    for (const copier of copiers) await copier.finish()

    const committed = await committedRecords(broker.bootstrap, outputTopic, partitions)
    for (const [partition, records] of committed.entries()) {
      const wrong = records.findIndex(({ value }, index) => value !== String(index))
      expect(wrong < 0, `partition ${partition}: record ${wrong} of the copy is ${records[wrong]?.value}`)
      expectEqual(records.length, written, `partition ${partition}: copied records`)
    }
    const errors = copiers.flatMap((copier) => copier.errors)
    process.stdout.write(
      `${copiers.reduce((sum, copier) => sum + copier.kills, 0)} kills of a copier, ${brokerKills} of the broker: ` +
        `${written * partitions} records exactly once, ${errors.length} copiers ended with an error\n`,
    )
    for (const error of errors) process.stdout.write(`  ${error}\n`)
    return true
  })
}
