import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { BrokerProcess, startOttla } from "../../../verify/harness/broker-process.js"
import { freePort } from "../../../verify/harness/free-port.js"
import { RunningBroker } from "./fixtures/command.js"

const broker = new RunningBroker()
before(async () => {
  await broker.start("offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0")
  await broker.run(["produce", "t"], "a\nb\n")
})
after(() => broker.stop())

/** Kills the command when it has printed `expected`, and returns its standard error. */
async function killedAfter(line: string, expected: RegExp, bootstrap = broker.bootstrap): Promise<string> {
  const command = startOttla(line.split(" "), { env: { ...process.env, OTTLA_BOOTSTRAP: bootstrap } })
  await command.printed(expected).finally(() => command.kill())
  return command.stderr
}

test("a new group and a new queue start at the first record", async () => {
  assert.deepEqual(await broker.run("consume t -g new --end".split(" ")), { code: 0, out: "a\nb\n", err: "" })
  assert.match((await broker.shell("ottla queue work q --topic t --idle 1s -- cat")).out, /^(ab|ba)$/)
})

test("consume gives no warning without a group, or with a chosen start", async () => {
  for (const line of ["consume t --end", "consume t -g chosen -o latest --end"])
    assert.deepEqual(await broker.run(line.split(" ")), { code: 0, out: "", err: "" })
})

test("consume says that a killed member still has the partitions", async () => {
  assert.equal(await killedAfter("consume t -g killed -o earliest", /^b$/m), "")
  const said = await killedAfter("consume t -g killed", /waits/)
  assert.match(
    said,
    /^ottla: .* other members of the group killed have the partitions.* its session timeout is over\n$/,
  )
})

test("a command names an advertised address that it cannot reach", async (t) => {
  const address = `127.0.0.1:${await freePort()}`
  const hidden = await BrokerProcess.start({ settings: { "advertised.listeners": `PLAINTEXT://${address}` } })
  t.after(() => hidden.kill())
  const said = await killedAfter("topic create t", /advertises/, hidden.bootstrap)
  assert.match(said, new RegExp(`${address}: nothing listens there. The bootstrap address only`))
})
