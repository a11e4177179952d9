/** Gives an unknown option to each public call outside the API of kafkajs. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import {
  Client,
  closeOnSignal,
  type HandlerContext,
  json,
  schema,
  SchemaRegistry,
  serverSentEvents,
  string,
  topic,
} from "../../client/index.js"
import { migrationSql, postgres } from "../../client/postgres/index.js"
import { sql, Streams, testTopology, topology, tumbling } from "../../streams/index.js"
import { type Broker, createBroker, simulate } from "./index.js"

/** A spread hides it from the type checker, as in a program. */
const wrong = { wrong: 1 } as object
const record = { topic: "t", value: "v" }
const lines = topic("t", { key: string, value: string })
const nothing = (): void => {}

async function assertRefused(calls: Readonly<Record<string, () => unknown>>): Promise<void> {
  for (const [name, call] of Object.entries(calls))
    await assert.rejects(async () => call(), { message: /^wrong: .+ has no such option\. .*Its options are / }, name)
}

const withBroker = (name: string, run: (broker: Broker) => Promise<void>) =>
  test(name, async () => {
    await using broker = await createBroker({ topics: { t: 1 } })
    await run(broker)
  })

withBroker("the client refuses an unknown option for each of its parts", async (broker) => {
  const client = broker.client()
  const user = { mechanism: "plain", username: "u", password: "p" } as const
  await assertRefused({
    client: () => new Client(wrong),
    tls: () => new Client({ tls: wrong }),
    password: () => new Client({ sasl: { ...user, ...wrong } }),
    oauth: () => new Client({ sasl: { mechanism: "oauthbearer", token: "t", ...wrong } }),
    producer: () => client.producer(wrong),
    transactions: () => client.producer({ transactionalId: "p", ...wrong }),
    consumer: () => client.consumer({ topics: ["t"], ...wrong }),
    member: () => client.consumer({ group: "g", topics: ["t"], ...wrong, from: "latest" }),
    queue: () => client.queue({ group: "q", topics: ["t"], ...wrong }),
    limit: () => client.queue({ group: "q", topics: ["t"], limit: wrong }),
    schedule: () => client.schedule({ name: "s", cron: "* * * * *", ...record, ...wrong }),
    follow: () => client.follow({ topic: "t", key: "k", ...wrong }),
    position: () => client.position({ topic: "t", key: "k", ...wrong }),
    serverSentEvents: () => serverSentEvents(client.follow({ topic: "t", key: "k" }), wrong),
    deadLetters: () => client.deadLetters({ group: "q", ...wrong }),
    admin: () => client.admin(wrong),
    closeOnSignal: () => closeOnSignal(wrong, client),
    topic: () => topic("t", { key: string, value: string, ...wrong }),
    json: () => json(undefined, wrong),
    schema: () => schema({ registry: "http://127.0.0.1:1", ...wrong }),
  })
})

withBroker("a send with an unknown option is refused, and stores nothing", async (broker) => {
  const producer = broker.client().producer()
  await assertRefused({
    send: () => producer.send(record, wrong),
    sendAll: () => producer.sendAll([record], wrong),
    sendAllSettled: () => producer.sendAllSettled([record], wrong),
    typed: () => lines.send(producer, { value: "v" }, wrong),
    flush: () => producer.flush(wrong),
    close: () => producer.close(wrong),
  })
  await assert.rejects(producer.send(record, wrong), { name: "ConfigError", stored: "no" })
  await producer.flush()
  assert.deepEqual(await broker.records("t"), [])
})

withBroker("the calls of consumers, queues and schedules refuse an unknown option", async (broker) => {
  await broker.produce("t", "v")
  const client = broker.client()
  const consumer = client.consumer({ group: "g", topics: ["t"], from: "earliest", autoCommit: false })
  const queue = client.queue({ group: "q", topics: ["t"], from: "earliest" })
  const [delivery] = await queue.receive()
  const letters = client.deadLetters({ group: "q" })
  await assertRefused({
    poll: () => consumer.poll(wrong),
    records: () => consumer.records(wrong),
    batches: () => consumer.batches(wrong),
    read: () => lines.read(consumer, wrong).next(),
    commit: () => consumer.commit(undefined, wrong),
    committed: () => consumer.committed(wrong),
    run: () => consumer.run(nothing, wrong),
    retry: () => consumer.run(nothing, { retry: wrong }),
    process: () => client.producer({ transactionalId: "p" }).process(consumer, nothing, wrong),
    ready: () => queue.ready(wrong),
    receive: () => queue.receive(wrong),
    release: () => delivery!.release(wrong),
    work: () => queue.run(nothing, wrong),
    peek: () => letters.peek(wrong),
    count: () => letters.count(wrong),
    redrive: () => letters.redrive(wrong),
    drop: () => letters.drop({ ids: [], ...wrong }),
    schedule: () => client.schedule({ name: "s", cron: "* * * * *", ...record }).run(wrong),
  })
})

