/** Prepares three nodes of Ottla or of Apache Kafka with the same settings. Each is broker and controller. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { formatProperties } from "../../src/core/config/properties.js"
import { BrokerProcess, type Settings } from "../../verify/harness/broker-process.js"
import { KafkaProcess, untilResponds, type Voter, voterSettings } from "../../verify/harness/kafka-process.js"
import type { RunningTool } from "../../verify/harness/running-tool.js"
import type { CheckContext } from "../check.js"
import { jars, javaOptions } from "../kafka.js"
import { freePort, temporaryDirectory } from "../work.js"

const clusterId = "cGFnZXMtb2Ytb25lLWtleQ"
const replicated: Settings = {
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
  "transaction.state.log.num.partitions": "3",
}

export interface Broker {
  readonly address: string
  /** The first node becomes ready only when a second one runs. */
  start(): Promise<void>
  kill(): Promise<void>
}

async function prepare(against: CheckContext["against"], own: Voter, voters: readonly Voter[]): Promise<Broker> {
  const folder = temporaryDirectory("pages")
  const [dataDirectory, config] = [join(folder, "data"), join(folder, "kafka.properties")]
  const settings = { ...voterSettings(own, voters), ...replicated }
  const kafka = against === "kafka" ? { jars: await jars(), javaOptions, config } : undefined
  if (kafka !== undefined) {
    writeFileSync(config, formatProperties({ ...settings, "log.dirs": dataDirectory }))
    await KafkaProcess.format(kafka, clusterId)
  }
  let running: RunningTool | undefined
  return {
    address: `127.0.0.1:${own.port}`,
    async start() {
      if (kafka === undefined) running = await BrokerProcess.start({ port: own.port, dataDirectory, settings })
      else await untilResponds((running = new KafkaProcess(kafka, own.port)))
    },
    kill: async () => running?.kill(),
  }
}

/** In the order of their ids, which begin at 1. Errors: Skip. */
export async function threeBrokers(against: CheckContext["against"]): Promise<Broker[]> {
  const voters: Voter[] = []
  for (const nodeId of [1, 2, 3]) voters.push({ nodeId, port: await freePort(), controllerPort: await freePort() })
  return Promise.all(voters.map((own) => prepare(against, own, voters)))
}
