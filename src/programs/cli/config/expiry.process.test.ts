import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { Client } from "../../../client/index.js"
import { RunningBroker } from "../fixtures/command.js"

const dayMs = 86_400_000
const broker = new RunningBroker()
let client: Client
before(async () => {
  await broker.start("log.retention.hours=240")
  client = new Client({ bootstrap: broker.bootstrap, logger: {} })
})
after(() => client.close().then(() => broker.stop()))

/** A topic with 30 records of 20 days ago, 20 of 5 days ago, and 10 new ones, in two partitions. */
async function fill(topic: string, configs: Record<string, string>): Promise<void> {
  await client.admin().createTopics([{ name: topic, partitions: 2, configs }])
  await using producer = client.producer({ compression: "none" })
  const value = "x".repeat(1000)
  const records = Array.from({ length: 60 }, (_, index) => {
    const timestamp = Date.now() - dayMs * (index < 30 ? 20 : index < 50 ? 5 : 0)
    return { topic, partition: index % 2, key: "k", value, timestamp }
  })
  await producer.sendAll(records)
}

/** Without a terminal, the question is an error. */
async function asks(line: string, question: RegExp): Promise<void> {
  const { code, err } = await broker.shell(`ottla ${line}`)
  assert.match(err, question)
  assert.deepEqual([code, /add --yes/.test(err)], [2, true])
}

async function passes(line: string): Promise<string> {
  const { code, out, err } = await broker.shell(`ottla ${line}`)
  assert.equal(code, 0, `${line}\n${err}`)
  return out + err
}

test("a shorter retention of a topic gives the number of records that expire, and asks", async () => {
  await fill("time", { "retention.ms": "-1" })
  await asks("topic alter time -c retention.ms=1d", /lets 50 records of time expire/)
  await asks("config set topic/time retention.ms=0", /lets 60 records/)
  for (const line of ["config unset topic/time retention.ms", "topic alter time --unset retention.ms"])
    await asks(line, /lets 30 records/)
  assert.match(await passes("topic alter time -c retention.ms=1d --dry-run"), /lets 50 records/)
  assert.match(await passes("config get topic/time retention.ms"), /-1/)
  await passes("topic alter time -c retention.ms=30d")
  await passes("topic alter time -c retention.ms=1d --yes")
  await passes("topic alter time -c retention.ms=2d")
})

test("so does a lower limit of the size", async () => {
  await fill("size", { "retention.ms": "-1" })
  await passes("topic alter size -c retention.bytes=1MB")
  await asks("topic alter size -c retention.bytes=10500", /lets about 40 records of size expire/)
})

test("so does a change of the cleanup policy", async () => {
  await fill("compacted", { "cleanup.policy": "compact" })
  await passes("topic alter compacted -c retention.ms=1d")
  await asks("topic alter compacted -c cleanup.policy=compact,delete", /lets 50 records/)
  await asks("config unset topic/compacted cleanup.policy", /lets 50 records/)
  await fill("plain", { "retention.ms": "-1" })
  await asks("topic alter plain -c cleanup.policy=compact", /lets up to 60 records/)
})

test("so does a change for the brokers, for the topics that inherit it", async () => {
  await passes("config set broker log.retention.ms=100d")
  for (const topic of ["first", "second"]) await fill(topic, {})
  await asks("config set broker log.retention.ms=1d", /lets 100 records of first, second expire/)
  await asks("config set broker/1 log.retention.ms=1d", /lets 100 records/)
  await asks("config unset broker log.retention.ms", /lets 60 records/)
  await asks("config set broker log.retention.bytes=0", /about \d+ records of .*first/)
  await passes("config set broker/1 log.retention.ms=50d")
  await passes("config unset broker log.retention.ms")
})
