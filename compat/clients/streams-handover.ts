/**
 * The check `streams-handover`: Java's Kafka Streams and `ottla/streams` run one application in turns.
 *
 * Each turn continues with the offsets and changelogs of the one before. The results must be those of a run without a
 * break. The topology has each kind of store.
 */
import { join } from "node:path"
import { Client } from "../../src/client/index.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { TableOf } from "../../src/streams/dsl/table.js"
import {
  Streams,
  session,
  sliding,
  string,
  type Table,
  testTopology,
  topic,
  topology,
  tumbling,
  type Windowed,
} from "../../src/streams/index.js"
import type { Check } from "../check.js"
import { javaClassPath, javaOptions, kafkaVersion } from "../kafka.js"
import { RestartableBroker } from "../restartable-broker.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { expect, expectEqual, onPath, repository, Skip, start, tail, temporaryDirectory } from "../work.js"

const applicationId = "handover"
const partitions = 2
const turns = ["Java", "Ottla", "Java", "Ottla"] as const
const recordsPerTurn = 300
const keys = 6
const withinMs = 120_000
const inputs = ["events", "replies", "prices", "owners", "teams"]
/** For these, the order and the number of updates depend on timing. Only the last value of each key is compared. */
const tables = ["counts", "regrouped", "sliding", "sessions", "members", "sizes"]
const outputs = [...tables, "final", "suppressed", "pairs", "priced"]

const texts = (name: string) => topic(name, { key: string, value: string })

function write(table: TableOf<unknown, unknown>, name: string): void {
  const keyText = (key: string | Windowed<string>) =>
    typeof key === "string" ? key : `${key.key}@${key.start}-${key.end}`
  const updates = (table as Table<string | Windowed<string>, unknown>).toStream()
  updates.map((value, key) => ({ key: keyText(key), value: value === null ? null : String(value) })).to(texts(name))
}

function handoverTopology() {
  const app = topology()
  const events = app.stream(texts("events"))
  const owners = app.table(texts("owners"), { store: "owners" })
  const prices = app.table(texts("prices"), { store: "prices", versioned: 100_000 })
  const both = (left: string, right: string | null) => `${left}+${right}`
  const grouped = events.groupByKey()
  write(events.groupBy((value) => value, { name: "by-value" }).count({ store: "counts" }), "counts")
  const regrouped = events.groupBy((value) => value, { name: "regroup" }).windowedBy(tumbling(70, { grace: 100_000 }))
  write(regrouped.count({ store: "regrouped" }), "regrouped")
  write(
    grouped.windowedBy(tumbling(70, { grace: 0, emit: "final" })).count({ store: "final", retention: 100_000 }),
    "final",
  )
  write(
    grouped
      .windowedBy(tumbling(70, { grace: 0 }))
      .count({ store: "tumbling" })
      .suppress("close", { name: "calm" }),
    "suppressed",
  )
  write(grouped.windowedBy(sliding(40, { grace: 0 })).count({ store: "sliding" }), "sliding")
  write(grouped.windowedBy(session(22, { grace: 0 })).count({ store: "sessions" }), "sessions")
  events.leftJoin(app.stream(texts("replies")), both, { name: "pairs", within: 30, grace: 10 }).to(texts("pairs"))
  events.join(prices, both, { name: "priced", grace: 50 }).to(texts("priced"))
  write(
    owners.join(app.table(texts("teams"), { store: "teams" }), both, { name: "members", on: (team) => team }),
    "members",
  )
  write(
    owners.groupBy((team, key) => ({ key: team, value: key }), { name: "by-team" }).count({ store: "sizes" }),
    "sizes",
  )
  return app
}

/** Times rise, in steps that never equal the gap of the sessions. */
function inputOf(random: SeededRandom, turn: number, startMs: number) {
  return Array.from({ length: recordsPerTurn }, (_, index) => {
    const number = turn * recordsPerTurn + index
    const timestamp = startMs + 3 * number
    // Each key begins with a price, because only Ottla joins an earlier record with the first version.
    if (number < keys) return { topic: "prices", key: `key-${number}`, value: "first", timestamp }
    const name = random.int(2) === 0 ? "events" : inputs[random.int(inputs.length)]!
    const team = `team-${random.int(4)}`
    const [key, value] =
      name === "teams"
        ? [team, `name-${number}`]
        : [`key-${random.int(keys)}`, name === "owners" ? team : `v${random.int(9)}`]
    return { topic: name, key, value, timestamp }
  })
}

