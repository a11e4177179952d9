/**
 * Starts Ottla or Apache Kafka from the same secured `server.properties`, on a directory that Kafka's tool has
 * formatted. No listener is open, and the user `app` is a super user with every mechanism.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { Client } from "../../../src/client/index.js"
import { ownRelease } from "../../../src/programs/cli/kafka/release-versions.js"
import { formatProperties } from "../../../src/core/config/properties.js"
import { createAuthority, issueCertificate } from "../../../src/core/security/tls/issue-certificates.js"
import { BrokerProcess } from "../../../verify/harness/broker-process.js"
import { eventually } from "../../../verify/harness/until.js"
import { kafkaTool, startKafkaTool } from "../../kafka.js"
import { freePort, onPath, runOk, Skip, temporaryDirectory } from "../../work.js"
import { type IdentityProvider, startIdentityProvider } from "./identity-provider.js"

export const username = "app"
/** Of the user and of all key stores. */
export const password = "app-secret"
export const logins = ["certificate", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"] as const
export type Login = (typeof logins)[number]

export interface SecuredBroker {
  readonly provider: IdentityProvider
  bootstrap(login: Login): string
  /** The path of `ca.pem`, `app.pem`, `app.key` or `app.p12`. With `content`, it writes a file first. */
  file(name: string, content?: string | Buffer): string
  stop(): Promise<void>
}

const modules = { PLAIN: "Plain", "SCRAM-SHA-256": "Scram", "SCRAM-SHA-512": "Scram", OAUTHBEARER: "OAuthBearer" }
export const javaPackage = "org.apache.kafka.common.security"

export const jaasOf = (mechanism: keyof typeof modules, options = ""): string =>
  `${javaPackage}.${modules[mechanism].toLowerCase()}.${modules[mechanism]}LoginModule required ${options};`

/** The settings of librdkafka. */
export function rdkafkaSettings(broker: SecuredBroker, login: Login, secret = password): Record<string, string> {
  const common = { "bootstrap.servers": broker.bootstrap(login), "ssl.ca.location": broker.file("ca.pem") }
  if (login === "certificate")
    return {
      ...common,
      "security.protocol": "ssl",
      "ssl.certificate.location": broker.file("app.pem"),
      "ssl.key.location": broker.file("app.key"),
    }
  const sasl = { ...common, "security.protocol": "sasl_ssl", "sasl.mechanisms": login }
  if (login !== "OAUTHBEARER") return { ...sasl, "sasl.username": username, "sasl.password": secret }
  return {
    ...sasl,
    "sasl.oauthbearer.method": "oidc",
    "sasl.oauthbearer.client.id": username,
    "sasl.oauthbearer.client.secret": secret,
    "sasl.oauthbearer.token.endpoint.url": `${broker.provider.url}/token`,
  }
}

/** Of all running brokers, because checks that run side by side share the environment. */
let providerUrls: string[] = []

/** Errors: `Skip`. */
export async function startSecuredBroker(
  system: "ottla" | "kafka",
  settings: Readonly<Record<string, string>> = {},
): Promise<SecuredBroker> {
  if (!onPath("openssl")) throw new Skip("openssl is missing")
  const folder = temporaryDirectory("secured")
  const file: SecuredBroker["file"] = (name, content) => {
    if (content !== undefined) writeFileSync(join(folder, name), content)
    return join(folder, name)
  }
  const validity = { nowMs: Date.now(), days: 1 }
  const authority = await createAuthority({ name: "ca", ...validity })
  const ca = file("ca.pem", authority.cert)
  for (const name of ["node", username]) {
    const { cert, key } = await issueCertificate(authority, { name, hosts: ["127.0.0.1", "localhost"], ...validity })
    const parts = ["-in", file(`${name}.pem`, cert), "-inkey", file(`${name}.key`, key), "-certfile", ca]
    await runOk("openssl", ["pkcs12", "-export", ...parts, "-out", file(`${name}.p12`), "-passout", `pass:${password}`])
  }
  const provider = await startIdentityProvider(username)
  // Kafka's programs for Java use only the URLs in this property.
  providerUrls.push(`${provider.url}/keys`, `${provider.url}/token`)
  process.env.JDK_JAVA_OPTIONS = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${providerUrls.join()}`
  const [port, sslPort, controllerPort] = [await freePort(), await freePort(), await freePort()]
  const sasl = "listener.name.sasl_ssl"
  const properties = formatProperties({
    "process.roles": "broker,controller",
    "node.id": "1",
    "log.dirs": file("data"),
    "controller.quorum.bootstrap.servers": `127.0.0.1:${controllerPort}`,
    listeners: `SASL_SSL://127.0.0.1:${port},SSL://127.0.0.1:${sslPort},CONTROLLER://127.0.0.1:${controllerPort}`,
    "listener.security.protocol.map": "SASL_SSL:SASL_SSL,SSL:SSL,CONTROLLER:SSL",
    "controller.listener.names": "CONTROLLER",
    "security.inter.broker.protocol": "SASL_SSL",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "ssl.keystore.type": "PKCS12",
    "ssl.keystore.location": file("node.p12"),
    "ssl.keystore.password": password,
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": ca,
    "ssl.client.auth": "required",
    "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/,DEFAULT",
    "sasl.enabled.mechanisms": Object.keys(modules).join(),
    [`${sasl}.plain.sasl.jaas.config`]: jaasOf(
      "PLAIN",
      `username="node" password="node-secret" user_node="node-secret" user_${username}="${password}"`,
    ),
    [`${sasl}.scram-sha-256.sasl.jaas.config`]: jaasOf("SCRAM-SHA-256"),
    [`${sasl}.scram-sha-512.sasl.jaas.config`]: jaasOf("SCRAM-SHA-512"),
    [`${sasl}.oauthbearer.sasl.jaas.config`]: jaasOf("OAUTHBEARER"),
    [`${sasl}.oauthbearer.sasl.server.callback.handler.class`]: `${javaPackage}.oauthbearer.OAuthBearerValidatorCallbackHandler`,
    "sasl.oauthbearer.jwks.endpoint.url": `${provider.url}/keys`,
    "sasl.oauthbearer.expected.audience": "kafka",
    "sasl.oauthbearer.expected.issuer": provider.url,
    "delegation.token.secret.key": "token-secret",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": `User:node;User:${username}`,
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    ...settings,
  })
  const config = file("server.properties", properties)
  const users = [256, 512].flatMap((bits) => [
    "--add-scram",
    `SCRAM-SHA-${bits}=[name=${username},password=${password}]`,
  ])
  const format = ["format", "--standalone", `--release-version=${ownRelease}`]
  await kafkaTool("kafka-storage", [...format, "-c", config, "-t", `${"B".repeat(21)}A`, ...users])
  const server =
    system === "ottla"
      ? await BrokerProcess.start({ port, folder, dataDirectory: file("data") })
      : await startKafkaTool("kafka-server-start", [config])
  const bootstrap = (login: Login) => `127.0.0.1:${login === "certificate" ? sslPort : port}`
  await using client = new Client({
    bootstrap: bootstrap("PLAIN"),
    tls: { ca: authority.cert },
    sasl: { mechanism: "plain", username, password },
    logger: {},
  })
  await eventually("the broker is ready", () => client.admin().describeAcls(), { state: () => server.lastLines })
  return {
    provider,
    bootstrap,
    file,
    async stop() {
      providerUrls = providerUrls.filter((url) => !url.startsWith(`${provider.url}/`))
      if (providerUrls.length === 0) delete process.env.JDK_JAVA_OPTIONS
      await server.stop()
    },
  }
}
