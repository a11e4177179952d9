import assert from "node:assert/strict"
import { appendFileSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { after, test } from "node:test"
import { BrokerProcess } from "../../../../verify/harness/broker-process.js"
import { freePortRange } from "../../../../verify/harness/free-port.js"
import { temporaryDirectory } from "../../../../verify/harness/processes.js"
import { until } from "../../../../verify/harness/until.js"
import { runOttla } from "../fixtures/command.js"

const dir = temporaryDirectory("replace-node")
const nodes = new Map<number, BrokerProcess>()
after(() => Promise.all([...nodes.values()].map((node) => node.kill())))

const firstPort = await freePortRange(16)
const addressOf = (id: number): string => `127.0.0.1:${firstPort + (id - 1) * 4}`
const fileOf = (id: number): string => join(dir, `node-${id}/server.properties`)
const connection = ["-b", [1, 2, 4].map(addressOf).join(), "--command-config", join(dir, "admin.properties")]

async function start(id: number): Promise<void> {
  nodes.set(id, await BrokerProcess.start({ folder: join(dir, `node-${id}`) }))
}

/** Returns all that the command has printed. */
async function ottla(line: string, { code = 0, input = "" } = {}): Promise<string> {
  const ran = await runOttla([...line.split(" "), ...(line.startsWith("security") ? ["--dir", dir] : connection)], {
    input,
  })
  if (process.env.STORY) console.log(`$ ottla ${line}\n${ran.err}${ran.out}`)
  assert.equal(ran.code, code, `${line}: ${ran.err}${ran.out}`)
  return ran.err + ran.out
}

const prints = (line: string, pattern: RegExp): Promise<boolean> =>
  until(`${line} prints ${pattern}`, async () =>
    pattern.test((await runOttla([...line.split(" "), ...connection])).out),
  )

test("the steps that the commands name replace a voter of a secured cluster, which then survives a killed node", async () => {
  await runOttla(["security", "init", "--hosts", [1, 2, 3].map(addressOf).join(), "--out", dir])
  for (const id of [1, 2, 3]) appendFileSync(fileOf(id), "num.partitions=4\n")
  await Promise.all([1, 2, 3].map(start))
  await ottla("topic create orders")
  await ottla("produce orders", { input: "before\n" })

  assert.match(
    await ottla(`security add-node ${addressOf(4)}`),
    /settings of the other nodes: ottla\.balancer\.enable, num\.partitions\./,
  )
  await start(4)
  assert.match(await ottla("cluster drain 3"), /only 2 voters.*\nfirst .*: ottla security make-controller 4\n/)
  assert.match(await ottla("cluster add-controller 4", { code: 1 }), /not a controller.*security make-controller 4/)
  await ottla("security make-controller 4")
  await nodes.get(4)!.stop()
  await start(4)
  await prints("cluster quorum", /4 voters/)

  assert.match(await ottla("cluster drain-node 3"), /3 voters remain.*\nstop it, then: ottla cluster remove-node 3/)
  await nodes.get(3)!.stop()
  await prints("cluster health", /broker fenced/)
  assert.match(await ottla("cluster remove-node 3"), /ottla security remove-node 3/)
  await ottla("security remove-node 3")
  for (const id of [1, 2, 4]) assert.match(readFileSync(fileOf(id), "utf8"), /voters=1@[^,]+,2@[^,]+,4@[^,]+\n/)
  await prints("cluster health", /^healthy/m)

  const { leaderId } = JSON.parse(await ottla("cluster quorum -o json")) as { leaderId: number }
  await nodes.get(leaderId)!.kill()
  await ottla("produce orders", { input: "after\n" })
  await prints("cluster quorum", /3 voters/)
  await prints("consume orders -o earliest -e", /^(before\nafter|after\nbefore)\n$/)
})
