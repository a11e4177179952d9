import assert from "node:assert/strict"
import { test } from "node:test"
import { BrokerProcess } from "../../../verify/harness/broker-process.js"
import { temporaryDirectory } from "../../../verify/harness/processes.js"
import { askSql } from "../../../verify/harness/query-service.js"
import { Client } from "../../client/index.js"
import { runOttla } from "../cli/fixtures/command.js"

test("the process of a running query follows a change of the node's log level", async (t) => {
  const settings = { "ottla.query.state.dir": temporaryDirectory("queries") }
  const broker = await BrokerProcess.start({ settings, flags: ["--log-level", "error"] })
  t.after(() => broker.kill())
  await using client = new Client({ bootstrap: broker.bootstrap, logger: {} })
  // A topic that the statement creates is compacted, and refuses records without a key.
  await client.admin().createTopics([{ name: "visits" }])
  await askSql(
    broker.options.httpPort,
    `CREATE TABLE visits (id STRING PRIMARY KEY, page STRING) WITH (KAFKA_TOPIC = 'visits');
     CREATE TABLE pages AS SELECT id, page FROM visits`,
  )
  const producer = client.producer()
  const value = '{"page":"a"}'
  await producer.send({ topic: "visits", key: "a", value })
  const results = client.consumer({ topics: ["PAGES"], from: "earliest" })
  await broker.until("the query runs", async () => (await results.poll({ timeout: 500 })).length > 0)
  const changed = await runOttla(["config", "set", "logger/1", "root=WARN", "--bootstrap-server", broker.bootstrap])
  assert.equal(changed.out, "logger/1 root: ERROR -> WARN\n")
  await broker.until("the query logs a warning", async () => {
    await producer.send({ topic: "visits", value })
    return broker.stderr.includes("it has no key")
  })
  await client.close()
  await broker.stop()
})
