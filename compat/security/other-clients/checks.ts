/**
 * Checks other clients with a secured broker. With a certificate and with each SASL mechanism, a client stores a record
 * and reads it. With a wrong password it must report that the authentication has failed.
 */
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { formatProperties } from "../../../src/core/config/properties.js"
import type { Check } from "../../check.js"
import { pythonWith } from "../../clients/kafka-python.js"
import { confluentAddon, purePackages } from "../../groups/javascript.js"
import { kafkaTool, tryKafkaTool } from "../../kafka.js"
import { expect, expectEqual, runOk } from "../../work.js"
import { franzGoSuite } from "./franz-go-suite.js"
import {
  jaasOf,
  javaPackage,
  type Login,
  logins,
  password,
  rdkafkaSettings,
  type SecuredBroker,
  startSecuredBroker,
  username,
} from "./secured-broker.js"

/** Stores the name of the login in the topic of this name, and returns the first record of the topic. */
type RoundTrip = (broker: SecuredBroker, login: Login, secret: string) => Promise<string>

const check = (
  name: string,
  about: string,
  prepare: () => Promise<RoundTrip>,
  more?: (broker: SecuredBroker) => Promise<string>,
): Check => ({
  name: `security-${name}`,
  about,
  needsBroker: false,
  async run({ against }) {
    const roundTrip = await prepare()
    const broker = await startSecuredBroker(against)
    try {
      for (const login of logins) expectEqual((await roundTrip(broker, login, password)).trim(), login, "the record")
      const refusal = await roundTrip(broker, "SCRAM-SHA-512", "wrong").catch(String)
      expect(/authentication fail/i.test(refusal), `a wrong password results in: ${refusal}`)
      return [...logins, ...(more === undefined ? [] : [await more(broker)])].join(", ")
    } finally {
      await broker.stop()
    }
  },
})

function javaArguments(broker: SecuredBroker, login: Login, options: string): string[] {
  const properties = formatProperties({
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": broker.file("ca.pem"),
    ...(login === "certificate"
      ? {
          "security.protocol": "SSL",
          "ssl.keystore.location": broker.file("app.p12"),
          "ssl.keystore.password": password,
        }
      : { "security.protocol": "SASL_SSL", "sasl.mechanism": login, "sasl.jaas.config": jaasOf(login, options) }),
    ...(login === "OAUTHBEARER" && {
      "sasl.login.callback.handler.class": `${javaPackage}.oauthbearer.OAuthBearerLoginCallbackHandler`,
      "sasl.oauthbearer.token.endpoint.url": `${broker.provider.url}/token`,
      "sasl.oauthbearer.client.credentials.client.id": username,
      "sasl.oauthbearer.client.credentials.client.secret": password,
    }),
  })
  return [
    "--bootstrap-server",
    broker.bootstrap(login),
    "--command-config",
    broker.file("client.properties", properties),
  ]
}

const javaLogin = (name: string, secret: string): string => `username="${name}" password="${secret}"`

const javaTools: RoundTrip = async (broker, login, secret) => {
  const args = [...javaArguments(broker, login, javaLogin(username, secret)), "--topic", login]
  if (secret !== password) return (await tryKafkaTool("kafka-topics", [...args, "--describe"])).stdout
  await kafkaTool("kafka-console-producer", args, { input: login })
  return kafkaTool("kafka-console-consumer", [...args, "--from-beginning", "--max-messages", "1"])
}

async function javaAdministration(broker: SecuredBroker): Promise<string> {
  const as = (options: string) => javaArguments(broker, "SCRAM-SHA-256", options)
  const admin = () => as(javaLogin(username, password))
  await kafkaTool("kafka-configs", [
    ...admin(),
    "--alter",
    "--user",
    "bob",
    "--add-config",
    "SCRAM-SHA-256=[password=b]",
  ])
  await kafkaTool("kafka-acls", [
    ...admin(),
    "--add",
    "--allow-principal",
    "User:bob",
    "--producer",
    "--topic",
    "PLAIN",
  ])
  const created = await kafkaTool("kafka-delegation-tokens", [
    ...as(javaLogin("bob", "b")),
    "--create",
    "--max-life-time-period",
    "-1",
  ])
  const [, id = "", hmac = ""] = /^(\S{22})\s+(\S{88})\s/m.exec(created) ?? []
  const topics = await kafkaTool("kafka-topics", [...as(`${javaLogin(id, hmac)} tokenauth="true"`), "--list"])
  expectEqual(topics.trim(), "PLAIN", "the topics that a token of a user with one ACL sees")
  return "a new user with an ACL and a delegation token"
}

