/** Tests that Apache Kafka continues on a directory of Ottla with the settings of KIP-1191 and an unwritten letter. */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { Check } from "../check.js"
import { kafkaTool, kafkaVersion, startKafka } from "../kafka.js"
import { temporaryDirectory } from "../work.js"
import { alter, createTopics, expectLetters, groupSettings, jobs, letterTopic } from "./letter-steps.js"
import { rejectJob, topicSettings } from "./letter-steps.js"
import { shareSettings } from "./setup.js"

async function turn(
  side: "ottla" | "kafka",
  dataDirectory: string,
  steps: (client: Client, bootstrap: string) => Promise<void>,
): Promise<void> {
  const broker = await (side === "kafka"
    ? startKafka(dataDirectory, shareSettings)
    : BrokerProcess.start({ dataDirectory, settings: { "node.id": "1", ...shareSettings } }))
  const client = new Client({ bootstrap: broker.bootstrap, logger: {} })
  try {
    await steps(client, broker.bootstrap)
    await broker.stop()
  } finally {
    await client.close()
    if (broker.isAlive) await broker.kill()
  }
}

export const lettersDirectory: Check = {
  name: "share-letters-data-directory",
  about: `Apache Kafka ${kafkaVersion}: the dead letters of a share group continue on ottla, kafka, ottla`,
  needsBroker: false,
  async run() {
    const directory = join(temporaryDirectory("letters"), "data")
    mkdirSync(directory)
    await turn("ottla", directory, async (client, bootstrap) => {
      const admin = client.admin()
      await createTopics(admin, topicSettings)
      await alter(admin, "group", jobs, groupSettings)
      await alter(admin, "broker", "", { "errors.deadletterqueue.topic.name.prefix": "dlq" })
      await rejectJob(client, bootstrap, "written")
      await expectLetters(client, ["written"])
      await alter(admin, "topic", letterTopic, { "errors.deadletterqueue.group.enable": "false" })
      await rejectJob(client, bootstrap, "waiting")
      await kafkaTool("kafka-features", ["--bootstrap-server", bootstrap, "upgrade", "--feature", "share.version=2"])
    })
    await turn("kafka", directory, async (client, bootstrap) => {
      await expectLetters(client, ["written"])
      await alter(client.admin(), "topic", letterTopic, topicSettings)
      await rejectJob(client, bootstrap, "on kafka")
      await expectLetters(client, ["written", "waiting", "on kafka"])
    })
    await turn("ottla", directory, async (client, bootstrap) => {
      await rejectJob(client, bootstrap, "back")
      await expectLetters(client, ["written", "waiting", "on kafka", "back"])
    })
    return "Kafka has written the letter that waited in Ottla, and each has written a new one"
  },
}
