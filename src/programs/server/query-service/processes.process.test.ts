import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../../verify/harness/series.js"
import { BrokerProcess } from "../../../../verify/harness/broker-process.js"
import { temporaryDirectory } from "../../../../verify/harness/processes.js"
import { askSql } from "../../../../verify/harness/query-service.js"
import { Client } from "../../../client/index.js"

if (isLong)
  test("a server outlives a query that exhausts its heap, and continues the others after a kill without a request", async (t) => {
    const settings = {
      "ottla.query.memory.bytes": String(64 << 20),
      "ottla.query.state.dir": temporaryDirectory("queries"),
    }
    let broker = await BrokerProcess.start({ settings, dataDirectory: temporaryDirectory("broker") })
    t.after(() => broker.kill())
    const { httpPort } = broker.options
    const large = Array.from({ length: 200 }, (_, index) => `UCASE(CONCAT(page, '${index}'))`).join()
    await askSql(
      httpPort,
      `CREATE STREAM visits (id STRING KEY, page STRING) WITH (KAFKA_TOPIC = 'visits', PARTITIONS = 1);
     CREATE TABLE counts AS SELECT id, COUNT(*) AS n FROM visits GROUP BY id;
     CREATE STREAM large AS SELECT id, ARRAY[${large}] AS pages FROM visits`,
    )
    await using client = new Client({ bootstrap: broker.bootstrap, logger: {} })
    const visit = { topic: "visits", key: "a", value: JSON.stringify({ page: "x".repeat(900_000) }) }
    await client.producer().send(visit)
    const failed = await broker.until("a query fails", async () =>
      (await askSql(httpPort, "SHOW QUERIES")).rows.find(({ ERROR }) => ERROR),
    )
    assert.match(`${failed.NAME} ${failed.ERROR}`, /^LARGE .*heap of more than 64 MiB/)
    await askSql(httpPort, `TERMINATE ${failed.ID}`)
    await broker.kill()
    broker = await BrokerProcess.start(broker.options)
    await client.producer().send(visit)
    const results = client.consumer({ topics: ["COUNTS"], from: "earliest", isolationLevel: "read_committed" })
    await broker.until("both are counted", async () =>
      (await results.poll({ timeout: 500 })).some(({ value }) => String(value) === '{"N":2}'),
    )
    assert.deepEqual((await askSql(httpPort, "SELECT n FROM counts WHERE id = 'a'")).rows, [{ N: 2 }])
    await client.close()
    await broker.stop()
  })
