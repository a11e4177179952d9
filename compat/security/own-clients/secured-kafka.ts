/** Starts Apache Kafka with a plain listener, one for client certificates, and two with all SASL mechanisms. */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { createAuthority, issueCertificate } from "../../../src/core/security/tls/issue-certificates.js"
import { kafkaTool, startKafka, withOwnTools } from "../../kafka.js"
import { freePort, temporaryDirectory } from "../../work.js"

/** A super user for PLAIN and SCRAM. */
export const root = { username: "root", password: "root-secret" }
/** Of the listener BRIEF. */
export const sessionMs = 2000

export interface SecuredKafka {
  readonly addresses: Readonly<Record<"PLAINTEXT" | "SSL" | "SASL_SSL" | "BRIEF", string>>
  readonly ca: string
  /** Of a super user. */
  readonly certificate: { readonly cert: string; readonly key: string }
  /** Writes a temporary file and returns its path. */
  file(name: string, text: string): string
  stop(): Promise<void>
}

export const jaas = (module: string, options = ""): string =>
  `org.apache.kafka.common.security.${module.toLowerCase()}.${module}LoginModule required ${options};`

/** Kafka accepts tokens without a signature by default. A negative lifetime gives an expired one. */
export function unsignedToken(lifetimeSeconds = 600): string {
  const exp = Math.floor(Date.now() / 1000) + lifetimeSeconds
  const parts = [{ alg: "none" }, { sub: root.username, exp }]
  return parts.map((part) => `${Buffer.from(JSON.stringify(part)).toString("base64url")}.`).join("")
}

export async function startSecuredKafka(): Promise<SecuredKafka> {
  const folder = temporaryDirectory("own-clients")
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const validity = { nowMs: Date.now(), days: 1 }
  const authority = await createAuthority({ name: "ca", ...validity })
  const certificate = await issueCertificate(authority, { name: "root", hosts: ["127.0.0.1"], ...validity })
  const port = await freePort()
  const address = async () => `127.0.0.1:${await freePort()}`
  const addresses = {
    PLAINTEXT: `127.0.0.1:${port}`,
    SSL: await address(),
    SASL_SSL: await address(),
    BRIEF: await address(),
  }
  const listeners = Object.entries(addresses)
    .map(([name, at]) => `${name}://${at}`)
    .join()
  const controller = await address()
  const data = join(folder, "data")
  mkdirSync(data)
  // Kafka gets its SCRAM users from Ottla's script.
  const users = [256, 512].flatMap((bits) => ["-S", `SCRAM-SHA-${bits}=[name=root,password=${root.password}]`])
  const config = file("format.properties", `node.id=1\nlog.dirs=${data}`)
  await withOwnTools(() => kafkaTool("kafka-storage", ["format", "-c", config, "-t", `${"B".repeat(21)}A`, ...users]))
  const modules = {
    plain: jaas("Plain", `user_root="${root.password}"`),
    "scram-sha-256": jaas("Scram"),
    "scram-sha-512": jaas("Scram"),
    oauthbearer: jaas("OAuthBearer", 'unsecuredLoginStringClaim_sub="broker"'),
  }
  const logins = ["sasl_ssl", "brief"].flatMap((listener) =>
    Object.entries(modules).map(([name, line]) => [`listener.name.${listener}.${name}.sasl.jaas.config`, line]),
  )
  const settings = {
    listeners: `${listeners},CONTROLLER://${controller}`,
    "advertised.listeners": listeners,
    "controller.quorum.voters": `1@${controller}`,
    "listener.security.protocol.map":
      "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,BRIEF:SASL_PLAINTEXT",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": file("broker.pem", certificate.key + certificate.cert),
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": file("ca.pem", authority.cert),
    "listener.name.ssl.ssl.client.auth": "required",
    "listener.name.brief.connections.max.reauth.ms": String(sessionMs),
    "sasl.enabled.mechanisms": Object.keys(modules).join().toUpperCase(),
    ...Object.fromEntries(logins),
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:root;User:CN=root",
    "delegation.token.secret.key": "key",
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
  }
  const kafka = await startKafka(data, settings, { port })
  return { addresses, ca: authority.cert, certificate, file, stop: () => kafka.kill() }
}
