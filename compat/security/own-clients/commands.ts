/** Uses the `ottla` command with a secured Apache Kafka, and compares Ottla's scripts with the Java tools. */
import assert from "node:assert/strict"
import { join } from "node:path"
import { type KafkaTool, kafkaTool, withOwnTools } from "../../kafka.js"
import { repository, runOk } from "../../work.js"
import { jaas, root, type SecuredKafka } from "./secured-kafka.js"

function optionsOf({ addresses, ca, file }: SecuredKafka, protocol: "SSL" | "SASL_SSL", ...lines: string[]): string[] {
  const all = [
    `security.protocol=${protocol}`,
    "ssl.truststore.type=PEM",
    `ssl.truststore.location=${file("trusted.pem", ca)}`,
    ...lines,
  ]
  return ["--bootstrap-server", addresses[protocol], "--command-config", file("client.properties", all.join("\n"))]
}

const scram = [
  "sasl.mechanism=SCRAM-SHA-512",
  `sasl.jaas.config=${jaas("Scram", `username="root" password="${root.password}"`)}`,
]

export async function checkCommand(kafka: SecuredKafka): Promise<string> {
  const { file, certificate } = kafka
  const keys = [
    `ssl.key.location=${file("key.pem", certificate.key)}`,
    `ssl.certificate.location=${file("cert.pem", certificate.cert)}`,
  ]
  const plain = ["sasl.mechanisms=PLAIN", "sasl.username=root", `sasl.password=${root.password}`]
  const oauth = [
    "sasl.mechanism=OAUTHBEARER",
    `sasl.jaas.config=${jaas("OAuthBearer", 'unsecuredLoginStringClaim_sub="root"')}`,
  ]
  const steps = [
    [keys, "user create carol --generate", /created user carol/],
    [plain, "acl allow carol --consumer --topic log* --group g", /added: allow User:carol to read group g/],
    [oauth, "cat logins -n 1", /^v\n$/],
    [scram, "token create --owner carol", /of User:carol/],
    [scram, "user delete carol --yes", /deleted user carol/],
  ] as const
  for (const [lines, words, output] of steps) {
    const options = optionsOf(kafka, lines === keys ? "SSL" : "SASL_SSL", ...lines)
    assert.match(
      await runOk(process.execPath, [join(repository, "dist/ottla.js"), ...words.split(" "), ...options]),
      output,
    )
  }
  return `${steps.length} commands`
}

/** NAME differs between the two sides, and HMAC is the last printed one. The short run compares the marked steps. */
const toolSteps: readonly (readonly [KafkaTool, string, isInShortRun?: true])[] = [
  [
    "kafka-acls",
    "--add --allow-principal User:NAME --producer --consumer --topic NAME --group NAME --idempotent",
    true,
  ],
  [
    "kafka-acls",
    "--add --deny-principal User:NAME --deny-host 127.0.0.2 --operation DescribeConfigs --topic NAME --resource-pattern-type prefixed",
  ],
  ["kafka-acls", "--add --allow-principal User:NAME --operation Read --group NAME"],
  ["kafka-acls", "--remove --force --allow-principal User:NAME --operation Create --topic NAME"],
  [
    "kafka-configs",
    "--alter --entity-type users --entity-name NAME --add-config SCRAM-SHA-256=[iterations=8192,password=a]",
  ],
  ["kafka-configs", "--alter --user NAME --add-config producer_byte_rate=10485760,request_percentage=12.5"],
  [
    "kafka-configs",
    "--alter --entity-type users --entity-default --entity-type clients --entity-name NAME --add-config consumer_byte_rate=1024",
  ],
  ["kafka-configs", "--alter --ip-defaults --add-config connection_creation_rate=1000"],
  ["kafka-acls", "--list --principal User:NAME", true],
  ["kafka-acls", "--list --topic NAME --resource-pattern-type match"],
  ["kafka-configs", "--describe --user NAME", true],
  ["kafka-configs", "--describe --user-defaults --client NAME"],
  ["kafka-configs", "--describe --entity-type ips"],
  ["kafka-configs", "--alter --user NAME --delete-config SCRAM-SHA-256"],
  [
    "kafka-delegation-tokens",
    "--create --max-life-time-period -1 --owner-principal User:NAME --renewer-principal User:root",
    true,
  ],
  ["kafka-delegation-tokens", "--renew --hmac HMAC --renew-time-period 600000"],
  ["kafka-delegation-tokens", "--describe --owner-principal User:NAME"],
  ["kafka-delegation-tokens", "--expire --hmac HMAC --expiry-time-period -1"],
]

const hmacPattern = /[\w+/]{86}==/g

/** Java prints sets in the order of their hashes. */
const comparable = (output: string): string[] =>
  output
    .replace(hmacPattern, "HMAC")
    .replace(/(^|tokenId : )[\w-]{22}(?= |$)/gm, "$1ID")
    .replace(/\d{4}-\d\d-\d\dT\d\d:\d\d/g, "DATE")
    .replace(/(?<=^Quota .* are ).*/gm, (list) => list.split(", ").sort().join(", "))
    .trimEnd()
    .split(/\n ?/)
    .sort()

export async function compareTools(kafka: SecuredKafka, isLong: boolean): Promise<string> {
  const options = optionsOf(kafka, "SASL_SSL", ...scram)
  const side = async (name: "java" | "ours"): Promise<string[][]> => {
    const outputs: string[][] = []
    let hmac = ""
    for (const [tool, line, isInShortRun] of toolSteps) {
      const isCompared = isLong || isInShortRun === true
      const run = () => kafkaTool(tool, [...options, ...line.replaceAll("NAME", name).replace("HMAC", hmac).split(" ")])
      const output = await (name === "java" && isCompared ? run() : withOwnTools(run))
      hmac = output.match(hmacPattern)?.[0] ?? hmac
      if (isCompared) outputs.push(comparable(output.replaceAll(name, "NAME")))
    }
    return outputs
  }
  const [ours, java] = await Promise.all([side("ours"), side("java")])
  assert.deepEqual(ours, java)
  return `${java.length} outputs as the Java tools`
}
