/** Builds the properties files of the nodes and clients of a secured cluster. */
import { randomBytes } from "node:crypto"
import { standardAuthorizer } from "../../../core/config/security.js"
import { iterationsMin, saltOf, saltPassword, scramMechanisms } from "../../../core/security/sasl/scram.js"
import type { KeyAndCertificate } from "../../../core/security/tls/issue-certificates.js"
import type { Cluster } from "./cluster-folder.js"
import type { Settings } from "./node-settings.js"
import { addressesOf, addressOf, boundAddressOf, type ListenerName, type PlannedNode, votersOf } from "./nodes.js"

/** All nodes have this name in their certificates, so a further node needs no change of `super.users`. */
export const nodeName = "ottla-node"
const adminName = "admin"

/** Returns the value of `ottla.initial.users`, which does not contain the password itself. */
export const initialUsers = (password: string): string =>
  Object.values(scramMechanisms)
    .map((mechanism) => {
      const salt = saltOf(randomBytes(17))
      const salted = saltPassword(mechanism, password, salt, iterationsMin).toString("base64")
      return `${mechanism.name}=[name=${adminName},salt="${salt.toString("base64")}",saltedpassword="${salted}",iterations=${iterationsMin}]`
    })
    .join(";")

export function serverProperties(node: PlannedNode, { nodes, tokenKey }: Cluster, users: string | undefined): string {
  const names: ListenerName[] = node.isController ? ["CLIENT", "BROKER", "CONTROLLER"] : ["CLIENT", "BROKER"]
  const firstStart = `\n# Used only when the cluster starts for the first time.\nottla.initial.users=${users}\n`
  return `# The paths are relative, so start the node in this folder: ottla server start --config server.properties
node.id=${node.id}
process.roles=${node.isController ? "broker,controller" : "broker"}
controller.quorum.voters=${votersOf(nodes)}
log.dirs=data
# A broker uses one core. Each further one adds 10 to the ports, which clients and nodes must reach too.
#ottla.node.brokers=auto

listeners=${names.map((name) => `${name}://${boundAddressOf(node, name)}`).join(",")}
advertised.listeners=${names.map((name) => `${name}://${addressOf(node, name)}`).join(",")}
listener.security.protocol.map=CLIENT:SASL_SSL,BROKER:SSL,CONTROLLER:SSL
inter.broker.listener.name=BROKER
controller.listener.names=CONTROLLER
ottla.http.listeners=https://${boundAddressOf(node, "HTTPS")}

ssl.keystore.type=PEM
ssl.keystore.location=node.pem
ssl.truststore.type=PEM
ssl.truststore.location=ca.pem
listener.name.broker.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required
sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256
delegation.token.secret.key=${tokenKey}

authorizer.class.name=${standardAuthorizer}
super.users=User:${adminName};User:CN=${nodeName}
${node.isController && users !== undefined ? firstStart : ""}`
}

/** The changes that make a broker with these settings a controller too. Its further listeners stay. */
export function controllerSettings(node: PlannedNode, present: Settings): Map<string, string> {
  const withListener = (name: string, address: string): [string, string][] => {
    const listeners = present.get(name)
    if (listeners === undefined) return []
    return [[name, listeners.includes("CONTROLLER://") ? listeners : `${listeners},CONTROLLER://${address}`]]
  }
  return new Map([
    ["process.roles", "broker,controller"],
    ...withListener("listeners", boundAddressOf(node, "CONTROLLER")),
    ...withListener("advertised.listeners", addressOf(node, "CONTROLLER")),
  ])
}

/** The files of clients contain their certificates, so they work in any folder. */
const inline = (pem: string): string => pem.trim().replaceAll("\n", " \\\n  ")

const trust = (ca: string): string => `ssl.truststore.type=PEM\nssl.truststore.certificates=${inline(ca)}\n`

export const adminProperties = (nodes: readonly PlannedNode[], ca: string, password: string): string =>
  `bootstrap.servers=${addressesOf(nodes, "CLIENT")}
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${adminName}" password="${password}";
${trust(ca)}`

export const clientProperties = (nodes: readonly PlannedNode[], ca: string, { key, cert }: KeyAndCertificate): string =>
  `bootstrap.servers=${addressesOf(nodes, "BROKER")}
security.protocol=SSL
ssl.keystore.type=PEM
ssl.keystore.key=${inline(key)}
ssl.keystore.certificate.chain=${inline(cert)}
${trust(ca)}`
