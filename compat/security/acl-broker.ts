/** Starts Ottla or Apache Kafka with the same settings for SASL and ACLs, and connects to it as a user. */
import { mkdirSync } from "node:fs"
import { errorCodesIn } from "../../src/broker/requests/access/fixtures/sample-requests.js"
import { standardAuthorizer } from "../../src/core/config/security.js"
import { createNodeEnv } from "../../src/core/env/node/index.js"
import type { Listener } from "../../src/core/protocol/message.js"
import { saslAuthenticate } from "../../src/core/protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../../src/core/protocol/messages/sasl-handshake.js"
import { saslLogin, type SaslOptions } from "../../src/core/security/sasl/logins.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { KafkaProcess } from "../../verify/harness/kafka-process.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { startKafka } from "../kafka.js"
import { freePort } from "../work.js"

export type Product = "ottla" | "kafka"

const host = "127.0.0.1"
const password = "secret"
const settledMs = 30_000

export class AclBroker {
  readonly #clients: WireClient[] = []
  readonly #env = createNodeEnv()

  private constructor(
    private readonly process: BrokerProcess | KafkaProcess,
    private readonly ports: Readonly<Record<Listener, number>>,
  ) {}

  /** `users` and the super user `admin` can log in with PLAIN. */
  static async start(
    product: Product,
    dataDirectory: string,
    users: readonly string[],
    more: Readonly<Record<string, string>> = {},
  ): Promise<AclBroker> {
    mkdirSync(dataDirectory, { recursive: true })
    const [port, broker, controller] = [await freePort(), await freePort(), await freePort()]
    const accounts = ["admin", ...users].map((user) => `${JSON.stringify(`user_${user}`)}="${password}"`).join(" ")
    const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${password}" ${accounts};`
    // The listener without SASL shows when Kafka is ready.
    const advertised = `PLAINTEXT://${host}:${port},CLIENTS://${host}:${broker}`
    const settings = {
      "process.roles": "broker,controller",
      "node.id": "1",
      "controller.quorum.voters": `1@${host}:${controller}`,
      "controller.listener.names": "CONTROLLER",
      listeners: `${advertised},CONTROLLER://${host}:${controller}`,
      "advertised.listeners": advertised,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
      "inter.broker.listener.name": "CLIENTS",
      "sasl.enabled.mechanisms": "PLAIN",
      "sasl.mechanism.inter.broker.protocol": "PLAIN",
      "sasl.mechanism.controller.protocol": "PLAIN",
      "listener.name.clients.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
      "listener.name.clients.plain.sasl.jaas.config": jaas,
      "listener.name.clients.scram-sha-256.sasl.jaas.config":
        "org.apache.kafka.common.security.scram.ScramLoginModule required;",
      "listener.name.controller.plain.sasl.jaas.config": jaas,
      "authorizer.class.name": standardAuthorizer,
      "super.users": "User:admin",
      "delegation.token.secret.key": "key of the check",
      ...more,
    }
    const process =
      product === "kafka"
        ? await startKafka(dataDirectory, settings, { port, isForOttla: true })
        : await BrokerProcess.start({ port, dataDirectory, settings })
    return new AclBroker(process, { broker, controller })
  }

  /** Rejects if the login is refused. */
  async connect(user: string | SaslOptions, listener: Listener = "broker"): Promise<WireClient> {
    const address = { host, port: this.ports[listener] }
    const client = await WireClient.connect(address)
    this.#clients.push(client)
    const login = saslLogin(
      this.#env,
      typeof user === "string" ? { mechanism: "plain", username: user, password } : user,
    )
    await client.request(saslHandshake, 1, { mechanism: login.mechanism })
    const exchange = login.begin(address)
    for (let authBytes = await exchange.next(undefined); authBytes !== undefined;) {
      const response = await client.request(saslAuthenticate, 2, { authBytes })
      if (response.errorCode !== 0) throw new Error(`the login was refused: ${response.errorMessage}`)
      authBytes = await exchange.next(response.authBytes)
    }
    return client
  }

  async kill(): Promise<void> {
    for (const client of this.#clients) client.close()
    await this.process.kill()
  }
}

/** Repeats a request until its response is the wanted one, by default one without errors. */
export async function settled<T>(
  ask: () => Promise<T>,
  isWanted = (response: T) => errorCodesIn(response).every((code) => code === 0),
): Promise<T> {
  const deadlineMs = Date.now() + settledMs
  for (;;) {
    const response = await ask()
    if (isWanted(response)) return response
    if (Date.now() > deadlineMs) throw new Error(`unexpected response: ${JSON.stringify(response).slice(0, 500)}`)
    await new Promise((resolve) => setTimeout(resolve, 10))
  }
}