withBroker("each method of the admin client refuses an unknown option, also if it has no items", async (broker) => {
  const admin = broker.client().admin()
  const voter = { id: 9, directoryId: "AAAAAAAAAAAAAAAAAAAAAA", endpoint: { name: "C", host: "h", port: 1 } }
  /** The arguments before the options. Default: an empty list. */
  const before: [RegExp, unknown[]][] = [
    [/^(list(Topics|ThrottledClients|Groups|Transactions)|describe(Cluster|Quorum|Features)|readCluster)/, []],
    [/^(describe(Deliveries|Jobs)|explainGroup|list(Share)?GroupOffsets|groupLag|\w+DelegationToken)$/, ["g"]],
    [/^(removeMembers|listPendingOffsets|(alter|delete)(Share)?GroupOffsets)$/, ["g", []]],
    [/Voter$/, [voter]],
    [/Broker$/, [9]],
    [/^(set|delete)User$/, [{ name: "u", password: "p" }]],
  ]
  const internal = ["connectTo", "countDeadLetters", "shiftByRecords", "listNotedOffsets"]
  const methods = Object.entries(admin).filter(([name, each]) => typeof each === "function" && !internal.includes(name))
  assert.ok(methods.length > 55)
  for (const [name, method] of methods) {
    const given = name === "createDelegationToken" ? [{}] : (before.find(([names]) => names.test(name))?.[1] ?? [[]])
    await assertRefused({ [name]: () => method(...given, wrong) })
  }
  for (const name of ["start", "pause", "resume", "promote", "stop", "recover", "compare"] as const)
    await assertRefused({ [name]: () => admin.mirrors[name]("m", wrong) })
  await assertRefused({
    topic: () => admin.createTopics([{ name: "n", ...wrong }]),
    partitions: () => admin.createPartitions([{ name: "t", count: 2, ...wrong }]),
    setUser: () => admin.setUser({ name: "u", password: "p", ...wrong }),
    deleteUser: () => admin.deleteUser({ name: "u", ...wrong }),
    token: () => admin.createDelegationToken(wrong),
    quotas: () => admin.describeQuotas(wrong),
    entity: () => admin.alterQuotas([{ entity: { user: "u", ...wrong }, values: { producer_byte_rate: 1 } }]),
    change: () =>
      admin.incrementalAlterConfigs([
        { type: "topic", name: "t", changes: [{ name: "retention.ms", value: "1", ...wrong }] },
      ]),
    feature: () => admin.updateFeatures([{ name: "share.version", level: 1, ...wrong }]),
    acls: () => admin.deleteAcls([wrong]),
  })
})

withBroker("a misspelt validateOnly creates no topic, and the error suggests the name", async (broker) => {
  const admin = broker.client().admin()
  await assert.rejects(admin.createTopics([{ name: "n" }], { validateonly: true } as object), {
    message: /Did you mean validateOnly\? Its options are validateOnly, timeout, signal$/,
  })
  assert.deepEqual(
    (await admin.listTopics()).map(({ name }) => name),
    ["t"],
  )
})

test("the client of a registry refuses an unknown option before it sends a request", async () => {
  const url = "http://127.0.0.1:1"
  const registry = new SchemaRegistry(url)
  const text = { schemaType: "AVRO", schema: '"int"' } as const
  await assertRefused({
    registry: () => new SchemaRegistry({ url, ...wrong }),
    subjects: () => registry.subjects(wrong),
    versions: () => registry.versions("s", wrong),
    version: () => registry.version("s", 1, wrong),
    register: () => registry.register("s", text, wrong),
    lookUp: () => registry.lookUp("s", text, wrong),
    compatibility: () => registry.compatibility("s", text, wrong),
    setMode: () => registry.setMode("IMPORT", "s", wrong),
    deleteSubject: () => registry.deleteSubject("s", wrong),
    deleteVersion: () => registry.deleteVersion("s", 1, wrong),
  })
})

