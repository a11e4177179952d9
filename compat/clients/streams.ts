/**
 * Tests the word count example of Kafka Streams with at-least-once processing. It is stopped and started again in
 * another directory, and must continue from its changelog topic.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import type { Check } from "../check.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { kafkaVersion, startKafkaTool } from "../kafka.js"
import { temporaryDirectory } from "../work.js"

/** The example has fixed topic names. */
const inputTopic = "streams-plaintext-input"
const outputTopic = "streams-wordcount-output"
const partitions = 2
const linesPerStep = 300

export const streamsWordCount: Check = {
  name: "streams-word-count",
  about: `Kafka Streams ${kafkaVersion}, at least once`,
  async run(context) {
    // The topics may contain records of earlier runs, so the application id and the words are unique to this run.
    const application = context.topic("word-count").toLowerCase()
    const directory = temporaryDirectory("streams")
    const client = await WireClient.connect(context)
    // The example splits lines at all characters except letters, digits and underscores.
    const suffix = application.replaceAll("-", "_")
    const words = ["all", "streams", "lead", "to", "kafka"].map((word) => `${word}_${suffix}`)
    const expected = new Map<string, number>()
    let written = 0
    const write = async () => {
      for (let partition = 0; partition < partitions; partition++) {
        const records = Array.from({ length: linesPerStep / partitions }, () => {
          const line = words.slice(0, 1 + (written++ % words.length))
          for (const word of line) expected.set(word, (expected.get(word) ?? 0) + 1)
          return { value: Buffer.from(line.join(" ")) }
        })
        const batch = buildBatch({ records, timestamp: Date.now() })
        await client.produceToLeader(inputTopic, partition, batch)
      }
    }
    const counts = async () => {
      const found = new Map<string, number>()
      for (let partition = 0; partition < partitions; partition++) {
        for await (const { key, value } of client.readPartition(outputTopic, partition))
          if (expected.has(String(key))) found.set(String(key), Number(value!.readBigInt64BE(0)))
      }
      return [...found].sort()
    }
    const isCounted = async () => JSON.stringify(await counts()) === JSON.stringify([...expected].sort())
    const start = (run: string) => {
      const state = join(directory, run)
      mkdirSync(state)
      const config = join(directory, `${run}.properties`)
      writeFileSync(
        config,
        `bootstrap.servers=${context.bootstrap}
application.id=${application}
state.dir=${state}
commit.interval.ms=500
num.stream.threads=2
session.timeout.ms=6000
heartbeat.interval.ms=1000
`,
      )
      return startKafkaTool("streams-wordcount", [config])
    }
    await client.createTopic(inputTopic, partitions)
    await client.createTopic(outputTopic, partitions)
    await write()
    let streams = await start("first")
    try {
      await streams.until("the first words are counted", isCounted)
      await write()
      await streams.until("more words are counted", isCounted)
      await streams.stop()
      await write()
      // The second start has an empty state directory, so the earlier counts exist only in the changelog topic.
      streams = await start("second")
      await streams.until("the words written while it was stopped are counted", isCounted)
      await streams.stop()
    } finally {
      if (streams.isAlive) await streams.kill()
      client.close()
    }
    return `${[...expected.values()].reduce((sum, count) => sum + count, 0)} words`
  },
}
