import assert from "node:assert/strict"
import { test } from "node:test"
import { startOttla } from "../../../verify/harness/broker-process.js"
import { freePort } from "../../../verify/harness/free-port.js"
import { temporaryDirectory } from "../../../verify/harness/processes.js"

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
