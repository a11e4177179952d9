/** Runs the image's command with the kinds of variables that the examples of apache/kafka use. */
import assert from "node:assert/strict"
import { createAuthority, issueCertificate } from "../../src/core/security/tls/issue-certificates.js"
import { readyLine } from "../../verify/harness/broker-process.js"
import { imageCommand, withHosts } from "./hosts.js"
import { toolCommand } from "./rolling-restart.js"

const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required"
const clusterId = "b3R0bGEtY29udGFpbmVycw"

export const runKafkaVariables = (): Promise<string> =>
  withHosts([["bare"], ["controller"], ["broker"]], async (hosts) => {
    const [bare, controller, broker] = [hosts[0]!, hosts[1]!, hosts[2]!]
    const validity = { nowMs: Date.now(), days: 90 }
    const authority = await createAuthority({ name: "ca", ...validity })
    const { key, cert } = await issueCertificate(authority, { name: "broker", hosts: ["broker"], ...validity })
    const common = {
      CLUSTER_ID: clusterId,
      KAFKA_CONTROLLER_QUORUM_VOTERS: "1@controller:9093",
      KAFKA_CONTROLLER_LISTENER_NAMES: "CONTROLLER",
    }
    controller.write("/mnt/shared/config/server.properties", "process.roles=controller\nlisteners=CONTROLLER://:9093")
    controller.variables = { ...common, KAFKA_NODE_ID: "1" }
    broker.write("/etc/kafka/secrets/broker.pem", key + cert)
    broker.write("/etc/kafka/secrets/jaas.conf", `KafkaServer {\n${plain}\nuser_ann="secret";\n};`)
    broker.variables = {
      ...common,
      KAFKA_NODE_ID: "7",
      KAFKA_PROCESS_ROLES: "broker",
      KAFKA_ADVERTISED_LISTENERS: "IN-SIDE://broker:19092,SASL_SSL://broker:9092",
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "IN-SIDE:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
      KAFKA_INTER_BROKER_LISTENER_NAME: "IN-SIDE",
      KAFKA_SECURITY_PROTOCOL: "SSL",
      KAFKA_SASL_ENABLED_MECHANISMS: "PLAIN",
      KAFKA_SSL_KEYSTORE_FILENAME: "broker.pem",
      KAFKA_OPTS: "-Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf",
    }
    bare.write("/ca.pem", authority.cert)
    const login = (password: string): string =>
      `security.protocol=SASL_SSL\nssl.truststore.location=/ca.pem\nsasl.mechanism=PLAIN\nsasl.jaas.config=${plain} username="ann" password="${password}";`
    const tool = (bootstrap: string, properties: string, line: string): Promise<string> =>
      bare.run(toolCommand({ host: bare, bootstrap, properties }, line))
    for (const host of hosts) for (const path of ["/tmp", "/var/lib/kafka/data"]) host.addVolume(path)
    controller.addVolume("/tmp/kafka-logs")
    const openHttp = { KAFKA_OTTLA_HTTP_LISTENERS: "http://0.0.0.0:8082" }
    await assert.rejects(bare.run(imageCommand, openHttp), /--insecure/)
    const noSecret = { KAFKA_ADVERTISED_LISTENERS: "SSL://bare:9092", KAFKA_SSL_KEY_CREDENTIALS: "none" }
    await assert.rejects(bare.run(imageCommand, noSecret), /ottla: KAFKA_SSL_KEY_CRED/)
    const nodes = hosts.map((host) => host.start(imageCommand))
    try {
      for (const node of nodes) await node.printed(readyLine)
      assert.deepEqual(
        nodes.map(({ output }) => /data in ([\w/-]+)/.exec(output)?.[1]),
        ["/var/lib/kafka/data", "/tmp/kafka-logs", "/var/lib/kafka/data"],
      )
      await tool("localhost:9092", "", "topics --create --topic first")
      await tool("broker:9092", login("secret"), "topics --create --topic first")
      assert.match(await tool("broker:9092", login("secret"), "cluster cluster-id"), new RegExp(clusterId))
      await assert.rejects(tool("broker:9092", login("wrong"), "topics --list"), /login|authentication/i)
    } finally {
      await Promise.all(nodes.map((node) => node.kill()))
    }
    return "3 nodes: no variables; a controller with a mounted file and CLUSTER_ID; a broker with TLS and a JAAS file"
  })
