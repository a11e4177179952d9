/**
 * Runs programs written for kafkajs twice, with kafkajs and with `ottla/compat/kafkajs`. Both runs must print the same.
 *
 * Also compares the exported names and types, and runs the checks of mixed groups and of NestJS. The programs in
 * `kafkajs-samples/` follow pages of kafkajs's documentation. Only their import is changed.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { pathToFileURL } from "node:url"
import type { Check } from "../check.js"
import { expectEqual, npmPackages, repository, runOk } from "../work.js"
import { checkMixedGroups } from "./kafkajs-mixed-groups.js"
import { compareNest } from "./kafkajs-nest.js"

const samples = join(repository, "compat/clients/kafkajs-samples")

/**
 * Checks that objects of one library are accepted where the other library's types are expected. The exceptions are
 * listed in docs/reference/kafkajs.md.
 */
const types = `
import type * as theirs from "kafkajs"
import * as ours from "ottla/compat/kafkajs"
const kafka = new ours.Kafka({ brokers: ["localhost:9092"] })
export const producer: theirs.Producer = kafka.producer()
export const consumer: theirs.Consumer = kafka.consumer({ groupId: "g" })
export const admin: theirs.Admin = kafka.admin()
export const written = {
  config: (given: theirs.KafkaConfig): ours.KafkaConfig => given,
  producer: (given: theirs.ProducerConfig): ours.ProducerConfig => given,
  consumer: (given: theirs.ConsumerConfig): ours.ConsumerConfig => given,
  assigner: (given: theirs.PartitionAssigner): ours.PartitionAssigner => given,
  record: (given: theirs.ProducerRecord): ours.ProducerRecord => given,
  batch: (given: theirs.ProducerBatch): ours.ProducerBatch => given,
  run: (given: theirs.ConsumerRunConfig): ours.ConsumerRunConfig => given,
  eachMessage: (given: theirs.EachMessageHandler): ours.EachMessageHandler => given,
  eachBatch: (given: theirs.EachBatchHandler): ours.EachBatchHandler => given,
  topic: (given: theirs.ITopicConfig): ours.ITopicConfig => given,
}
export const read = {
  assigner: (given: ours.Assigner): theirs.Assigner => given,
  cluster: (given: ours.Cluster): theirs.Cluster => given,
  message: (given: ours.KafkaMessage): theirs.KafkaMessage => given,
  stored: (given: ours.RecordMetadata): theirs.RecordMetadata => given,
}
`

/** The classes from kafkajs's documentation pages about TypeScript. They must compile with either library. */
const typed = `
import { type Consumer, type ConsumerSubscribeTopics, type EachBatchPayload, type EachMessagePayload, Kafka, type Message, type Producer, type ProducerBatch, type TopicMessages } from "kafkajs"

export class Reader {
  private readonly consumer: Consumer = new Kafka({ clientId: "reader", brokers: ["localhost:9092"] }).consumer({ groupId: "g" })
  async start(inBatches: boolean): Promise<void> {
    const subscription: ConsumerSubscribeTopics = { topics: ["orders"], fromBeginning: false }
    await this.consumer.connect()
    await this.consumer.subscribe(subscription)
    const eachMessage = async ({ topic, partition, message }: EachMessagePayload) =>
      console.log(topic + "[" + partition + " | " + message.offset + "] / " + message.timestamp, message.value?.toString())
    const eachBatch = async ({ batch }: EachBatchPayload) => {
      for (const message of batch.messages) console.log(batch.topic, batch.partition, message.offset, message.size ?? 0)
    }
    await this.consumer.run(inBatches ? { eachBatch } : { eachMessage })
  }
  stop = (): Promise<void> => this.consumer.disconnect()
}

export class Writer {
  private readonly producer: Producer = new Kafka({ clientId: "writer", brokers: ["localhost:9092"] }).producer()
  start = (): Promise<void> => this.producer.connect()
  async write(orders: { id: string }[]): Promise<void> {
    const messages: Message[] = orders.map((order) => ({ key: order.id, value: JSON.stringify(order) }))
    const topicMessages: TopicMessages = { topic: "orders", messages }
    const batch: ProducerBatch = { topicMessages: [topicMessages] }
    await this.producer.sendBatch(batch)
  }
}
`

