import assert from "node:assert/strict"
import { test } from "node:test"
import { startOttla } from "../../../verify/harness/broker-process.js"
import { freePort } from "../../../verify/harness/free-port.js"
import { temporaryDirectory } from "../../../verify/harness/processes.js"
import { Client } from "../../client/index.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { WireClient } from "../../core/net/wire-client.js"
import { findGroup } from "../node/fixtures/any-member.js"
import { GroupMember } from "../node/fixtures/group-member.js"

test("ottla dev creates the requested topics and prints only how to use the broker", async (t) => {
  const [port, data] = [await freePort(), temporaryDirectory("dev")]
  const flags = ["--port", `${port}`, "--data", data, "--topic", "orders:3", "--set", "ottla.http.listeners="]
  const broker = startOttla(["dev", ...flags])
  t.after(() => broker.kill())
  await broker.printed(/Ctrl-C/)
  const output = broker.stderr
  assert.match(output, /^ottla: topic orders was created\n/)
  assert.deepEqual(
    output.split("\n").filter((line) => line !== "" && !line.startsWith("ottla: ")),
    [],
  )
  assert.equal(await broker.end("SIGINT"), 0)
})

test("ottla dev refuses log.dir, because its own directory would have priority", async (t) => {
  const [port, data] = [await freePort(), temporaryDirectory("dev")]
  const flags = ["--port", `${port}`, "--data", data, "--set", `log.dir=${data}/own`, "--set", "ottla.http.listeners="]
  const broker = startOttla(["dev", ...flags])
  t.after(() => broker.kill())
  await broker.until("it ends or is ready", () => !broker.isAlive || /Ctrl-C/.test(broker.stderr))
  assert.match(broker.stderr, /write --data \S+own/)
})

test("ottla dev does not wait for a reloaded member, and its group settings give way to a limit of the user", async (t) => {
  const [port, data] = [await freePort(), temporaryDirectory("dev")]
  const settings = ["--set", "ottla.http.listeners=", "--set", "group.consumer.min.heartbeat.interval.ms=1000"]
  const broker = startOttla(["dev", "--port", `${port}`, "--data", data, ...settings])
  t.after(() => broker.kill())
  await broker.printed(/Ctrl-C/)
  const { network } = createNodeEnv()
  for (let start = 0; start < 2; start++) {
    const client = await WireClient.connect(network, { host: "127.0.0.1", port })
    await findGroup(client)
    // Both limits are longer than that of the test.
    const member = new GroupMember(client, "g", { sessionTimeoutMs: 1_800_000, rebalanceTimeoutMs: 1_800_000 })
    assert.equal((await member.join()).members.length, 1)
    client.close()
  }
})

test("a client that connects before ottla dev is ready gets the topic with the requested partitions", async (t) => {
  const [port, data] = [await freePort(), temporaryDirectory("dev")]
  const flags = ["--port", `${port}`, "--data", data, "--set", "ottla.http.listeners="]
  const broker = startOttla(["dev", ...flags, "--topic", "orders:6"])
  t.after(() => broker.kill())
  await using client = new Client({ bootstrap: `127.0.0.1:${port}`, retryBackoff: 1, maxRetryBackoff: 1 })
  await client.producer().send({ topic: "orders", value: "x" })
  assert.equal((await client.admin().listTopics())[0]!.partitions, 6)
  await broker.end("SIGINT")
  const again = startOttla(["dev", ...flags, "--topic", "orders:2"])
  t.after(() => again.kill())
  await again.printed(/Ctrl-C/)
  assert.match(again.stderr, /topic orders exists already, and keeps its 6 partitions instead of 2/)
})

test("ottla dev is not ready without its topics", async (t) => {
  const flags = ["--port", `${await freePort()}`, "--data", temporaryDirectory("dev"), "--set", "ottla.http.listeners="]
  const broker = startOttla(["dev", ...flags, "--topic", ".."])
  t.after(() => broker.kill())
  await broker.until("it ends or is ready", () => !broker.isAlive || /Ctrl-C/.test(broker.stderr))
  assert.deepEqual([broker.stdout, await broker.end("SIGINT")], ["", 1])
})
