/**
 * The checks `streams-versions-*`: an application with Avro keys and values runs in turns with another library.
 *
 * The other one is the last release or Java's Kafka Streams. This version has a schema with a new field. It also
 * continues once with the state that the release 67cfb06 has left, on a broker that is upgraded with it.
 */
import { delimiter, join } from "node:path"
import type * as clientLibrary from "../../src/client/index.js"
import { Client, schema, topic } from "../../src/client/index.js"
import type * as streamsLibrary from "../../src/streams/index.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { eventually } from "../../verify/harness/until.js"
import { buildRelease, importFrom, lastRelease, releases } from "../../verify/promises/releases.js"
import type { Check } from "../check.js"
import { javaClassPath, javaOptions } from "../kafka.js"
import { flinkJars } from "../registry/libraries.js"
import { RestartableBroker } from "../restartable-broker.js"
import { optionsFor } from "../upgrade/option-names.js"
import { expect, repository, start, tail, temporaryDirectory } from "../work.js"

const keyCount = 20
const withinMs = 120_000
const keySchema = { type: "record", name: "Key", fields: [{ name: "id", type: "int" }] }
const oldRow = { type: "record", name: "Row", fields: [{ name: "price", type: "int" }] }
const newRow = { ...oldRow, fields: [...oldRow.fields, { name: "discount", type: "int", default: 0 }] }

interface Stage {
  readonly bootstrap: string
  readonly registry: string
  readonly stateDir: string
  isDone(): Promise<boolean>
}

async function runOttla(root: string, row: object, { bootstrap, registry, stateDir, isDone }: Stage): Promise<void> {
  const { schema } = await importFrom<typeof clientLibrary>(root, "dist/client.mjs")
  const { Streams, string, topic, topology } = await importFrom<typeof streamsLibrary>(root, "dist/streams.mjs")
  const key = schema<{ id: number }>({ registry, avro: keySchema })
  const value = schema<{ price: number; discount: number }>({ registry, avro: row })
  const app = topology()
  app
    .stream(topic("sales", { key, value }))
    .repartition({ name: "moved" })
    .groupByKey()
    .reduce((sum, sale) => ({ ...sale, price: sum.price + sale.price - (row === newRow ? sum.discount : 0) }), {
      store: "sums",
    })
    .toStream()
    .map((sum, { id }) => ({ key: String(id), value: String(sum.price) }))
    .to(topic("totals", { key: string, value: string }))
  await using streams = new Streams(app, optionsFor(root, "streams", { group: "versions", bootstrap, stateDir }))
  await streams.start()
  await eventually("all sums are right", async () => expect(await isDone(), `wrong sums: ${streams.error}`))
}

async function runJava({ bootstrap, registry, isDone }: Stage): Promise<void> {
  const classPath = [await javaClassPath(), await flinkJars()].join(delimiter)
  const source = join(repository, "compat/clients/StreamsRegistry.java")
  const args = [bootstrap, registry, temporaryDirectory("streams"), JSON.stringify(keySchema), JSON.stringify(oldRow)]
  const child = start("java", [...javaOptions, "-cp", classPath, source, ...args], { stdio: ["pipe", "pipe", "pipe"] })
  const java = new RunningTool("Kafka Streams", child)
  try {
    await java.until("all sums are right", isDone, withinMs)
    child.stdin!.end()
    expect((await java.ended()) === 0, `Java has failed:\n${tail(java.output, 30)}`)
  } finally {
    if (java.isAlive) await java.kill()
  }
}

const libraries = {
  java: runJava,
  "67cfb06": async (stage: Stage) => runOttla(await buildRelease(releases[1]!), oldRow, stage),
  "last-release": async (stage: Stage) => runOttla(await buildRelease(lastRelease), oldRow, stage),
  now: (stage: Stage) => runOttla(repository, newRow, stage),
}

type Library = keyof typeof libraries

async function inTurns(
  turns: readonly Library[],
  bootstrap: string,
  registry: string,
  between?: () => Promise<void>,
): Promise<string> {
  await using client = new Client({ bootstrap })
  await client.admin().createTopics(["sales", "totals"].map((name) => ({ name, partitions: 3 })))
  const sales = topic("sales", {
    key: schema<object>({ registry, avro: keySchema }),
    value: schema<object>({ registry, avro: oldRow }),
  })
  const producer = client.producer()
  const ids = [...Array(keyCount).keys()]
  const stateDir = temporaryDirectory("streams")
  for (const [turn, library] of turns.entries()) {
    if (turn > 0) await between?.()
    await Promise.all(ids.map((id) => sales.send(producer, { key: { id }, value: { price: 100 + id } })))
    const isDone = async (): Promise<boolean> => {
      const totals = new Map<number, number>()
      await using consumer = client.consumer({ topics: ["totals"], until: "latest", isolationLevel: "read_committed" })
      for await (const { key, value } of consumer) totals.set(Number(String(key)), Number(String(value)))
      return ids.every((id) => totals.get(id) === (turn + 1) * (100 + id))
    }
    await libraries[library]({ bootstrap, registry, stateDir, isDone })
  }
  return `${turns.join(", ")}: ${keyCount} sums with Avro keys and an evolved schema are right after each turn`
}

const brokerSettings = {
  "offsets.topic.replication.factor": "1",
  "transaction.state.log.replication.factor": "1",
  "transaction.state.log.min.isr": "1",
  "group.initial.rebalance.delay.ms": "0",
}

const inTurnsWith = (other: Library): Check => ({
  name: `streams-versions-${other}`,
  about: `state with codecs of the registry, in turns with ${other}`,
  needsBroker: false,
  async run({ against }) {
    // Apache Kafka has no registry.
    const registry = await BrokerProcess.start()
    try {
      const broker = await RestartableBroker.start({ against, brokerSettings })
      return await broker.during(() => inTurns([other, "now", other, "now"], broker.bootstrap, registry.url))
    } finally {
      await registry.kill()
    }
  },
})

const earlyState: Check = {
  name: "streams-versions-67cfb06",
  about: "state of 67cfb06 with codecs of the registry",
  needsBroker: false,
  async run() {
    const program = join(await buildRelease(releases[1]!), "dist/ottla.js")
    let broker = await BrokerProcess.start({ program, settings: brokerSettings })
    const upgrade = async (): Promise<void> => {
      await broker.stop()
      broker = await BrokerProcess.start({ ...broker.options, program: undefined })
    }
    return inTurns(["67cfb06", "now"], broker.bootstrap, broker.url, upgrade).finally(() => broker.kill())
  },
}

export const streamsVersions: readonly Check[] = [earlyState, inTurnsWith("last-release"), inTurnsWith("java")]
