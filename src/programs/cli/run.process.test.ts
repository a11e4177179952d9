import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { freePort } from "../../../verify/harness/free-port.js"
import { RunningBroker, runOttla } from "./fixtures/command.js"

const broker = new RunningBroker()
before(() => broker.start())
after(() => broker.stop())

test("calls that run at the same time have their own input, output, variables and exit code", async () => {
  await broker.run(["topic", "create", "one", "two"])
  const nowhere = `127.0.0.1:${await freePort()}`
  const [one, two, missing, refused] = await Promise.all([
    broker.run(["produce", "one"], "first\n").then(() => broker.run(["cat", "one"])),
    broker.run(["produce", "two"], "second\n").then(() => broker.run(["cat", "two"])),
    broker.run(["topic", "describe", "three"]),
    runOttla(["topic", "list"], { env: { OTTLA_BOOTSTRAP: nowhere } }),
  ])
  assert.deepEqual(one, { code: 0, out: "first\n", err: "" })
  assert.deepEqual(two, { code: 0, out: "second\n", err: "" })
  assert.deepEqual([missing.code, missing.out, refused.code, refused.out], [3, "", 1, ""])
  assert.match(missing.err, /^ottla: .*there is no topic three.*\n$/)
  assert.ok(refused.err.includes(`${nowhere}: nothing listens there`), refused.err)
  assert.equal(process.exitCode, undefined)
})
