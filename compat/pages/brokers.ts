/** Prepares three nodes of Ottla or of Apache Kafka. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { formatProperties } from "../../src/core/config/properties.js"
import { Cluster, type Launch, type NodeProcess } from "../../verify/harness/cluster.js"
import { KafkaProcess, kafkaRoles, threeReplicas, untilResponds } from "../../verify/harness/kafka-process.js"
import type { CheckContext } from "../check.js"
import { jars, javaOptions } from "../kafka.js"

const clusterId = "cGFnZXMtb2Ytb25lLWtleQ"
const settings = { "transaction.state.log.num.partitions": "3" }

const launchKafka: Launch<KafkaProcess> = async ({ port, dataDirectory, settings }) => {
  const kafka = { jars: await jars(), javaOptions, config: `${dataDirectory}.properties` }
  if (!existsSync(dataDirectory)) {
    mkdirSync(dirname(dataDirectory), { recursive: true })
    const all = { ...kafkaRoles, ...threeReplicas, ...settings, "log.dirs": dataDirectory }
    writeFileSync(kafka.config, formatProperties(all))
    await KafkaProcess.format(kafka, clusterId)
  }
  const process = new KafkaProcess(kafka, port)
  await untilResponds(process)
  return process
}

/** Errors: Skip, at the start. */
export const threeBrokers = (against: CheckContext["against"]): Promise<Cluster<NodeProcess>> =>
  against === "kafka" ? Cluster.of<NodeProcess>(launchKafka, { settings }) : Cluster.create({ settings })
