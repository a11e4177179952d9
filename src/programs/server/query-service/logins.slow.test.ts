import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import { BrokerProcess } from "../../../../verify/harness/broker-process.js"
import { freePort } from "../../../../verify/harness/free-port.js"
import { temporaryDirectory } from "../../../../verify/harness/processes.js"
import { askSql, startQueryService } from "../../../../verify/harness/query-service.js"

const secret = "a secret of the test"
const login = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="p"'

test("with SASL, a node and ottla query-service run a query with schemas, and serve only callers with a login", async (t) => {
  const directory = temporaryDirectory("queries")
  const settings = {
    "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config": `${login} user_admin="p";`,
    "super.users": "User:admin",
    "ottla.query.secret": secret,
    "ottla.query.state.dir": join(directory, "node"),
    "group.streams.min.heartbeat.interval.ms": "200",
    "group.streams.heartbeat.interval.ms": "200",
  }
  const broker = await BrokerProcess.start({ settings })
  t.after(() => broker.kill())
  const [port, file] = [await freePort(), join(directory, "client.properties")]
  writeFileSync(file, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${login};`)
  const flags = ["--command-config", file, "--state-dir", join(directory, "service")]
  const service = await startQueryService(broker.bootstrap, port, flags, { OTTLA_QUERY_SECRET: secret })
  t.after(() => service.kill())
  await askSql(
    broker.options.httpPort,
    `CREATE STREAM visits (id STRING KEY, page STRING) WITH (KAFKA_TOPIC = 'visits', PARTITIONS = 2, VALUE_FORMAT = 'AVRO');
     INSERT INTO visits VALUES ('a', '/');
     CREATE TABLE counts AS SELECT id, COUNT(*) AS n FROM visits GROUP BY id`,
    "admin:p",
  )
  for (const each of [broker.options.httpPort, port]) {
    await assert.rejects(askSql(each, "SELECT * FROM counts"), /status 401/)
    const hasCounted = async (): Promise<boolean> => {
      const [status, row] = (await askSql(each, "SHOW QUERIES; SELECT n FROM counts", "admin:p")).rows
      assert.equal(status!.ERROR, null)
      return status!.STATE === "RUNNING" && row?.N === 1
    }
    await service.until("the query runs and has counted", hasCounted, undefined, 300)
  }
})
