import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { Client } from "../../../client/index.js"
import { RunningBroker } from "../fixtures/command.js"

const broker = new RunningBroker()
before(() => broker.start())
after(() => broker.stop())
const quota = (line: string) => broker.run(["quota", ...line.split(" ")])

test("a quota is set, listed, shown as the reason of a wait, and deleted", async () => {
  assert.equal(
    (await quota("set --client-id app producer_byte_rate=10kB/s")).out,
    "client-id app: producer_byte_rate is 10 kB/s\n",
  )
  assert.deepEqual(JSON.parse((await quota("list -o json")).out), [
    { entity: { clientId: "app" }, quota: "producer_byte_rate", limit: 10_000 },
  ])
  const client = new Client({ bootstrap: broker.bootstrap, clientId: "app" })
  await client.producer({ compression: "none" }).send({ topic: "t", value: "x".repeat(500_000) })
  await client.close()
  assert.match((await quota("throttled")).out, /ANONYMOUS +app +127.0.0.1 +producer_byte_rate +client-id app +10 kB\/s/)
  assert.equal((await quota("delete --client-id app")).out, "client-id app: producer_byte_rate is deleted\n")
  assert.equal((await quota("delete --client-id app")).code, 3)
})

test("a quota of the wrong kind is refused with the right names", async () => {
  const { code, err } = await quota("set --default-ip producer_byte_rate=1")
  assert.match(err, /use connection_creation_rate/)
  assert.equal(code, 2)
})
