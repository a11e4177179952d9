/** The check `share-letters`: Java's client sees the same dead letters of KIP-1191 on Ottla and on Apache Kafka. */
import { join } from "node:path"
import { BrokerProcess, type Settings } from "../../verify/harness/broker-process.js"
import type { Check } from "../check.js"
import { javaClassPath, javaOptions, kafkaVersion, startKafka } from "../kafka.js"
import { expect, freePort, repository, runOk, temporaryDirectory } from "../work.js"
import { shareSettings } from "./setup.js"

const program = join(repository, "compat/share/programs/DeadLetters.java")

/** Apache Kafka has dropped the records that were rejected while their topic could not be used. */
const isKeptByOttla = (line: string): boolean => / repaired: letter in 0: key early /.test(line)
const keptCount = 3

async function linesOf(side: "ottla" | "kafka"): Promise<string[]> {
  const [port, saslPort, controllerPort] = [await freePort(), await freePort(), await freePort()]
  const forClients = `PLAINTEXT://127.0.0.1:${port},SASL_PLAINTEXT://127.0.0.1:${saslPort}`
  const settings: Settings = {
    ...shareSettings,
    "node.id": "1",
    listeners: `${forClients},CONTROLLER://127.0.0.1:${controllerPort}`,
    "advertised.listeners": forClients,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "controller.quorum.voters": `1@127.0.0.1:${controllerPort}`,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config":
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_worker="worker";',
    "num.partitions": "2",
  }
  const broker = await (side === "kafka"
    ? startKafka(join(temporaryDirectory("letters"), "data"), settings, { port })
    : BrokerProcess.start({ port, settings }))
  try {
    const args = [...javaOptions, "-cp", await javaClassPath(), program, broker.bootstrap, `127.0.0.1:${saslPort}`]
    return (await runOk("java", args, { timeoutMs: 240_000 })).trim().split("\n").sort()
  } finally {
    await broker.kill()
  }
}

/** A line that is repeated counts each time. */
function without(lines: readonly string[], others: readonly string[]): string[] {
  const left = [...others]
  return lines.filter((line) => !left.includes(line) || left.splice(left.indexOf(line), 1).length === 0)
}

export const shareLetters: Check = {
  name: "share-letters",
  about: `Apache Kafka ${kafkaVersion}: failing jobs of Java's share consumer must have the same dead letters`,
  needsBroker: false,
  async run() {
    const [ottla, kafka] = await Promise.all([linesOf("ottla"), linesOf("kafka")])
    const [onlyOttla, onlyKafka] = [without(ottla, kafka), without(kafka, ottla)]
    const differences = [
      ...onlyOttla.filter((line) => !isKeptByOttla(line)).map((line) => `only Ottla: ${line}`),
      ...onlyKafka.map((line) => `only Kafka: ${line}`),
    ]
    expect(differences.length === 0, differences.join("\n"))
    expect(onlyOttla.length === keptCount, `Ottla has kept ${onlyOttla.length} of ${keptCount} records`)
    const letters = kafka.filter((line) => line.includes(": letter in ")).length
    return `${kafka.length} equal lines with ${letters} letters; Ottla also has the ${keptCount} letters that Kafka drops`
  },
}