const pythonProgram = `
import json, sys
from confluent_kafka import Consumer, KafkaError, Producer
settings, topic = json.loads(sys.argv[1]), sys.argv[2]
def failed(error):
    if error.code() == KafkaError._AUTHENTICATION:
        sys.exit(error.str())
producer = Producer(settings, error_cb=failed)
producer.produce(topic, topic)
assert producer.flush(30) == 0
consumer = Consumer({**settings, "group.id": topic, "auto.offset.reset": "earliest"})
consumer.subscribe([topic])
print(consumer.poll(30).value().decode())
consumer.close()
`

async function confluentPython(): Promise<RoundTrip> {
  const python = await pythonWith("confluent_kafka", "confluent-kafka==2.16.2")
  return (broker, login, secret) =>
    runOk(python, ["-c", pythonProgram, JSON.stringify(rdkafkaSettings(broker, login, secret)), login])
}

/** The methods of producers and consumers that kafkajs and Confluent's client have in common. */
type Methods = Record<"connect" | "disconnect" | "send" | "subscribe" | "run", (options?: object) => Promise<void>>

async function exchange(producer: Methods, consumer: Methods, topic: string, subscription = {}): Promise<string> {
  try {
    await producer.connect()
    await producer.send({ topic, messages: [{ value: topic }] })
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], ...subscription })
    return await new Promise((resolve, reject) => {
      setTimeout(() => reject(new Error(`no record in ${topic}`)), 30_000).unref()
      const eachMessage = async ({ message }: { message: { value: Buffer } }) => resolve(String(message.value))
      consumer.run({ eachMessage }).catch(reject)
    })
  } finally {
    await Promise.allSettled([producer.disconnect(), consumer.disconnect()])
  }
}

async function kafkajs(): Promise<RoundTrip> {
  const { Kafka } = createRequire(join(await purePackages(), "package.json"))("kafkajs")
  return (broker, login, secret) => {
    const [ca, cert, key] = ["ca.pem", "app.pem", "app.key"].map((name) => readFileSync(broker.file(name)))
    const oauthBearerProvider = async () => ({ value: await broker.provider.token(600) })
    const sasl = { mechanism: login, username, password: secret, oauthBearerProvider }
    const security = login === "certificate" ? { ssl: { ca, cert, key } } : { ssl: { ca }, sasl }
    const kafka = new Kafka({ brokers: [broker.bootstrap(login)], logLevel: 0, ...security })
    return exchange(kafka.producer(), kafka.consumer({ groupId: login, maxWaitTimeInMs: 100 }), login, {
      fromBeginning: true,
    })
  }
}

async function confluentJavascript(): Promise<RoundTrip> {
  const { KafkaJS } = createRequire(join(await confluentAddon(), "package.json"))("@confluentinc/kafka-javascript")
  return (broker, login, secret) => {
    // With Apache Kafka too, only the log has the reason of a failed login.
    const lines: string[] = []
    const ignore = () => logger
    const logger: object = {
      debug: ignore,
      info: ignore,
      warn: ignore,
      setLogLevel: ignore,
      namespace: ignore,
      error: (line: string) => lines.push(line),
    }
    const kafkaJS = { brokers: [broker.bootstrap(login)], logger }
    const kafka = new KafkaJS.Kafka({ ...rdkafkaSettings(broker, login, secret), kafkaJS })
    const consumer = kafka.consumer({ "group.id": login, "auto.offset.reset": "earliest" })
    return exchange(kafka.producer(), consumer, login).catch((error) => `${error}: ${lines.join("; ")}`)
  }
}

export const otherClientChecks: readonly Check[] = [
  check("java-tools", "Kafka's tools with --command-config", async () => javaTools, javaAdministration),
  check("kafkajs", "kafkajs 2.2.4", kafkajs),
  check("confluent-python", "confluent-kafka 2.16.2", confluentPython),
  check("confluent-javascript", "@confluentinc/kafka-javascript 1.10.1", confluentJavascript),
  franzGoSuite,
]
