/**
 * `npm run compat -- java-streams-kill-loop --kills 20`: Kafka Streams counts words with `exactly_once_v2` while its
 * instances and the broker are killed with kill -9.
 *
 * Each word makes the application write the next count of that word. At the end the committed counts of every word must
 * be 1, 2, 3 and so on up to the number of times that it was written.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import { parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { startKafkaTool } from "../kafka.js"
import { positive } from "../options.js"
import { SeededRandom } from "../random.js"
import { RestartableBroker } from "../restartable-broker.js"
import type { RunningTool } from "../../verify/harness/running-tool.js"
import { expectEqual, temporaryDirectory } from "../work.js"
import { committedOffset, committedRecords } from "./committed.js"

/** The example has fixed topic names. */
const inputTopic = "streams-plaintext-input"
const outputTopic = "streams-wordcount-output"
const partitions = 2
const instances = 2
const application = "word-count"
const words = ["all", "streams", "lead", "to", "kafka"]
const linesPerKill = 1000
const progressWithinMs = 180_000

const brokerSettings = { "offsets.topic.replication.factor": "1", "group.initial.rebalance.delay.ms": "0" }

async function startInstance(directory: string, bootstrap: string, index: number): Promise<RunningTool> {
  const state = join(directory, `state-${index}`)
  mkdirSync(state, { recursive: true })
  const config = join(directory, `${index}.properties`)
  writeFileSync(
    config,
    `bootstrap.servers=${bootstrap}
application.id=${application}
state.dir=${state}
processing.guarantee=exactly_once_v2
session.timeout.ms=6000
heartbeat.interval.ms=1000
producer.transaction.timeout.ms=5000
`,
  )
  return startKafkaTool("streams-wordcount", [config])
}

/**
 * Waits until every word has its expected count, and returns how many counts were written. Errors: throws if a
 * committed count is missing or repeated.
 */
async function finalCounts(bootstrap: string, expected: ReadonlyMap<string, number>): Promise<number> {
  let deadlineMs = Date.now() + progressWithinMs
  for (let before = 0; ;) {
    const read = await committedRecords(bootstrap, outputTopic, partitions, { valueDeserializer: "LongDeserializer" })
    const records = read.flat()
    if (records.length > before) deadlineMs = Date.now() + progressWithinMs
    before = records.length
    const counts = new Map<string, number>()
    for (const { key, value } of records) {
      const next = (counts.get(key) ?? 0) + 1
      expectEqual(Number(value), next, `the next count of "${key}"`)
      counts.set(key, next)
    }
    const [found, wanted] = [[...counts].sort(), [...expected].sort()]
    if (Date.now() > deadlineMs || JSON.stringify(found) === JSON.stringify(wanted)) {
      expectEqual(found, wanted, "the last counts")
      return records.length
    }
  }
}

export async function javaStreamsKillLoop(options: Readonly<Record<string, string>>): Promise<boolean> {
  const kills = positive(options, "kills", 20)
  const seed = positive(options, "seed", Date.now() % 1_000_000_007)
  const against = options.against === "kafka" ? "kafka" : "ottla"
  const random = new SeededRandom(seed)
  process.stdout.write(`java-streams-kill-loop: ${kills} kills, seed ${seed}, ${against}\n`)
  const directory = temporaryDirectory("streams")
  const startedMs = Date.now()
  const broker = await RestartableBroker.start({ against, brokerSettings })
  return broker.during(async () => {
    const address = parseAddress(broker.bootstrap)
    const expected = new Map<string, number>()
    const withClient = async <T>(use: (client: WireClient) => Promise<T>): Promise<T> => {
      const client = await WireClient.connect(address)
      return use(client).finally(() => client.close())
    }
    const write = () =>
      withClient(async (client) => {
        for (let partition = 0; partition < partitions; partition++) {
          const records = Array.from({ length: linesPerKill }, (_, i) => {
            const line = words.slice(0, 1 + (i % words.length))
            for (const word of line) expected.set(word, (expected.get(word) ?? 0) + 1)
            return { value: Buffer.from(line.join(" ")) }
          })
          await client.produceToLeader(inputTopic, partition, buildBatch({ records, timestamp: Date.now() }))
        }
      })
    /** The number of lines whose counts are committed. */
    const counted = () =>
      withClient(async (client) => {
        let sum = 0
        for (let partition = 0; partition < partitions; partition++)
          sum += Math.max(0, await committedOffset(client, application, inputTopic, partition))
        return sum
      })

    await withClient(async (client) => {
      for (const topic of [inputTopic, outputTopic]) await client.createTopic(topic, partitions)
    })
    const running: RunningTool[] = []
    for (let index = 0; index < instances; index++)
      running.push(await startInstance(directory, broker.bootstrap, index))
    let brokerKills = 0
    let before = 0
    for (let kill = 1; kill <= kills; kill++) {
      await write()
      const index = random.int(instances)
      await running[index]!.until("more lines are counted", async () => (await counted()) > before, progressWithinMs)
      await new Promise((resolve) => setTimeout(resolve, random.int(300)))
      before = await counted()
      if (random.int(3) === 0) {
        brokerKills += 1
        await broker.killAndStart()
      } else {
        await running[index]!.kill()
        running[index] = await startInstance(directory, broker.bootstrap, index)
      }
      const seconds = ((Date.now() - startedMs) / 1000).toFixed(0)
      if (kill % 5 === 0) process.stdout.write(`java-streams-kill-loop: ${kill} kills, ${before} lines, ${seconds} s\n`)
    }
    const counts = await finalCounts(broker.bootstrap, expected)
    for (const instance of running) await instance.stop()
    process.stdout.write(
      `${kills - brokerKills} kills of an instance, ${brokerKills} of the broker: ${counts} counts exactly once\n`,
    )
    return true
  })
}
