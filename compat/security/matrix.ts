/**
 * The check `security-matrix`: users with different ACLs send every declared API to Ottla and to Apache Kafka, and must
 * get the same responses. Every user sends every version.
 */
import { join } from "node:path"
import type { Check } from "../check.js"
import { kafkaVersion } from "../kafka.js"
import { temporaryDirectory } from "../work.js"
import { AclBroker, type Product } from "./acl-broker.js"
import { differences } from "./matrix-answers.js"
import { MatrixSide } from "./matrix-side.js"
import { matrixUsers } from "./matrix-users.js"
import { apis } from "../../src/core/protocol/messages/index.js"

const settings = {
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "group.consumer.max.session.timeout.ms": "900000",
  "group.consumer.session.timeout.ms": "900000",
  "log.retention.ms": "-1",
  // An allowed automatic creation fails, so that the missing topic stays missing.
  "default.replication.factor": "2",
}

const shownCharactersMax = 500

async function answersOf(product: Product): Promise<ReadonlyMap<string, string>> {
  const directory = join(temporaryDirectory("security-matrix"), product)
  const broker = await AclBroker.start(product, directory, Object.keys(matrixUsers), settings)
  const side = new MatrixSide(broker)
  await side.run().finally(() => broker.kill())
  return side.answers
}

async function compare(): Promise<string> {
  const sides = [answersOf("ottla"), answersOf("kafka")] as const
  // Both brokers must have ended before an error is reported.
  await Promise.allSettled(sides)
  const [own, other] = await Promise.all(sides)
  const answered = new Set([...own].filter(([, answer]) => answer !== '"closed"').map(([label]) => label.split(" ")[0]))
  const problems = new Map(
    apis.filter(({ name }) => !answered.has(name)).map(({ name }) => [name, `${name} is not covered`]),
  )
  const explained = new Set<string>()
  for (const [label, kafka] of other) {
    const ottla = own.get(label) ?? "not asked"
    if (ottla === kafka) continue
    const known = differences.find(({ matches }) => matches({ label, ottla, kafka }))
    if (known !== undefined) explained.add(known.reason)
    // One example for each request and pair of errors.
    else
      problems.set(
        `${label.split(/,| with /)[0]} ${(ottla + kafka).match(/Code":-?\d+/g)}`,
        `${label}\n  ottla ${ottla.slice(0, shownCharactersMax)}\n  kafka ${kafka.slice(0, shownCharactersMax)}`,
      )
  }
  if (problems.size > 0)
    throw new Error(`${problems.size} kinds of responses differ\n${[...problems.values()].join("\n")}`)
  return `${other.size} responses of ${apis.length} APIs to ${Object.keys(matrixUsers).length} users compared, ${explained.size} known kinds of difference`
}

export const securityMatrix: Check = {
  name: "security-matrix",
  about: `Apache Kafka ${kafkaVersion}: the same ACLs must have the same effect`,
  needsBroker: false,
  run: compare,
}