function summary(name: string, records: readonly { key: Buffer | null; value: Buffer | null }[]): string[] {
  const pairs = records.map(({ key, value }) => [String(key), value?.toString()] as const)
  const kept = tables.includes(name) ? [...new Map(pairs)].filter(([, value]) => value !== undefined) : pairs
  return kept.map((pair) => pair.join(" ")).sort()
}

async function handOver(bootstrap: string, classPath: string): Promise<string> {
  await using client = new Client({ bootstrap })
  const admin = client.admin()
  await admin.createTopics([...inputs, ...outputs].map((name) => ({ name, partitions })))
  const reference = testTopology(handoverTopology(), { partitions })
  const random = new SeededRandom("handover")
  const startMs = Math.floor(Date.now() / 70_000) * 70_000

  /** The offsets of all inputs and internal topics are at their last records, or after them. */
  const isDone = async (): Promise<boolean> => {
    const offsets = await admin.listGroupOffsets(applicationId)
    const read = (await admin.listTopics())
      .map(({ name }) => name)
      .filter((name) => inputs.includes(name) || /^handover-.*(repartition|topic)$/.test(name))
    const committed = (name: string, partition: number) =>
      offsets.find((each) => each.topic === name && each.partition === partition)?.offset ?? 0n
    for await (const record of client.consumer({ topics: read, until: "latest" }))
      if (record.offset >= committed(record.topic, record.partition)) return false
    return true
  }

  for (const [turn, library] of turns.entries()) {
    const records = inputOf(random, turn, startMs)
    await client.producer().sendAll(records)
    for (const { topic: name, ...record } of records) await reference.send(texts(name), record)
    if (library === "Ottla") {
      await using app = new Streams(handoverTopology(), { group: applicationId, bootstrap, cacheBytes: 0 })
      await app.start()
      for (const endMs = Date.now() + withinMs; !(await isDone());)
        expect(app.error === undefined && Date.now() < endMs, `Ottla has not finished: ${app.error}`)
      continue
    }
    // A streams group keeps its first topology, and the two libraries may describe it differently.
    const source = join(repository, "compat/clients/StreamsHandover.java")
    const args = [
      ...javaOptions,
      "-cp",
      classPath,
      source,
      bootstrap,
      turn === 0 ? "streams" : "classic",
      temporaryDirectory("streams"),
    ]
    const child = start("java", args, { stdio: ["pipe", "pipe", "pipe"] })
    const java = new RunningTool("Kafka Streams", child)
    try {
      await java.until("Java has processed its input", isDone, withinMs)
      child.stdin!.end()
      expect((await java.ended()) === 0, `Java has failed:\n${tail(java.output, 30)}`)
    } finally {
      if (java.isAlive) await java.kill()
    }
  }

  let count = 0
  for (const name of outputs) {
    const records = []
    for await (const record of client.consumer({ topics: [name], until: "latest", isolationLevel: "read_committed" }))
      records.push(record)
    const expected = summary(name, await reference.read(name))
    expect(expected.length > 0, `the input has no results in ${name}`)
    expectEqual(summary(name, records), expected, `the results in ${name}`)
    count += expected.length
  }
  return `${turns.join(", ")}: ${count} results of ${outputs.length} operators are those of a run without a break`
}

export const streamsHandover: Check = {
  name: "streams-handover",
  about: `Kafka Streams ${kafkaVersion} and ottla/streams in turns`,
  needsBroker: false,
  async run({ against }) {
    const classPath = await javaClassPath()
    if (!onPath("javac")) throw new Skip("javac is missing")
    const brokerSettings = {
      "offsets.topic.replication.factor": "1",
      "group.initial.rebalance.delay.ms": "0",
      "group.streams.initial.rebalance.delay.ms": "0",
    }
    const broker = await RestartableBroker.start({ against, brokerSettings })
    return broker.during(() => handOver(broker.bootstrap, classPath))
  },
}
