/** Tests the share consumers of other clients: Kafka's Java tools, confluent-kafka-python and franz-go. */
import { join } from "node:path"
import { withClient } from "../../verify/harness/wire-client.js"
import type { Check, CheckContext } from "../check.js"
import { pythonWith } from "../clients/kafka-python.js"
import { modules } from "../groups/go.js"
import { kafkaTool, kafkaVersion } from "../kafka.js"
import { expect, expectEqual, onPath, repository, run, runOk, Skip, tail, temporaryDirectory } from "../work.js"
import { batchOf, createQueue, numbers, type Queue, untilFinished } from "./setup.js"

const needsCalm = "it expects exact delivery counts"

/** The value of each record is its offset. */
const filledQueue = (context: CheckContext, purpose: string, records: number): Promise<Queue> =>
  withClient(context, async (client) => {
    const queue = await createQueue(client, context.topic(purpose), { group: { "delivery.count.limit": "2" } })
    for (let first = 0; first < records; first += 10)
      await client.produceToLeader(queue.name, 0, batchOf(numbers(10, first).map(String)))
    return queue
  })

const finished = (context: CheckContext, queue: Queue) => withClient(context, (client) => untilFinished(client, queue))

const linesOf = (text: string): string[] => text.trim().split("\n")

async function consoleConsumer(context: CheckContext): Promise<void> {
  const queue = await filledQueue(context, "share-console", 10)
  const common = ["--bootstrap-server", context.bootstrap, "--group", queue.name]
  const consume = async (count: number, ...more: string[]) => {
    const args = ["--topic", queue.name, "--max-messages", String(count), "--formatter-property", "print.delivery=true"]
    return linesOf(await kafkaTool("kafka-console-share-consumer", [...common, ...args, ...more]))
  }
  const deliveries = (count: number, values: readonly number[]) => values.map((value) => `Delivery:${count}\t${value}`)
  const twice = [...deliveries(1, numbers(10)), ...deliveries(2, numbers(10))]
  expectEqual(await consume(20, "--release"), twice, "records that are released until their limit")
  await finished(context, queue)
  await kafkaTool("kafka-share-groups", [
    ...common,
    "--reset-offsets",
    "--topic",
    queue.name,
    "--to-earliest",
    "--execute",
  ])
  expectEqual(await consume(10), deliveries(1, numbers(10)), "records after the reset")
  const described = await kafkaTool("kafka-share-groups", [...common, "--describe"])
  expect(new RegExp(`${queue.name} +0 +\\d+ +0\\b`).test(described), `the offsets of the group:\n${described}`)
}

interface VerifiableEvent {
  readonly name: string
  readonly success?: boolean
  readonly partitions?: readonly { readonly offsets: readonly number[] }[]
}

async function verifiableConsumer(context: CheckContext): Promise<void> {
  const records = 2000
  const queue = await filledQueue(context, "share-verifiable", records)
  const output = await kafkaTool("kafka-verifiable-share-consumer", [
    ...["--bootstrap-server", context.bootstrap, "--topic", queue.name, "--group-id", queue.name],
    ...["--max-messages", String(records), "--acknowledgement-mode", "sync"],
  ])
  const events = linesOf(output).map((line) => JSON.parse(line) as VerifiableEvent)
  for (const name of ["records_consumed", "offsets_acknowledged"]) {
    const offsets = events
      .filter((event) => event.name === name && event.success !== false)
      .flatMap(({ partitions = [] }) => partitions.flatMap((each) => each.offsets))
    expectEqual(
      offsets.sort((a, b) => a - b),
      numbers(records),
      name,
    )
  }
  await finished(context, queue)
}

const javaTools: Check = {
  name: "share-java",
  about: `Apache Kafka's share consumer tools ${kafkaVersion}`,
  needsCalm,
  run: (context) => Promise.all([consoleConsumer(context), verifiableConsumer(context)]).then(() => undefined),
}

const python: Check = {
  name: "share-confluent-kafka-python",
  about: "confluent-kafka 2.16.2",
  needsCalm,
  async run(context) {
    const command = await pythonWith("confluent_kafka", "confluent-kafka==2.16.2")
    const records = 300
    const queue = await filledQueue(context, "share-python", records)
    const expected = numbers(records).flatMap((value) => (value % 3 === 0 ? [1, 2] : [1]).map((n) => `${value} ${n}`))
    const program = join(repository, "compat/share/programs/confluent_share.py")
    const output = await runOk(command, ["-B", program, context.bootstrap, queue.name, String(expected.length)])
    expectEqual(linesOf(output).sort(), expected.sort(), "values and delivery counts")
    await finished(context, queue)
    return undefined
  },
}

const franzModule = "github.com/twmb/franz-go"
const franzTests = ["TestShareGroup", "TestShareGroupAckOnClose", "TestShareGroupOffsetsAdmin", "TestShareGroupETL"]

const franzGo: Check = {
  name: "share-franz-go",
  about: `the share group tests of franz-go ${modules[franzModule]}`,
  async run({ bootstrap }) {
    if (!onPath("go")) throw new Skip("go is missing")
    const options = { cwd: temporaryDirectory("franz-go"), timeoutMs: 900_000 }
    const fetched = await run("go", ["mod", "download", "-json", `${franzModule}@${modules[franzModule]}`], options)
    if (fetched.code !== 0) throw new Skip(`go could not fetch franz-go: ${tail(fetched.stdout, 3)}`)
    const cwd = (JSON.parse(fetched.stdout) as { Dir: string }).Dir
    const env = { KGO_SEEDS: bootstrap, KGO_TEST_RF: "1", KGO_LOG_LEVEL: "none" }
    const args = ["test", "-count=1", "-vet=off", "-v", "-run", `^(${franzTests.join("|")})$`, "./pkg/kgo"]
    const { stdout, stderr } = await run("go", args, { ...options, cwd, env })
    const failed = franzTests.filter((name) => !stdout.includes(`--- PASS: ${name} `))
    expect(failed.length === 0, `${failed.join(", ")} did not pass:\n${tail(stdout + stderr, 40)}`)
    return `${franzTests.length} tests`
  },
}

export const clientChecks: readonly Check[] = [javaTools, python, franzGo]
