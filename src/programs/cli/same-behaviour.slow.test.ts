import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { type Broker, createBroker } from "../testing/index.js"
import { runOttla } from "./fixtures/command.js"
import { byClient, byCommand, byHttp, type Interface, type PlainRecord, plain } from "./fixtures/interfaces.js"

interface Operation {
  /** `auto.create.topics.enable`. Default: true. */
  readonly createsTopics?: false
  run(by: Interface, broker: Broker): Promise<unknown>
  /** The result, or the message of the error. */
  readonly expected: unknown
  /** Results that differ. */
  readonly except?: { readonly client?: unknown; readonly http?: unknown }
}

/** The client waits `maxBlockMs` for a topic, because another program may create it. */
const waitsForTopic = { client: "TIMED_OUT" }
const record: PlainRecord = { key: null, value: "a", headers: [] }
const unusual: PlainRecord[] = [
  { ...record, value: "" },
  { ...record, key: "" },
  { ...record, key: "k", value: null },
  {
    key: "é",
    value: "end",
    headers: [
      ["b", "1=2"],
      ["a", ""],
      ["b", "3"],
    ],
  },
]

const topicOf = async (broker: Broker, name: string) => (await broker.topics()).find((topic) => topic.name === name)

/** Stores "new" records, as soon as the topic exists, until the reader has returned one record. */
async function firstValue(by: Interface, broker: Broker, topic: string, groupId?: string): Promise<string> {
  let isOver = false
  const first = by.first(topic, groupId).finally(() => (isOver = true))
  const store = async (): Promise<boolean> => {
    if ((await topicOf(broker, topic)) !== undefined) await broker.produce(topic, "new")
    return isOver
  }
  return (await Promise.all([first, broker.until.is("a record is read", store, { timeout: hangMs })]))[0]
}

async function valuesAfterAbort(by: Interface, broker: Broker, isolation?: "read_uncommitted"): Promise<unknown> {
  const producer = broker.client().producer({ transactionalId: "x" })
  const aborted = producer.transaction(async (transaction) => {
    await transaction.send({ topic: "t", value: "aborted" })
    throw new Error("abort")
  })
  await assert.rejects(aborted, /abort/)
  await broker.produce("t", "end")
  await broker.until.records("t", 1, { isolationLevel: "read_committed", timeout: hangMs })
  return (await by.all("t", isolation)).map(({ value }) => value)
}

