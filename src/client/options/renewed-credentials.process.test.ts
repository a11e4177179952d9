import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import { BrokerProcess } from "../../../verify/harness/broker-process.js"
import { freePort } from "../../../verify/harness/free-port.js"
import { temporaryDirectory } from "../../../verify/harness/processes.js"
import { until } from "../../../verify/harness/until.js"
import { createAuthority, issueCertificate } from "../../core/security/tls/issue-certificates.js"
import { Client } from "../index.js"
import { Kafka, logLevel } from "../kafkajs/index.js"

/** Each call has a new authority, so the broker and the clients refuse all earlier certificates. */
async function newCertificates(folder: string) {
  const request = { nowMs: Date.now(), days: 1 }
  const authority = await createAuthority({ name: "authority", ...request })
  const node = await issueCertificate(authority, { name: "node", hosts: ["127.0.0.1"], ...request })
  writeFileSync(join(folder, "node.pem"), node.key + node.cert)
  writeFileSync(join(folder, "ca.pem"), authority.cert)
  return { ca: authority.cert, ...(await issueCertificate(authority, { name: "ann", hosts: [], ...request })) }
}

test("runs and sends continue after a restart of the broker with a new password and new certificates", async (t) => {
  const folder = temporaryDirectory("credentials")
  const [port, securedPort] = [await freePort(), await freePort()]
  let present = { password: "canary1", ...(await newCertificates(folder)) }
  let broker = await BrokerProcess.start({
    port,
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:${port},SASL_SSL://127.0.0.1:${securedPort}`,
      "ssl.keystore.location": join(folder, "node.pem"),
      "ssl.truststore.location": join(folder, "ca.pem"),
      "listener.name.sasl_ssl.ssl.client.auth": "required",
      "sasl.enabled.mechanisms": "SCRAM-SHA-256",
      "super.users": "User:ANONYMOUS;User:ann",
      "group.initial.rebalance.delay.ms": "0",
      "offsets.topic.num.partitions": "1",
    },
  })
  const setPassword = async (password: string): Promise<void> => {
    await using root = new Client({ bootstrap: broker.bootstrap })
    await root.admin().setUser({ name: "ann", password })
  }
  await setPassword(present.password)

  const bootstrap = `127.0.0.1:${securedPort}`
  const user = { mechanism: "scram-sha-256", username: "ann" } as const
  const lines: string[] = []
  const note = (...parts: unknown[]): void => void lines.push(JSON.stringify(parts))
  const client = new Client({
    bootstrap,
    logger: { debug: note, info: note, warn: note, error: note },
    tls: { ca: () => present.ca, cert: async () => present.cert, key: () => Buffer.from(present.key) },
    sasl: { ...user, password: async () => present.password },
  })
  const getters = (...names: (keyof typeof present)[]): PropertyDescriptorMap =>
    Object.fromEntries(names.map((name) => [name, { enumerable: true, get: () => present[name] }]))
  const kafka = new Kafka({
    ...{ brokers: [bootstrap], logLevel: logLevel.DEBUG, logCreator: () => note },
    ssl: Object.defineProperties({}, getters("ca", "cert", "key")),
    sasl: Object.defineProperties({ ...user, password: "" }, getters("password")),
  })
  const [producer, entryProducer, entryConsumer] = [
    client.producer(),
    kafka.producer(),
    kafka.consumer({ groupId: "k" }),
  ]
  t.after(async () => {
    await Promise.all([client.close(), entryProducer.disconnect(), entryConsumer.disconnect()])
    await broker.kill()
  })

  const handled = new Set<string>()
  await client.admin().createTopics([{ name: "t" }])
  const consumer = client.consumer({ group: "g", topics: ["t"], from: "earliest" })
  consumer.run(({ value }) => void handled.add(`run ${value}`)).catch((error: Error) => note(error.message))
  await Promise.all([entryProducer.connect(), entryConsumer.connect()])
  await entryConsumer.subscribe({ topics: ["t"], fromBeginning: true })
  await entryConsumer.run({ eachMessage: async ({ message }) => void handled.add(`entry ${message.value}`) })
  const exchange = async (round: number): Promise<void> => {
    await producer.send({ topic: "t", value: `a${round}` })
    await entryProducer.send({ topic: "t", messages: [{ value: `b${round}` }] })
    await until("both have read both records", () => handled.size === 4 * round, { state: () => lines.join("\n") })
  }
  await exchange(1)

  await setPassword("canary2")
  present = { ...present, password: "canary2" }
  await broker.stop()
  present = { ...present, ...(await newCertificates(folder)) }
  broker = await BrokerProcess.start(broker.options)
  await exchange(2)
  assert.doesNotMatch(lines.join(), /canary|PRIVATE KEY/)
})
