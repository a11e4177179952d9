/**
 * Runs the same steps with the quotas of Ottla and of Apache Kafka, and compares the results. Both also get a separate
 * gateway, through which a user with a password stores a record.
 */
import assert from "node:assert/strict"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { createNodeEnv } from "../../src/core/env/node/index.js"
import { WireClient } from "../../src/core/net/wire-client.js"
import { produceRequest } from "../../src/programs/node/fixtures/broker-world.js"
import { alterClientQuotas } from "../../src/core/protocol/messages/alter-client-quotas.js"
import { createPartitions } from "../../src/core/protocol/messages/create-partitions.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { deleteTopics } from "../../src/core/protocol/messages/delete-topics.js"
import { describeClientQuotas } from "../../src/core/protocol/messages/describe-client-quotas.js"
import { fetch as fetchApi } from "../../src/core/protocol/messages/fetch.js"
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { Check } from "../check.js"
import { kafkaTool, startKafka } from "../kafka.js"
import { freePort, repository, start, temporaryDirectory } from "../work.js"

type Entity = Readonly<Record<string, string | null>>
type Change = readonly [Entity, string, number | null]

const bytesIn = "producer_byte_rate"
const changes: readonly Change[] = [
  ...[0, -1, 1.5, 1e19, 5].map((value): Change => [{ user: 'ä, "b"' }, bytesIn, value]),
  ...[2 ** 31, 0.5, 1000].map((value): Change => [{ ip: null }, "connection_creation_rate", value]),
  ...[{}, { user: "" }, { group: "g" }, { ip: "::1" }, { user: "u", "client-id": null }].map(
    (entity): Change => [entity as Entity, bytesIn, 1],
  ),
  [{ user: null, "client-id": "c" }, "request_percentage", 0.5],
  [{ user: "u" }, "connection_creation_rate", 1],
  [{ user: "u" }, "unknown", null],
  // The first has priority over the second.
  [{ user: "ANONYMOUS", "client-id": "free" }, bytesIn, 1e9],
  [{ "client-id": null }, bytesIn, 1000],
  [{ "client-id": "reader" }, "consumer_byte_rate", 1000],
  [{ "client-id": "busy" }, "request_percentage", 0.0001],
  [{ "client-id": "creator" }, "controller_mutation_rate", 0.01],
]

const part = (entityType: string, matchType: number, match: string | null = null) => ({ entityType, matchType, match })
const filters = [
  [],
  ...[0, 1, 2, 3].flatMap((matchType) => [[part("user", matchType)], [part("user", matchType, "u")]]),
  ...["", "group", "ip", "user", "client-id"].map((type) => [part("user", 2), part(type, 2)]),
]

/** The order of a list has no meaning in these responses. */
const sorted = (value: unknown): string =>
  JSON.stringify(value, (_, each) =>
    Array.isArray(each)
      ? each
          .map(sorted)
          .sort()
          .map((text) => JSON.parse(text))
      : each,
  )