/**
 * Checks that every exported type of kafkajs exists, except those in the row "other types" of its reference page.
 */
function names(directory: string): string {
  const declared = readFileSync(join(directory, "node_modules/kafkajs/types/index.d.ts"), "utf8")
  const readme = readFileSync(join(repository, "docs/reference/kafkajs.md"), "utf8")
  const row = readme.split("\n").find((line) => line.startsWith("| other types"))
  const absent = new Set([...(row ?? "").matchAll(/`(\w+)`/g)].map(([, name]) => name))
  // A file of declarations also exports the names that lack the word "export".
  return [...declared.matchAll(/^(?:export )?(?:const|type|interface|class|enum|var) (\w+)/gm)]
    .map(([, name]) => {
      const line = `export type { ${name} } from "ottla/compat/kafkajs"`
      return absent.has(name)
        ? `// @ts-expect-error: docs/reference/kafkajs.md says that it is missing.\n${line}`
        : line
    })
    .join("\n")
}

async function compareTypes(directory: string): Promise<void> {
  const folder = join(directory, "types")
  mkdirSync(folder, { recursive: true })
  const files = {
    "types.ts": types,
    "names.ts": names(directory),
    "typed-kafkajs.ts": typed,
    "typed-ottla.ts": typed.replace('"kafkajs"', '"ottla/compat/kafkajs"'),
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const compilerOptions = {
    ...{ strict: true, noEmit: true, skipLibCheck: true, types: ["node"], target: "ESNext" },
    ...{ lib: ["ESNext"], module: "NodeNext" },
    paths: { "ottla/compat/kafkajs": [join(repository, "src/client/kafkajs/index.ts")] },
  }
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files: Object.keys(files) }))
  await runOk(process.execPath, [join(repository, "node_modules/typescript-native/bin/tsc"), "-p", folder], {
    timeoutMs: 300_000,
  })
}

export const kafkajsFacade: Check = {
  name: "kafkajs-facade",
  about: "kafkajs 2.2.4 and ottla/compat/kafkajs, the same programs",
  needsCalm: "kafkajs does not retry when a leader has moved",
  async run(context) {
    const { bootstrap, topic } = context
    const directory = await npmPackages("npm", ["kafkajs@2.2.4"])
    const modules = {
      kafkajs: pathToFileURL(join(directory, "node_modules/kafkajs/index.js")).href,
      ottla: pathToFileURL(join(repository, "dist/kafkajs.mjs")).href,
    }
    // This program runs first. A newly started Apache Kafka is slow with its first topic and group, and this is the
    // only program in which kafkajs tolerates that.
    const first = "getting-started"
    const others = readdirSync(samples).map((file) => basename(file, ".mjs"))
    const programs = [first, ...others.filter((name) => name !== first)]
    for (const name of programs) {
      const printed = async (kind: keyof typeof modules) => {
        const text = readFileSync(join(samples, `${name}.mjs`), "utf8")
        const program = join(directory, `${name}-${kind}.mjs`)
        writeFileSync(program, text.replace('from "kafkajs"', `from ${JSON.stringify(modules[kind])}`))
        const env = { KAFKAJS_NO_PARTITIONER_WARNING: "1" }
        const args = [program, bootstrap, topic(`facade-${name}-${kind}`)]
        return (await runOk(process.execPath, args, { env })).split("\n")
      }
      const [theirs, ours] = (await Promise.all([printed("kafkajs"), printed("ottla")])) as [string[], string[]]
      for (const [line, text] of theirs.entries()) expectEqual(ours[line], text, `${name}, line ${line + 1}`)
      expectEqual(ours.length, theirs.length, `${name}: lines`)
    }
    const [groups, steps] = await Promise.all([checkMixedGroups(context, modules), compareNest(context)])
    await compareTypes(directory)
    return `${programs.length} programs, ${groups} mixed groups, ${steps} steps of NestJS, and the types`
  },
}
