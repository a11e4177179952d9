import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { Client } from "../../../client/index.js"
import { RunningBroker } from "../fixtures/command.js"
import { jsonKeys } from "../json-schema.js"

const broker = new RunningBroker()
before(() => broker.start("offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"))
after(() => broker.stop())

async function ends(line: string, code: number, pattern = /^/): Promise<string> {
  const ran = await broker.shell(line)
  assert.deepEqual([ran.code, pattern.test(ran.err)], [code, true], `${line}\n${ran.out}${ran.err}`)
  return ran.out
}

test("jobs start by their priority, and describe counts them and escapes the names of tenants", async () => {
  await using client = new Client({ bootstrap: broker.bootstrap })
  await client.admin().createTopics([{ name: "ranked", partitions: 1 }])
  const queue = client.queue({ group: "p", topics: ["ranked"], priorities: true })
  await queue.ready()
  await queue.close()
  await ends(
    `seq 2 | ottla produce ranked --tenant "$(printf 'a\\033[2J')" && echo 3 | ottla produce ranked --priority -1`,
    0,
  )
  const text = await ends("ottla queue describe p", 0)
  assert.match(text, /PRIORITY +READY\nranked +-1 +1\nranked +0 +2\n\nTOPIC +TENANT +READY\nranked +a\\x1b\[2J +2\n/)
  assert.equal(await ends("ottla queue work p -t ranked --priorities --idle 300ms -- cat", 0), "312")
  await ends(`echo | ottla produce typo --tenant ${"x".repeat(256)}`, 2, /--tenant: .* at most 255 bytes/)
})

test("the whole output of a program is its result as a text, and other endings have the exit code 1", async () => {
  await using client = new Client({ bootstrap: broker.bootstrap })
  await client.admin().createTopics([{ name: "scripts", partitions: 1 }])
  const scripts = {
    good: "printf 1; (sleep 0.1; echo 2) &",
    bad: "echo broken >&2; exit 3",
    binary: "printf '\\377'",
    large: "head -c 3000000 /dev/zero",
  }
  await client.producer().sendAll(Object.entries(scripts).map(([key, value]) => ({ topic: "scripts", key, value })))
  assert.equal(
    await ends("ottla queue work r -t scripts --unique first --results --attempts 1 --idle 300ms -- sh", 0),
    "",
  )
  const result = (key: string) => client.job({ group: "r", topic: "scripts", key }).result()
  assert.equal(await result("good"), "12\n")
  await assert.rejects(result("binary"), /not UTF-8/)
  await assert.rejects(result("large"), /more than 1000000 bytes/)
  const job = "ottla queue job r -t scripts --key"
  assert.equal(await ends(`${job} good && ${job} good --wait`, 0), 'done\n"12\\n"\n')
  assert.equal(await ends(`${job} bad --wait`, 1, /has failed \(1 attempt\): .*exit code 3: broken/), "")
  assert.equal(await ends(`${job} large --wait`, 1, /is done .*cannot be stored/), "")
  const unknown = JSON.parse(await ends(`${job} other -o json`, 1))
  assert.deepEqual([Object.keys(unknown), unknown.state], [jsonKeys["queue job"], "unknown"])
  await ends("ottla queue job typo -t scripts -k a --wait", 3, /there is no queue typo/)
  await ends("ottla queue job r -t typo -k a --wait", 3, /there is no topic typo/)
  await ends("ottla queue work r -t scripts --results -- sh", 2, /--results needs --unique/)
  assert.doesNotMatch(JSON.stringify(await client.admin().listTopics()), /typo/)
})

test("before the first dead letter, peek only remarks on an unknown group, and refuses an unknown topic", async () => {
  assert.equal(await ends("ottla queue peek typo -o json", 0, /there is no group typo/), "[]\n")
  await ends("ottla queue redrive typo --dead-letter-topic absent", 3, /absent/)
})