const operations: Record<string, Operation> = {
  "producing creates a missing topic with the defaults of the cluster": {
    run: async (by, broker) => {
      await by.produce("missing", record)
      return [(await topicOf(broker, "missing"))?.partitions.length, (await broker.records("missing")).length]
    },
    expected: [2, 1],
  },
  "producing to a missing topic fails if the cluster creates none": {
    createsTopics: false,
    run: (by) => by.produce("missing", record),
    expected: "not found",
    except: waitsForTopic,
  },
  "a member of a group creates a missing topic": {
    run: (by, broker) => firstValue(by, broker, "missing", "g"),
    expected: "new",
  },
  "a member fails for a missing topic if the cluster creates none": {
    createsTopics: false,
    run: (by) => by.first("missing", "g"),
    expected: "not found",
    except: waitsForTopic,
  },
  "a reader without a group does not create a missing topic": {
    run: (by, broker) => firstValue(by, broker, "missing"),
    expected: "not found",
    except: { client: "new" },
  },
  "a reader without a group fails for a missing topic if the cluster creates none": {
    createsTopics: false,
    run: (by) => by.first("missing"),
    expected: "not found",
    except: waitsForTopic,
  },
  "a key selects the partition that Kafka's producer selects": {
    run: async (by, broker) => {
      await broker.createTopics({ wide: 100 })
      for (const key of ["21", "foobar", ""]) await by.produce("wide", { ...record, key })
      return Object.fromEntries((await broker.records("wide")).map(({ key, partition }) => [key, partition]))
    },
    expected: { "21": 40, foobar: 66, "": 81 },
  },
  "a record needs all in-sync replicas, is stored once, and survives a power cut": {
    run: async (by, broker) => {
      const lost = broker.faults.on({ api: "Produce", nth: 1, where: ({ acks }) => acks === -1 }, { close: "answer" })
      await by.produce("t", record)
      await broker.crash({ power: true })
      await broker.restart()
      return [lost.count, (await broker.records("t")).length]
    },
    expected: [1, 1],
  },
  "null and empty keys and values, and repeated headers, are stored and returned unchanged": {
    run: async (by, broker) => {
      for (const each of unusual) await by.produce("t", each)
      return [(await broker.records("t")).map(plain), await by.all("t")]
    },
    expected: [unusual, unusual],
  },
  "a record has the time at which it was sent": {
    run: async (by, broker) => {
      await by.produce("t", record)
      // The clocks of two processes differ a little.
      return Math.abs((await broker.records("t"))[0]!.timestamp - broker.clock.nowMs) < 60_000
    },
    expected: true,
  },
  "a reader without a group starts at the end": {
    run: (by, broker) => broker.produce("t", "old").then(() => firstValue(by, broker, "t")),
    expected: "new",
  },
  "a new group reads the existing records": {
    run: (by, broker) => broker.produce("t", "old").then(() => firstValue(by, broker, "t", "g")),
    expected: "old",
  },
  "aborted records are left out by default": { run: valuesAfterAbort, expected: ["end"] },
  "read_uncommitted includes aborted records": {
    run: (by, broker) => valuesAfterAbort(by, broker, "read_uncommitted"),
    expected: ["aborted", "end"],
  },
  "a created topic has the defaults of the cluster": {
    run: async (by, broker) => {
      await by.createTopic("made")
      return (await topicOf(broker, "made"))?.partitions.map(({ replicas }) => replicas.length)
    },
    expected: [1, 1],
  },
  "creating an existing topic fails": { run: (by) => by.createTopic("t"), expected: "exists" },
  "deleting a missing topic fails": { run: (by) => by.deleteTopic("missing"), expected: "not found" },
  "deleting a missing group fails": { run: (by) => by.deleteGroup("missing"), expected: "not found" },
  "the lag counts partitions without a commit from their first offset, and no deleted records": {
    run: async (by, broker) => {
      await broker.createTopics({ three: 3 })
      for (const partition of [0, 1, 2]) await broker.produce("three", Array(5).fill({ partition, value: "a" }))
      const admin = broker.client().admin()
      await admin.deleteRecords([1, 2].map((partition) => ({ topic: "three", partition, before: 3n })))
      await admin.alterGroupOffsets(
        "g",
        [0, 1].map((partition) => ({ topic: "three", partition, offset: 1n })),
      )
      return by.lag("g")
    },
    expected: 4 + 2 + 2,
  },
}

for (const [rule, { createsTopics = true, run, expected, except }] of Object.entries(operations))
  test(`in client, command and HTTP API, ${rule}`, async () => {
    const settings = { "auto.create.topics.enable": createsTopics, "num.partitions": 2 }
    const resultOf = async (open: (broker: Broker) => Interface): Promise<unknown> => {
      await using broker = await createBroker({ port: 0, http: true, settings, topics: { t: 1 } })
      return await run(open(broker), broker).catch(({ message }: Error) => message)
    }
    const [client, command, http] = await Promise.all(
      [(broker: Broker) => byClient(broker, createsTopics ? hangMs : 1_000), byCommand, byHttp].map(resultOf),
    )
    assert.deepEqual({ client, command, http }, { client: expected, command: expected, http: expected, ...except })
  })

test("the command says that it has created a topic, or how to create it", async () => {
  for (const [creates, code, message] of [
    [true, 0, /^ottla: topic new was created: 1 partition\n$/],
    [false, 3, /there is no topic new.*create it with ottla topic create new\n$/],
  ] as const) {
    await using broker = await createBroker({ port: 0, settings: { "auto.create.topics.enable": creates } })
    const args = ["produce", "new", "-b", broker.bootstrap]
    const ran = await runOttla(args, { input: "a\n" })
    assert.equal(ran.code, code)
    assert.match(ran.err, message)
  }
})

test("Kafka's tool shows no partition that has neither a commit nor a member", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 2 } })
  await broker
    .client()
    .admin()
    .alterGroupOffsets("g", [{ topic: "t", partition: 1, offset: 0n }])
  const args = ["kafka", "consumer-groups", "--bootstrap-server", broker.bootstrap, "--describe", "--group", "g"]
  const { out } = await runOttla(args)
  assert.deepEqual(
    [...out.matchAll(/^g +t +(\d)/gm)].map(([, partition]) => partition),
    ["1"],
  )
})