async function observe(port: number): Promise<string[]> {
  const { network } = createNodeEnv({ json: false, native: false })
  const clients: WireClient[] = []
  const connect = async () => clients[clients.push(await WireClient.connect(network, { host: "127.0.0.1", port })) - 1]!
  const lines: string[] = []
  const note = (step: unknown, result: unknown) => lines.push(`${JSON.stringify(step)}: ${sorted(result)}`)
  const admin = await connect()
  for (const [names, key, value] of changes) {
    const entity = Object.entries(names).map(([entityType, entityName]) => ({ entityType, entityName }))
    const entries = [{ entity, ops: [{ key, value: value ?? 0, remove: value === null }] }]
    note([key, value], await admin.send(alterClientQuotas, 1, { entries, validateOnly: false }))
  }
  const topic = (name: string) => ({
    topics: [{ name, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 10_000,
  })
  await admin.send(createTopics, 7, topic("t"))
  // The tool takes long enough for Kafka's broker to apply the changes.
  const described = await kafkaTool("kafka-configs", [
    "--bootstrap-server",
    `127.0.0.1:${port}`,
    "--describe",
    "--entity-type",
    "clients",
  ])
  note("kafka-configs", described.split("\n"))
  for (const components of filters)
    for (const strict of [false, true])
      note([components, strict], await admin.send(describeClientQuotas, 1, { components, strict }))

  const noTopics = metadata.request.create({ topics: [] })
  const large = produceRequest("x".repeat(500_000))
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }]
  const steps: Record<string, (client: WireClient) => Promise<{ throttleTimeMs: number }>> = {
    "below the quota": (client) => client.send(produce, 12, large, "free"),
    "above the quota": (client) => client.send(produce, 12, large, "a"),
    "the same client id": (client) => client.send(produce, 12, produceRequest("x"), "a"),
    "another client id": (client) => client.send(produce, 12, produceRequest("x"), "b"),
    "acks=0": async (client) => {
      client.post(produce, 12, { ...large, acks: 0 }, "silent")
      return { throttleTimeMs: 0 }
    },
    fetch: (client) =>
      client.send(fetchApi, 12, fetchApi.request.create({ topics: [{ topic: "t", partitions } as never] }), "reader"),
    "first mutation": (client) => client.send(createTopics, 7, topic("a"), "creator"),
    "refused creation": (client) => client.send(createTopics, 7, topic("b"), "creator"),
    "refused partitions": (client) =>
      client.send(
        createPartitions,
        3,
        { topics: [{ name: "t", count: 3, assignments: null }], timeoutMs: 10_000, validateOnly: false },
        "creator",
      ),
    "refused deletion": (client) =>
      client.send(deleteTopics, 5, { topics: [], topicNames: ["a"], timeoutMs: 10_000 }, "creator"),
    "old version": (client) => client.send(createTopics, 5, topic("c"), "creator"),
  }
  const waits: Promise<[string, string]>[] = []
  for (const [name, step] of Object.entries(steps)) {
    const client = await connect()
    const answer = await step(client)
    note(name, {
      isThrottled: answer.throttleTimeMs > 0,
      errors: JSON.stringify(answer).match(/"errorCode":[1-9]\d*/g),
    })
    const next = client.send(metadata, 12, noTopics).then(
      () => "served",
      () => "closed",
    )
    waits.push(Promise.race([next, sleep(2000, "muted")]).then((result) => [name, result]))
  }
  for (const [name, result] of await Promise.all(waits)) note(name, result)
  note("request time", (await admin.send(metadata, 12, noTopics, "busy")).throttleTimeMs > 0)
  for (const client of clients) client.close()
  return lines
}

/** The statuses for the right password, a wrong one, and none. */
async function throughGateway(directory: string, port: number): Promise<number[]> {
  const properties = join(directory, "client.properties")
  writeFileSync(properties, `bootstrap.servers=127.0.0.1:${port}\nsecurity.protocol=SASL_PLAINTEXT\n`)
  const args = [join(repository, "dist/ottla.js"), "gateway", "--listen", "127.0.0.1:0", "--command-config", properties]
  const child = start(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] })
  try {
    const [url] = /http:[^,]+/.exec(String(await once(child.stdout!, "data", { signal: AbortSignal.timeout(30_000) })))!
    const store = async (login: string) => {
      const headers = { "content-type": "application/json", ...(login && { authorization: `Basic ${btoa(login)}` }) }
      return (await fetch(`${url}/topics/t/messages`, { method: "POST", headers, body: '{"valueText":"v"}' })).status
    }
    return await Promise.all(["alice:secret", "alice:wrong", ""].map(store))
  } finally {
    child.kill("SIGKILL")
  }
}

async function resultsOf(kind: "ottla" | "kafka"): Promise<string[]> {
  const directory = temporaryDirectory("quotas")
  const [port, saslPort, controllerPort] = [await freePort(), await freePort(), await freePort()]
  const advertised = `PLAINTEXT://127.0.0.1:${port},SASL://127.0.0.1:${saslPort}`
  const settings = {
    listeners: `${advertised},CONTROLLER://127.0.0.1:${controllerPort}`,
    "advertised.listeners": advertised,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": `1@127.0.0.1:${controllerPort}`,
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.sasl.plain.sasl.jaas.config":
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
    "authorizer.class.name": "",
    "ottla.http.listeners": "",
  }
  const dataDirectory = join(directory, "data")
  const broker = await (kind === "kafka"
    ? startKafka(dataDirectory, settings, { port })
    : BrokerProcess.start({ port, dataDirectory, settings }))
  try {
    const lines = await observe(port)
    assert.deepEqual(await throughGateway(directory, saslPort), [200, 401, 401], `the gateway with ${kind}`)
    return lines
  } finally {
    await broker.kill()
  }
}

export const securityQuotas: Check = {
  name: "security-quotas",
  about: "quotas beside Apache Kafka",
  needsBroker: false,
  async run() {
    const [kafka, ottla] = [await resultsOf("kafka"), await resultsOf("ottla")]
    const differences = kafka.flatMap((line, index) =>
      line === ottla[index] ? [] : [`kafka ${line}\nottla ${ottla[index]}`],
    )
    assert.ok(differences.length === 0, differences.join("\n"))
    return `${kafka.length} results are equal`
  },
}
