/**
 * `npm run compat -- streams-kill-loop --rounds 100`: three processes of `ottla/streams` count words with exactly-once,
 * while they and the broker are killed with kill -9.
 *
 * Input arrives all the time. The committed counts of every word must be 1, 2, 3 and so on, up to the number of times
 * that it was written.
 */
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { Client } from "../src/client/index.js"
import type { StreamsConfig } from "../src/streams/index.js"
import { RunningTool } from "../verify/harness/running-tool.js"
import { positive } from "./options.js"
import { SeededRandom } from "./random.js"
import { RestartableBroker } from "./restartable-broker.js"
import { expect, expectEqual, start, temporaryDirectory } from "./work.js"

const program = fileURLToPath(new URL("streams-kill-loop-app.js", import.meta.url))
const partitions = 3
const wordCount = 2_000
const wordsPerLine = 5
const linesPerSend = 5
const sendEveryMs = 20
const sessionTimeoutMs = 3_000
const countedWithinMs = 120_000

const brokerSettings = {
  "offsets.topic.replication.factor": "1",
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "2",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
  "group.initial.rebalance.delay.ms": "0",
  "group.min.session.timeout.ms": String(sessionTimeoutMs),
  "group.streams.min.session.timeout.ms": String(sessionTimeoutMs),
  "group.streams.min.heartbeat.interval.ms": "500",
  "group.streams.heartbeat.interval.ms": "500",
  // Changelogs are compacted during the run.
  "log.roll.ms": "10000",
  "log.cleaner.backoff.ms": "2000",
}

class Application {
  process!: RunningTool

  constructor(private readonly options: StreamsConfig) {
    this.start()
  }

  start(): void {
    this.process = new RunningTool("an application", start(process.execPath, [program, JSON.stringify(this.options)]))
  }

  get report(): string {
    return `${this.options.clientId}:\n${this.process.lastLines}`
  }

  async end(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    this.process.expectAlive()
    const code = await this.process.end(signal)
    expect(!code, `a process ended with the code ${code}, ${this.report}`)
  }
}

/** Writes words and reads their counts. */
class Words {
  readonly written = new Map<string, number>()
  readonly counts = new Map<string, number>()
  total = 0
  counted = 0
  isWriting = true
  isReading = true

  constructor(private readonly client: Client) {}

  async write(random: SeededRandom): Promise<void> {
    const producer = this.client.producer()
    const line = () => {
      const words = Array.from({ length: wordsPerLine }, () => `w${random.int(1 + random.int(wordCount))}`)
      for (const word of words) this.written.set(word, (this.written.get(word) ?? 0) + 1)
      this.total += words.length
      return { topic: "lines", partition: random.int(partitions), value: words.join(" ") }
    }
    while (this.isWriting)
      await Promise.all([producer.sendAll(Array.from({ length: linesPerSend }, line)), sleep(sendEveryMs)])
  }

  /** Errors: throws if a count is missing or repeated. */
  async read(): Promise<void> {
    const consumer = this.client.consumer({ topics: ["counts"], from: "earliest", isolationLevel: "read_committed" })
    for (;;) {
      const records = await consumer.poll({ timeout: 1_000 })
      if (records.length === 0 && !this.isReading) return
      for (const { key, value } of records) {
        const next = (this.counts.get(String(key)) ?? 0) + 1
        expectEqual(Number(value!.readBigInt64BE()), next, `the next count of ${key}`)
        this.counts.set(String(key), next)
        this.counted += 1
      }
    }
  }
}

export async function streamsKillLoop(options: Readonly<Record<string, string>>): Promise<boolean> {
  const rounds = positive(options, "rounds", 6)
  const seed = positive(options, "seed", Date.now() % 1_000_000_007)
  const against = options.against === "kafka" ? "kafka" : "ottla"
  const random = new SeededRandom(seed)
  const groupProtocol = (options.protocol ?? (seed % 2 === 0 ? "streams" : "classic")) as "streams" | "classic"
  const say = (text: string) => process.stdout.write(`streams-kill-loop: ${text}\n`)
  say(`${rounds} rounds, seed ${seed}, ${against}, ${groupProtocol} protocol`)
  const startedMs = Date.now()
  const seconds = () => ((Date.now() - startedMs) / 1000).toFixed(0)
  const directory = temporaryDirectory("streams")
  const broker = await RestartableBroker.start({ against, brokerSettings })
  return broker.during(async () => {
    const { bootstrap } = broker
    const client = new Client({ bootstrap, logger: {} })
    await client.admin().createTopics(["lines", "counts"].map((name) => ({ name, partitions })))
    const common = { group: "words", bootstrap, groupProtocol, sessionTimeout: sessionTimeoutMs, standbyReplicas: 1 }
    const applications = (
      [
        { clientId: "disk", state: "disk", stateDir: join(directory, "disk") },
        { clientId: "snapshots", stateDir: join(directory, "snapshots") },
        { clientId: "memory" },
      ] as const
    ).map((own) => new Application({ ...common, ...own, producer: { transactionTimeout: sessionTimeoutMs } }))
    const words = new Words(client)
    const [writing, reading] = [words.write(new SeededRandom(seed + 1)), words.read()]
    const working = Promise.all([writing, reading])
    const pause = (ms: number) => Promise.race([sleep(ms), working])
    const catchUp = async () => {
      const { total } = words
      for (const endMs = Date.now() + countedWithinMs; words.counted < total; await pause(20)) {
        for (const application of applications) application.process.expectAlive()
        const reports = () => applications.map(({ report }) => report).join("\n")
        if (Date.now() > endMs) throw new Error(`only ${words.counted} of ${total} words are counted\n${reports()}`)
      }
    }
    let brokerKills = 0
    for (let round = 1; round <= rounds; round++) {
      // In the other rounds, processes may still start or restore.
      if (round === 1 || random.int(3) > 0) await catchUp()
      await pause(random.int(2_000))
      if (random.int(6) === 0) {
        brokerKills += 1
        await broker.killAndStart()
      } else {
        const application = applications[random.int(applications.length)]!
        await application.end("SIGKILL")
        application.start()
      }
      if (round % 10 === 0) say(`${round} rounds, ${words.counted} counts, ${seconds()} s`)
    }
    await catchUp()
    words.isWriting = false
    await writing
    await catchUp()
    await Promise.all(applications.map((application) => application.end("SIGTERM")))
    words.isReading = false
    await reading
    await client.close()
    for (const [word, count] of words.written) expectEqual(words.counts.get(word), count, `the last count of ${word}`)
    expectEqual(words.counted, words.total, "the number of counts")
    const kills = `${rounds - brokerKills} kills of a process, ${brokerKills} of the broker`
    say(`${kills}: ${words.counted} counts of ${words.counts.size} words exactly once, ${seconds()} s`)
    return true
  })
}