withBroker("the calls of ottla/postgres refuse an unknown option before they use the database", async (broker) => {
  const unused = () => assert.fail("the database was used")
  const database = { transaction: unused, rows: unused }
  const store = postgres(broker.client(), database)
  await assertRefused({
    postgres: () => postgres(broker.client(), database, wrong),
    migrationSql: () => migrationSql(wrong),
    onceInBatches: () => store.onceInBatches(nothing, wrong),
    relay: () => store.relay().run(wrong),
    send: () => store.outbox({} as never).send(record, wrong),
  })
})

withBroker("stream applications, their stores and the test driver refuse an unknown option", async (broker) => {
  const counting = topology()
  const grouped = counting.stream(lines).groupByKey()
  const counts = grouped.count({ store: "counts" })
  const windows = grouped.windowedBy(tumbling("1m", { grace: 0 })).count({ store: "windows" })
  const driver = testTopology(counting)
  const running = await broker.streams(counting, { group: "app" })
  const { app } = running
  await assertRefused({
    application: () => new Streams(counting, { group: "app", ...wrong }),
    producer: () => new Streams(counting, { group: "app", producer: wrong }),
    http: () => new Streams(counting, { group: "app", http: { port: 0, ...wrong } }),
    run: () => new Streams(counting, { group: "app" }).run(wrong),
    operator: () => topology().stream(lines).mapValues(nothing, wrong),
    retry: () => topology().stream(lines).mapValues(nothing, { retry: wrong }),
    sql: () => sql("", wrong),
    driver: () => testTopology(counting, wrong),
    range: () => [...driver.store(counts).range(wrong)],
    fetch: () => [...driver.store(windows).fetch("k", wrong)],
    query: () => app.query(counts, wrong),
    queriedRange: () => app.query(counts).range(wrong),
    queriedWindows: () => app.query(windows).fetchAll(wrong),
    crash: () => running.crash(wrong),
  })
})

withBroker("the test broker and the simulation refuse an unknown option", async (broker) => {
  await assertRefused({
    createBroker: () => createBroker(wrong),
    topic: () => broker.createTopics({ n: wrong }),
    records: () => broker.records("t", wrong),
    crash: () => broker.crash(wrong),
    faults: () => broker.faults.on(wrong, { drop: true }),
    groupLag: () => broker.until.groupLag("g", 0, wrong),
    groupStable: () => broker.until.groupStable("g", 1, wrong),
    until: () => broker.until.records("t", 1, wrong),
    is: () => broker.until.is("true", () => true, wrong),
    simulate: () => simulate(wrong, async () => {}),
  })
  await simulate({ seed: 1 }, ({ faults }) => assertRefused({ begin: () => faults.begin(wrong) }))
})

withBroker("a time that is not inside at does not select the end of a partition", async (broker) => {
  const query = { topic: "t", partition: 0, timestamp: 0 }
  await assert.rejects(broker.client().admin().listOffsets([query]), { message: /Write at: \{ timestamp \}$/ })
})

withBroker("the handlers of consumers and queues may pass their context as options", async (broker) => {
  await broker.produce("t", "v")
  const client = broker.client()
  const producer = client.producer()
  const handler = (_: unknown, context: HandlerContext) => producer.send({ topic: "out", value: "v" }, context)
  await client.consumer({ group: "g", topics: ["t"], until: "latest" }).run(handler)
  void client.queue({ group: "q", topics: ["t"], from: "earliest" }).run(handler)
  await broker.until.records("out", 2, { timeout: hangMs })
})

withBroker("a wrong signal or handler is refused, and the consumer can still run", async (broker) => {
  await broker.produce("t", "v")
  const consumer = broker.client().consumer({ group: "g", topics: ["t"], until: "latest" })
  const controller = new AbortController()
  await assert.rejects(consumer.run(nothing, { signal: controller as never }), { message: /^signal: it is not an/ })
  await assert.rejects(consumer.run(nothing, controller.signal as never), { message: /not the signal itself$/ })
  await assert.rejects(consumer.run({ eachMessage: nothing } as never), { message: /the handler is not a function$/ })
  const values: string[] = []
  await consumer.run(({ value }) => values.push(String(value)), controller)
  assert.deepEqual(values, ["v"])
})

withBroker("an option that is undefined counts as absent", async (broker) => {
  const producer = broker.client().producer({ wrong: undefined } as object)
  assert.equal((await producer.send(record)).offset, 0n)
})

withBroker("a wrong duration is refused with the name of its option", async (broker) => {
  const client = broker.client()
  assert.throws(() => client.producer({ linger: -1 }), { message: /^linger: -1 is not/ })
  assert.throws(() => client.consumer({ topics: ["t"], maxWait: "soon" }), {
    message: /^maxWait: "soon" is not a duration/,
  })
})
