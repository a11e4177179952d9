/** Uses up the budget of producer entries, and checks that refused clients lose and repeat no record. */
import { createRequire } from "node:module"
import { join } from "node:path"
import type { WireClient } from "../../src/core/net/wire-client.js"
import { batchOf, produceRequest } from "../../src/programs/node/fixtures/broker-world.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { ownProgram } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import { kafkaTool } from "../kafka.js"
import { expect, expectEqual, npmPackages, runOk } from "../work.js"
import { budgetFigure, type LimitedNodes } from "./limited-nodes.js"

const firstLeakedId = 1_000_000

const setExpiration = ({ bootstrap }: LimitedNodes, value: string): Promise<string> =>
  runOk(process.execPath, [
    ownProgram,
    "config",
    "set",
    "broker",
    `producer.id.expiration.ms=${value}`,
    "--bootstrap",
    bootstrap,
  ])

/** Whether a partition has stored the record of a new producer. */
async function leak(connection: WireClient, number: number, partitions: number): Promise<boolean> {
  const records = batchOf(["leak"], {
    producerId: firstLeakedId + number,
    producerEpoch: 0,
    baseSequence: 0,
    timestamp: Date.now(),
  })
  const request = produceRequest(records)
  const topicData = [
    { ...request.topicData[0]!, partitionData: Array.from({ length: partitions }, (_, index) => ({ index, records })) },
  ]
  const { responses } = await connection.send(produce, 12, { ...request, topicData }, `leak-${number}`)
  return responses[0]!.partitionResponses.some(({ errorCode }) => errorCode === 0)
}

export async function leakedProducers(nodes: LimitedNodes): Promise<string> {
  const broker = await nodes.createTopic(20)
  const connections = await Promise.all(nodes.brokers.map(({ port }) => nodes.connect(port)))
  for (let first = 0; first < 15_000; first += 50)
    await Promise.all(
      connections.flatMap((connection) =>
        Array.from({ length: 50 }, (_, index) => leak(connection, first + index, 20)),
      ),
    )
  await broker.printed(/refused.*producer-entries.*leak-/)
  await nodes.client.producer().send({ topic: "t", value: "another client" })
  const [used, limit] = [
    await budgetFigure(broker, "used", "producer-entries"),
    await budgetFigure(broker, "limit", "producer-entries"),
  ]
  expect(used <= limit, `${used} of ${limit} entries`)
  const heapMiB = (await budgetFigure(broker, "used", "heap")) >> 20
  await setExpiration(nodes, "1s")
  const sinceMs = performance.now()
  await until("the client is accepted again", () => leak(connections[nodes.brokers.indexOf(broker)]!, 15_000, 20))
  return `300000 entries tried, ${used} of ${limit} kept, heap ${heapMiB} of 128 MiB, another client writes; the remedy took ${Math.round(performance.now() - sinceMs)} ms`
}

const clients: Readonly<Record<string, (nodes: LimitedNodes, values: string[]) => Promise<unknown>>> = {
  Java: ({ bootstrap }, values) =>
    kafkaTool(
      "kafka-console-producer",
      ["--bootstrap-server", bootstrap, "--topic", "t", "--batch-size", "500", "--message-send-max-retries", "1000"],
      { input: values.join("\n") },
    ),
  librdkafka: ({ bootstrap }, values) =>
    runOk("kcat", ["-P", "-b", bootstrap, "-t", "t", "-X", "enable.idempotence=true", "-X", "batch.num.messages=20"], {
      input: values.join("\n"),
    }),
  async kafkajs({ bootstrap }, values) {
    const { Kafka } = createRequire(
      join(await npmPackages("npm", ["kafkajs@2.2.4", "@platformatic/kafka@2.20.0"]), "package.json"),
    )("kafkajs")
    const producer = new Kafka({ brokers: bootstrap.split(","), logLevel: 0 }).producer({
      idempotent: true,
      retry: { retries: 100 },
    })
    await producer.connect()
    for (const value of values) await producer.send({ topic: "t", messages: [{ value }] })
    await producer.disconnect()
  },
  Ottla({ client }, values) {
    const producer = client.producer({ batchBytes: 500 })
    return Promise.all(values.map((value) => producer.send({ topic: "t", value })))
  },
}

/** The budget has one entry. */
export async function refusedClients(nodes: LimitedNodes): Promise<string> {
  const broker = await nodes.createTopic(1)
  const refusals = (): Promise<number> => budgetFigure(broker, "refused_total", "producer-entries")
  const sent: string[] = []
  for (const [name, send] of Object.entries(clients)) {
    await setExpiration(nodes, "1d")
    await leak(await nodes.connect(broker.port), sent.length, 1)
    const before = await refusals()
    const values = Array.from({ length: 200 }, (_, index) => `${name}-${index}`)
    const refused = until(`${name} is refused`, async () => (await refusals()) > before)
    await Promise.all([send(nodes, values), refused.then(() => setExpiration(nodes, "3s"))])
    sent.push(...values)
  }
  const read = await runOk("kcat", ["-C", "-b", nodes.bootstrap, "-t", "t", "-o", "beginning", "-e"])
  expectEqual(read.replaceAll("leak\n", "").trim(), sent.join("\n"), "records")
  return `${Object.keys(clients).join(", ")} were refused, then stored ${sent.length} records once and in order`
}
