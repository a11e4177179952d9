/** Runs a word count of `ottla/streams` with Apache Kafka, with both group protocols. */
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { copy, wordCount } from "../../src/streams/runtime/fixtures/topologies.js"
import { Streams } from "../../src/streams/index.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { kafkaVersion, startKafka } from "../kafka.js"
import { expectEqual, temporaryDirectory } from "../work.js"

const words = ["red", "green", "blue", "black"]
const linesPerRound = 100

async function countWords(client: Client, bootstrap: string, groupProtocol: "classic" | "streams"): Promise<void> {
  const names = { lines: `lines-${groupProtocol}`, counts: `counts-${groupProtocol}` }
  await client.admin().createTopics(Object.values(names).map((name) => ({ name, partitions: 2 })))
  const producer = client.producer()
  const consumer = client.consumer({ topics: [names.counts], from: "earliest", isolationLevel: "read_committed" })
  const counts = new Map<string, number>()
  let sent = 0
  const round = async () => {
    const line = { topic: names.lines, value: words.join(" ") }
    await producer.sendAll(Array.from({ length: linesPerRound }, (_, index) => ({ ...line, partition: index % 2 })))
    sent += linesPerRound
    await until(`${groupProtocol}: ${sent} of each word`, async () => {
      for (const { key, value } of await consumer.poll({ timeout: 50 }))
        counts.set(String(key), Number(value!.readBigInt64BE()))
      return words.every((word) => (counts.get(word) ?? 0) >= sent)
    })
    expectEqual(
      [...counts.values()],
      words.map(() => sent),
      "the counts",
    )
  }
  const apps: Streams[] = []
  const start = async (topology = wordCount("totals", names)) => {
    const options = { group: groupProtocol, bootstrap, groupProtocol, standbyReplicas: 1 }
    const app = new Streams(topology, { ...options, applicationServer: `localhost:${apps.length + 1}` })
    apps.push(app)
    await app.start()
    return app
  }
  try {
    // The word count then has to replace the topology of the group.
    await (await start(copy((line) => line, { lines: names.lines, copies: names.counts }))).close()
    const first = await start()
    await round()
    const second = await start()
    await until("the tasks are shared", () => second.tasks.filter(({ task }) => task !== undefined).length === 2)
    await until("both owners are known", () => second.owners.length === 2)
    await round()
    await first.close()
    await round()
    expectEqual([second.processingGuarantee, second.groupProtocol], ["exactly_once", groupProtocol], "the features")
  } finally {
    await Promise.all(apps.map((app) => app.close()))
  }
}

export const streamsKafka: Check = {
  name: "streams-kafka",
  about: `ottla/streams, Apache Kafka ${kafkaVersion}`,
  needsBroker: false,
  async run() {
    const kafka = await startKafka(join(temporaryDirectory("streams"), "data"), {
      "group.initial.rebalance.delay.ms": "0",
      "offsets.topic.num.partitions": "3",
      "transaction.state.log.num.partitions": "3",
    })
    const client = new Client({ bootstrap: kafka.bootstrap })
    try {
      for (const protocol of ["classic", "streams"] as const) await countWords(client, kafka.bootstrap, protocol)
      return "exact counts with both group protocols, after a changed topology, a join and a leave"
    } finally {
      await client.close()
      await kafka.kill()
    }
  },
}
