import assert from "node:assert/strict"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { until } from "../../../../verify/harness/until.js"
import { Client } from "../../../client/index.js"
import { Streams } from "../../../streams/index.js"
import { wordCount } from "../../../streams/runtime/fixtures/topologies.js"
import { quickGroups } from "../../../streams/threads/fixtures/real-broker.js"
import { RunningBroker } from "../fixtures/command.js"
import { jsonKeys } from "../json-schema.js"

const broker = new RunningBroker()
let client: Client
before(async () => {
  await broker.start(...Object.entries(quickGroups).map((each) => each.join("=")), "ottla.http.listeners=")
  client = new Client({ bootstrap: broker.bootstrap })
  await client.admin().createTopics([{ name: "lines", partitions: 2 }, { name: "counts" }])
  await client.producer().send({ topic: "lines", partition: 0, value: "tea tea" })
})
after(async () => {
  await client.close()
  await broker.stop()
})

const json = async (...args: string[]) => {
  const { code, out, err } = await broker.run(["streams", ...args, "-o", "json"])
  assert.equal(code, 0, err)
  return JSON.parse(out)
}
const topicsWith = async (prefix: string) =>
  (await client.admin().listTopics())
    .map(({ name }) => name)
    .filter((name) => name.startsWith(prefix) && !/-ottla-(codecs|offsets)$/.test(name))

async function counted(applicationId: string, store: string, groupProtocol: "streams" | "classic"): Promise<Streams> {
  const streams = new Streams(wordCount(store), {
    ...{ group: applicationId, groupProtocol, bootstrap: broker.bootstrap, applicationServer: "localhost:1" },
    ...{ stateDir: join(broker.directory, "state"), logger: { warn: () => {} } },
  })
  await streams.start()
  await until("the words are counted", () => streams.metrics().operators[`${store}-repartition-source`]?.sent === 2)
  return streams
}

for (const protocol of ["streams", "classic"] as const)
  test(`${protocol}: an application is listed and described, and after a reset it counts again`, async () => {
    const id = protocol
    await (await counted(`${id}-eu`, "totals", protocol)).close()
    await using first = await counted(id, "totals", protocol)
    const [listed, described, refused] = await Promise.all([
      json("list"),
      json("describe", id),
      broker.run(["streams", "reset", id, "--yes"]),
    ])
    assert.deepEqual(
      listed.find(({ applicationId }: { applicationId: string }) => applicationId === id),
      { applicationId: id, state: "Stable", protocol, members: 1, tasks: 4 },
    )
    assert.deepEqual(Object.keys(described), jsonKeys["streams describe"])
    const [member] = described.members
    assert.deepEqual(Object.keys(member), jsonKeys["streams describe member"])
    assert.deepEqual([member.endpoint, member.activeTasks.sort()], ["localhost:1", ["0_0", "0_1", "1_0", "1_1"]])
    assert.deepEqual(described.sources, [{ topic: "lines", partitions: 2, lag: 0 }])
    const internal = [`${id}-totals-changelog`, `${id}-totals-repartition`]
    assert.deepEqual(
      described.internalTopics.map(({ topic }: { topic: string }) => topic),
      internal,
    )
    assert.deepEqual([refused.code, /has members/.test(refused.err)], [1, true])
    await first.close()

    const [planned, unconfirmed] = await Promise.all([
      json("reset", id, "--dry-run"),
      broker.run(["streams", "reset", id]),
    ])
    assert.deepEqual(Object.keys(planned[0]), jsonKeys["streams reset"])
    assert.deepEqual(
      planned.map(({ name }: { name: string }) => name),
      ["lines-0", "lines-1", ...internal],
    )
    assert.equal(unconfirmed.code, 2)
    assert.equal((await topicsWith(id)).length, 4)

    const done = await broker.run(["streams", "reset", id, "--yes"])
    assert.match(done.out, /^lines-0: 1 -> 0$/m)
    assert.match(done.err, new RegExp(`${id}-eu-totals-changelog is kept`))
    await until("the topics are gone", async () => (await topicsWith(id)).length === 2)
    assert.deepEqual(await topicsWith(id), [`${id}-eu-totals-changelog`, `${id}-eu-totals-repartition`])
    assert.ok(!(await client.admin().listTopics()).some(({ name }) => name === `${id}-ottla-offsets`))
    // One run has the snapshots of the first start, and the other one has a changed topology.
    const store = protocol === "classic" ? "totals" : "sums"
    await using second = await counted(id, store, protocol)
    assert.equal(await second.query(store).get("tea"), 2)
  })

test("a group of consumers is not an application", async () => {
  await client.admin().alterGroupOffsets("billing", [{ topic: "lines", partition: 0, offset: 1n }])
  const [listed, ...others] = await Promise.all([
    broker.run(["streams", "list", "-o", "name"]),
    broker.run(["streams", "describe", "billing"]),
    broker.run(["streams", "reset", "billing", "--yes"]),
  ])
  assert.doesNotMatch(listed.out, /billing/)
  assert.deepEqual(
    others.map(({ code }) => code),
    [3, 3],
  )
})

test("a reset to a position needs --topic if the group has expired", async () => {
  await client.admin().createTopics([{ name: "old-ottla-offsets", partitions: 1 }])
  const { code, err } = await broker.run(["streams", "reset", "old", "--to", "latest", "--yes"])
  assert.deepEqual([code, /--topic/.test(err)], [2, true])
})
