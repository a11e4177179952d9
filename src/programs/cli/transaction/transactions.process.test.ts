import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { Client } from "../../../client/index.js"
import { RunningBroker } from "../fixtures/command.js"

const broker = new RunningBroker()
before(() => broker.start("transaction.state.log.num.partitions=1"))
after(() => broker.stop())

test("abort ends open transactions, and changes nothing for ids that have none or do not exist", async () => {
  const client = new Client({ bootstrap: broker.bootstrap })
  await client.producer({ transactionalId: "ended" }).transaction((tx) => tx.send({ topic: "t", value: "a" }))
  const producer = client.producer({ transactionalId: "open" })
  const open = await producer.begin()
  await open.send({ topic: "t", value: "b" })
  const { code, out, err } = await broker.run(["transaction", "abort", "open", "ended", "misspelt", "--yes"])
  assert.equal(out, "the transaction of open was aborted\nended has no open transaction\n")
  assert.match(err, /misspelt: The transactional id does not exist/)
  assert.equal(code, 4)
  const described = await client.admin().describeTransactions(["open", "misspelt"])
  assert.deepEqual(
    described.map(({ error, ...found }) => error?.code ?? ("timeoutMs" in found && found.timeoutMs)),
    [60_000, "TRANSACTIONAL_ID_NOT_FOUND"],
  )
  await assert.rejects(open.commit())
  await client.close()
})

test("a state that does not exist and an empty result are reported", async () => {
  const unknown = await broker.run(["transaction", "list", "--state", "ongoing"])
  assert.match(unknown.err, /Ongoing/)
  assert.equal(unknown.code, 2)
  const none = await broker.run(["transaction", "list", "--state", "PrepareAbort"])
  assert.match(none.err + none.out, /no transactional id is in the state PrepareAbort/)
  assert.match((await broker.run(["transaction", "abort", "--hanging"])).err, /no transaction hangs/)
})
