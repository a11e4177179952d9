/**
 * Tests transactions with client libraries: commit, abort, positions of a group, fencing, and consumers of committed
 * records.
 *
 * The programs in `programs/` do the same steps, one with each library. This module checks what they read, and what the
 * broker has stored.
 */
import { join } from "node:path"
import { buildBatch } from "../../src/core/protocol/record-batch.js"
import type { Check, CheckContext } from "../check.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { pythonWith } from "../clients/kafka-python.js"
import { goProgram, modules } from "../groups/go.js"
import { confluentAddon, purePackages } from "../groups/javascript.js"
import { expect, expectEqual, repository, runOk } from "../work.js"
import { committedOffset } from "./committed.js"

interface Launch {
  readonly command: string
  readonly args: readonly string[]
  readonly cwd?: string
}

interface TransactionClient {
  readonly name: string
  readonly about: string
  /** Installs and builds the client. Errors: `Skip`. */
  prepare(): Promise<Launch>
}

const programs = join(repository, "compat/transactions/programs")

const go = (name: string, module: keyof typeof modules): TransactionClient => ({
  name,
  about: `${name} ${modules[module]}`,
  prepare: async () => ({ command: await goProgram("go-transactions", join(programs, "go")), args: [name] }),
})

const clients: readonly TransactionClient[] = [
  {
    name: "kafkajs",
    about: "kafkajs 2.2.4",
    prepare: async () => ({
      command: process.execPath,
      args: [join(programs, "kafkajs.mjs"), "kafkajs"],
      cwd: await purePackages(),
    }),
  },
  {
    name: "confluent-kafka-javascript",
    about: "@confluentinc/kafka-javascript 1.10.1",
    prepare: async () => ({
      command: process.execPath,
      args: [join(programs, "kafkajs.mjs"), "confluent"],
      cwd: await confluentAddon(),
    }),
  },
  {
    name: "kafka-python",
    about: "kafka-python 3.0.13",
    prepare: async () => ({
      command: await pythonWith("kafka", "kafka-python==3.0.13"),
      args: [join(programs, "kafka_python.py")],
    }),
  },
  {
    name: "confluent-kafka-python",
    about: "confluent-kafka 2.16.2",
    prepare: async () => ({
      command: await pythonWith("confluent_kafka", "confluent-kafka==2.16.2"),
      args: [join(programs, "confluent_kafka_python.py")],
    }),
  },
  go("franz-go", "github.com/twmb/franz-go"),
  go("sarama", "github.com/IBM/sarama"),
]

const inputRecords = 10
const programTimeoutMs = 90_000

/** The committed values of both partitions. */
const expected = [0, 1].map((partition) => [
  "committed",
  ...Array.from({ length: inputRecords }, (_, i) => i)
    .filter((i) => i % 2 === partition)
    .map((i) => `copy-${i}`),
  "successor",
])

async function runProgram(context: CheckContext, client: TransactionClient): Promise<string> {
  const { command, args, cwd } = await client.prepare()
  const source = context.topic(`transactions-${client.name}-input`)
  const target = context.topic(`transactions-${client.name}`)
  const wire = await WireClient.connect(context)
  try {
    await wire.createTopic(source, 1)
    await wire.createTopic(target, expected.length)
    const records = Array.from({ length: inputRecords }, (_, i) => ({ value: Buffer.from(String(i)) }))
    await wire.produceToLeader(source, 0, buildBatch({ records, timestamp: Date.now() }))
    const output = await runOk(command, [...args, context.bootstrap, source, target], {
      timeoutMs: programTimeoutMs,
      ...(cwd !== undefined && { cwd }),
    })
    const lines = output.split("\n")
    for (const [partition, values] of expected.entries()) {
      const prefix = `read ${partition} `
      const read = lines.filter((line) => line.startsWith(prefix)).map((line) => line.slice(prefix.length))
      expectEqual(read, values, `committed records of partition ${partition}`)
      const stored: string[] = []
      for await (const { value } of wire.readPartition(target, partition)) stored.push(String(value))
      expectEqual(stored, values.toSpliced(-1, 0, "aborted"), `stored records of partition ${partition}`)
    }
    expectEqual(await committedOffset(wire, target, source, 0), inputRecords, "committed offset")
    const fenced = lines.find((line) => line.startsWith("fenced "))
    expect(fenced !== undefined, "the first producer was not fenced")
    return fenced.slice(0, 160)
  } finally {
    wire.close()
  }
}

export const transactionChecks: readonly Check[] = clients.map((client) => ({
  name: `transactions-${client.name}`,
  about: client.about,
  needsCalm: "a member that joins again also reads records again, and the programs do not expect this",
  run: (context) => runProgram(context, client),
}))
